/// The words of the screens. The name of a word comes first, then its other labels, and then the screens on which it has this meaning. The text has two sentences:
/// the meaning of the word, and its consequence for the reader of the screen.
extension Glossary {
    static let words = [members, elections, log, space, keys, leasesAndRights, latencies, faults, clients, console]
        .flatMap { $0.map { GlossaryWord($0.key, $0.value) } }

    private static let members: KeyValuePairs = [
        "member | members | node | nodes | voter | voters | NAME":
            "One etcd server of the cluster, with its own copy of all data. Voting members decide together, and the cluster works while more than half of them do.",
        "leader | leads | ♛":
            "The member that puts all writes in order, whichever member a client asks. When the others receive nothing from it any more they elect a new one, and writes wait until then.",
        "follower | followers":
            "A member that copies the leader's log and votes in elections. It answers clients, too: it hands writes on to the leader, and asks it before a linearizable read.",
        "candidate": "A member that asks the others for their votes, since its election timer ran out without a message from a leader. With the votes of a majority it leads.",
        "learner | learners":
            "A new member that copies the log but has no vote yet, and does not count for the quorum. When it has caught up it can be promoted to a voting member.",
        "quorum | majority | needed":
            "More than half of the voting members: 2 of 3, 3 of 5. Only so many together can elect a leader, commit writes and answer linearizable reads.",
        "role | ROLE | @overview | @members": "The member's part in the cluster now: leader, follower, candidate or learner. If it has none, the reason is shown instead.",
        "can write | cannot write | @overview":
            "A leader has a quorum, and no alarm or failed check stops writes. A single node may still be cut off.",
        "can't hear | one way | @overview":
            "The messages of one node do not reach the other. The opposite direction works.",
        "down": "The process does not run, or no process listens at the member's own address. Its data stay on its disk, and it catches up when it is started again.",
        "unreached | cannot be reached":
            "This console gets no answer from the member. Behind ● it works, since the leader receives data from it; behind ? no other member reports on it.",
        "hung": "The process has its connections open and sends nothing, neither to the leader nor to this console. Its disk may be stuck, or it was stopped with SIGSTOP.",
        "paused": "The process stands still with its connections open, like a virtual machine while it is moved. The others notice only that it says nothing.",
        "isolated | isolate | cut off": "The member runs, but its links to the other members are cut. Alone it can neither commit a write nor be sure of a read.",
        "partition | partitions | split network | split brain":
            "The network is split, so that groups of members cannot reach each other. Only a group with a majority can elect a leader and commit writes, so there are never two histories.",
        "Raft | raft | consensus":
            "The algorithm by which the members agree on one order of all writes. It elects a leader, and counts a write as done when a majority has stored it.",
        "bar and dot | ━━━━╸ | • | @overview":
            "The bar in a node is its election timer, and a dot on a link shows that heartbeats arrive. Each heartbeat "
            + "fills the bar, and a node whose bar runs out starts an election.",
        "stopping | @overview | @members": "It has closed its client port, and works with its peers until it ends. That takes up to 15 s.",
        "blocked | @overview | @members": "Its process runs, but its calls that need the store or the log wait. Find out why before you restart it.",
        "holder of a lock | ★ | @overview": "This program holds a lock or an election that its replicas want. Another one takes over if it fails.",
        "program | ▴ | ◂ | @overview":
            "A name beside a node is a program that calls it. An exclamation mark means that the program has trouble, "
            + "which Clients explains.",
        "answers | @overview":
            "The member runs, but this user may not read its state. Since etcd 3.6 that needs a login.",
        "starting": "The node was started and has not reported anything yet. It first reads its own data, and then looks for the other members.",
        "endpoint | endpoints | CLIENT | client address | CLIENT ADDRESS":
            "The address at which a member answers clients, as etcdctl takes it with --endpoints. Members talk to each other at another one, the peer URL.",
        "peer | peers | PEER URL":
            "Another member, as seen from one of them. Members find each other at their peer URLs; the others do not receive messages from one with a wrong URL.",
        "member ID | member id | ID":
            "The number by which the cluster knows a member, in hexadecimal digits as etcdctl writes it. A member that is removed and added again gets a new one.",
        "etcd version | VERSION | version | @overview | @members | @chaos":
            "The version of etcd that the member says it is. Versions that follow each other work together, so a cluster can be upgraded one member at a time.",
        "UP | up for | @overview | @chaos":
            "How long the member has been running. Behind a sign it is the time that it has been away: ✕ down, ‖ paused, ≠ isolated, ? out of reach.",
        "CLOCK | @members":
            "How far the member's clock is from this machine's. Raft trusts no clock, but certificates are judged by it, and logs with different times are hard to compare.",
        "REPORTS | @members": "The errors and alarms that the member itself reports. It cannot know of others, such as a slow link.",
    ]

    private static let elections: KeyValuePairs = [
        "term | terms | t#":
            "Raft counts its elections: each one begins a new term, and a term has one leader at most. If the number keeps rising, elections fail or leaders do not last.",
        "pre-vote | pre-votes | PRE-VOTE":
            "Before it really stands for election, a member asks whether the others would vote for it. Those that have a leader would not, so a member that was cut off cannot unseat a healthy leader when it comes back.",
        "vote | votes | VOTE | voted for":
            "A member gives one vote a term, and only to a candidate whose log is at least as up to date as its own. So no two can win the same term, and the winner has every committed entry.",
        "split vote | no split vote | split":
            "There were several candidates at the same time, and none got a majority. Each waits for a random time before it tries again, so the next round usually has a winner.",
        "heartbeat | heartbeats":
            "A short message by which the leader shows the others that it works, ten times a second unless set otherwise. Its row has dots while they were sent.",
        "slow motion | SLOW MOTION | TIME HELD":
            "The nodes' clocks stand still, or run at 1/2 while only timers run, 1/10 while messages travel, and 1/700 "
            + "for votes. The sample shop slows with them, but your own programs do not.",
        "log | LOG | @elections":
            "The end of each node's log, with its last index. ■ is a committed entry, □ one that the node does not "
            + "know to be committed, and x one that the leader will replace.",
        "last entry | LAST ENTRY | @elections":
            "The index of the newest entry in the member's log. It may not be committed yet.",
        "lane | @elections":
            "A program, the test writes or the workload over time: ─ no call waited, ~ it waited, ✕ a call failed. "
            + "Programs are measured at the nodes, which cannot see a call that waits for a connection.",
        "phases | @elections": "The parts of an election, below the time that each of them took. Writes wait until the last one is over.",
        "election timer | timer | TIMER | timers":
            "The time until the member becomes a candidate, unless a message of the leader restarts it. Its length is random, so that there are seldom several candidates at the same time.",
        "detect | DETECT":
            "The time until the first member noticed that the leader was gone, by its timer or by a broken connection. It is usually the longest part of an election.",
        "first commit | COMMIT | @elections": "The time from the election until the new leader committed its first entry. Only then can it acknowledge writes.",
        "no leader | NO LEADER": "No member leads a majority. Writes and linearizable reads wait for the next election; a figure beside it says how long that took.",
        "no writes | NO WRITES":
            "How long no write succeeded around an election, the same on every page. Test writes and the workload "
            + "measure it; without them it ends at the new leader's first commit, and polls of etcd give only bounds.",
        "lost writes | LOST | @elections":
            "Writes that were acknowledged and are missing all the same, as far as the workload and the test writes have checked. Anything but 0 breaks what Raft promises.",
        "CAUSE | cause | @elections":
            "Why the leader was lost, as far as it was seen from here. On etcd, the members' logs show more.",
        "median": "The middle of all elections of this session: half of them were shorter. One long election hardly moves it, unlike the average.",
        "column | @elections": "A column of the screen, which shows so much time. With < it shows less, with > more.",
    ]

    private static let log: KeyValuePairs = [
        "log entry | entry | entries":
            "One change, with its number in the order that the leader gave it. All members carry out the same entries in the same order, and so hold the same data.",
        "commit | committed | COMMIT | COMMITTED | commit index":
            "An entry is committed when a majority has it on disk: from then on no election can undo it. The number is that of the last entry which the member knows to be committed.",
        "applied | APPLIED | applied index | INDEX | raft index":
            "The last entry that the member has carried out in its own copy of the data. Answers that it gives without asking the others are as old as that.",
        "lag | BEHIND | behind":
            "Committed entries that the member has not applied yet. A few are normal under load; if the number grows, its disk, its processor or its link is too slow.",
        "last log index": "The number of the newest entry in the member's log. It may not be committed yet, and a new leader may replace it then.",
        "memory budget": "The memory for a node's queues and buffers: answers, watch events, requests and the log. "
            + "When one of these has no room, its calls wait or are refused.",
        "durable index": "The newest entry that the member has safely on disk. Only such entries count when the leader looks for a majority.",
        "in flight | IN FLIGHT":
            "Messages with entries that the leader has sent to this member and that are not answered yet, and their bytes. Many of them speak for a slow link, or a slow disk at the other end.",
        "match | matching index": "The entry up to which the member's log is known to agree with the leader's. What matches on a majority can be committed.",
        "probe": "The leader sends one message at a time to find out where this member's log ends. With the first answer that fits, it sends many at once again.",
        "snapshot | snapshots": "The whole database in one piece. The leader sends it to a member that misses more than the logs still hold; saved to a file, it is a backup.",
        "WAL | wal": "The write-ahead log: the file that each entry is written to before the member says that it has it. After a crash the member starts from there.",
        "fsync | FSYNC | FSYNC ms | LOG FSYNC | wal fsync | log fsync p99":
            "How long the disk takes to confirm that log entries are safe, in ms; 99 of 100 times it took no longer. Every write waits for it, and etcd's guide asks for less than 10 ms.",
    ]

    private static let space: KeyValuePairs = [
        "database | DB": "The size of the member's database file, with the history of all keys and free space in it. When it reaches the quota, writes are refused.",
        "in use | IN USE": "The part of the database file that holds data. The rest is free since a compaction: new data go there, and defragmentation gives it back to the disk.",
        "UNUSED | unused | @overview | @members":
            "Free space inside the database file, left behind by compactions. "
            + "New data go there first; only defragmentation makes the file smaller.",
        "quota | QUOTA | DATABASE, SHARE OF QUOTA":
            "The size that a member's database may reach, 2 GiB unless set otherwise. Beyond it the alarm NOSPACE is raised, and the cluster takes no more writes.",
        "alarm | alarms":
            "Raised when a member finds something that endangers the data; the whole cluster then refuses writes. It stays until you disarm it, even when its cause is gone.",
        "NOSPACE": "A member's database has reached its quota, and the cluster takes only reads and deletions. Compact the history, defragment each member, then disarm the alarm.",
        "CORRUPT":
            "A member's data differ from those of the others: writes are refused, and reads may differ by member. Find the one that differs from the majority and replace it, then disarm the alarm.",
        "disarm | disarmed": "Tells the cluster that the cause of an alarm is mended, so that it takes writes again. If it is not mended, the alarm soon comes back.",
        "compaction | compacted | compact":
            "Drops the old values of all keys up to a revision and keeps their newest ones. Without it the history grows until the quota is used up; the old values cannot be read, watched or restored any more.",
        "defragmentation | defragment | defragmented":
            "Writes a member's database anew without its free space, so that the file becomes smaller. An etcd member stops answering for that time: do it one by one, the leader last.",
    ]

    private static let keys: KeyValuePairs = [
        "revision | revisions | rev | REV":
            "A number for the state of all keys: each write raises it by one, a transaction too, however many keys it changes. Every revision since the last compaction can still be read.",
        "version | v# | V | version of a key | @keys | @watch":
            "How often this key was written since it was created. A deletion ends the count: if the key is created again, it starts with 1.",
        "created | @keys": "The revision at which the key was created, for the last time if it was deleted in between. If it has changed, this is another key of the same name.",
        "prefix | KEY OR PREFIX": "The beginning of a key: /app/ stands for all keys that begin so. etcd has no directories; the tree is made of the parts between the separators.",
        "watch | watches":
            "A stream of every change to one key, or to all keys with a prefix. After an interruption it continues where it stopped, and misses only changes that were compacted in between.",
        "lease | leases | LEASE | leased | ◷":
            "A time limit that keys are tied to: when it runs out, they are all deleted. Its owner keeps renewing it, so that locks and addresses vanish together with the client that made them.",
        "Δ | Δ#s": "Something changed here within the last minute, so many seconds ago. On a directory it was one of the keys below it.",
        "linearizable | linearizable reads | serializable":
            "A linearizable read sees every write that was acknowledged before it, and needs a majority for that. A serializable one asks a single member: it always works, and may be old.",
        "stale | stale read | out of date | may be old":
            "A read is stale if it misses a write that was acknowledged before it. Only a serializable read can be, since it asks one member and not the majority.",
        "conflict | conflicts | compare-and-swap":
            "Another client changed the key after you read it, so your guarded write was refused. Read the key again, apply your change to the new value, and repeat the write.",
        "transaction | transactions | txn":
            "Comparisons and writes that etcd carries out as one step, with one revision. If a comparison fails, the other list of operations runs instead.",
        "lock | locks":
            "A key with a lease that lets one client at a time do a job. The client with the oldest key holds it, and loses it when it unlocks or its lease ends.",
        "acknowledged": "The cluster has confirmed the write to the client. From then on it must never be lost, whatever happens to a minority of the members.",
        "CHANGE | @keys | @watch": "The difference from the value before. For JSON these are the members that changed, for text the lines.",
        "KIND | @registry": "The kind of the objects, as kubectl names it: deployments.apps. Events and leases are listed last, since they come and go by themselves.",
        "OBJECTS | @registry": "How many objects of this kind are stored. Each of them is a key of etcd.",
        "SHARE | @registry": "This kind's part of the bytes of all values that were counted. Earlier versions count for the database's size too, until they are compacted.",
        "RECENT | @registry":
            "The bytes of those objects that were created during the last 10,000 writes to the cluster, and are still there. The kind with the most of them grows fastest.",
        "SIZE | @keys | @watch | @registry": "The length of the value in bytes. etcd takes 1.5 MiB a request unless set otherwise, and works best with far less.",
        "WHEN | @keys": "How long ago this version was written. etcd keeps no times: only what happened while this console ran has one.",
        "WHEN | @elections": "The moment at which the leader was lost. If that is not known, its first sign.",
        "FROM | @watch": "The revision that the watch began with. \"now\" means that it has only the changes since it was opened.",
        "AT REV | @watch": "The revision up to which this watch has reported all changes. If it stays behind the one in the header, events are still on their way.",
        "EVENTS | /S | events/s | LAST | @watch":
            "The number of changes that have arrived, and their rate over the last minute. Folded changes count, too.",
        "Busiest | busy | family | @watch":
            "Keys of one shape that change all the time in the same way. "
            + "Above ten changes a second their usual ones fold into rows that count them, and the others stay listed.",
        "KEYS | @watch": "The keys below a prefix. In Busiest, the keys of the family that changed in the last minute.",
        "BYTES/S | @watch": "The bytes of keys and values that are written each second. They stay until a compaction.",
        "SAME | @watch":
            "The share of the last minute's writes that stored the same value again. "
            + "Each still costs a revision, and wakes every watcher.",
        "FIELDS | @watch": "The fields that usually change in this family. Other values show a recent change.",
        "Pinned | @watch": "Fields over time: a chart for numbers, and bands for words. `p` pins and unpins them.",
        "STATE | @watch": "Whether changes arrive: live, or interrupted and resumed by itself. While a watch is frozen, they still arrive and are kept.",
        "TIME | @watch": "When the change arrived here. etcd keeps no times: a change from before the watch was opened has none.",
        "TIME | @latency": "When the call began. It took the time beside it from then on.",
        "CALL | /S | @latency": "The kind of call, and how many are made in a second. A put writes, a get reads.",
        "KEY | @watch | @registry": "The key that it was about. Enter shows it in the Keys view.",
    ]

    private static let leasesAndRights: KeyValuePairs = [
        "TTL": "Time to live: the seconds that a lease was granted for. Each renewal starts it anew.",
        "LEFT | @leases": "The time until the lease ends and its keys are deleted. A renewal sets it back to the whole time.",
        "RENEWED | @leases": "When the lease was last renewed or granted. \"silent\" means that the next renewal is late: its owner may be dead or cut off.",
        "HOLDER | @leases": "The program that granted or renews the lease. Replicas have their process ID, too.",
        "ROLE | @leases": "Whether the lease holds a lock or an election, or waits for it. The oldest key comes first.",
        "KEYS | WHICH KEYS | @leases": "The keys that go with this lease. They are all deleted at the moment it ends.",
        "authentication":
            "While it is on, clients have to say who they are, and may do what their roles allow. While it is off, any client that reaches the cluster may do everything.",
        "TLS | certificate | certificates":
            "TLS encrypts a connection, and a certificate proves who is at its other end. A client accepts a certificate only if an authority that it trusts has signed it.",
        "USER | users | @access": "A name with a password, or the common name of a certificate. A user may do what its roles allow and nothing else.",
        "BY ROLE | role | roles | @access": "A named list of permissions, which can be given to many users. The role root allows everything, users and roles included.",
        "MAY | permission | permissions | @access": "The permission for these keys: r reads them, w writes and deletes them. Anything that no role allows is forbidden.",
        "KEYS | @access": "The keys that a permission is about: one key, or all between two names. A prefix is such a range, too.",
        "READ | WRITE | @access": "Whether this user may do so with the key that is tested. \"part\" means: with some of the keys of the range.",
        "BECAUSE | @access": "The role that allows it, or what is missing. If several roles do, one is enough.",
    ]

    private static let latencies: KeyValuePairs = [
        "p99 | p50 | p90 | p99.9 | P50 | P99":
            "A percentile: of 100 requests, 99 took no longer than p99, and half of them no longer than p50. Whoever sends many requests meets the slow ones all the time, which an average hides.",
        "round trip | RTT ms | RTT | rtt | peer rtt | status round trip":
            "How long a message to this member and its answer take, in ms: as the leader measures it, else as this console does. Writes wait for the answers of a majority, so slow links make slow writes.",
        "most calls | Duration | @latency":
            "Time runs to the right, and each step upwards multiplies the latency. A denser cell has more of its second's calls.",
        "failed | FAILED | errors": "Requests that ended with an error, or were not answered in time. Whether such a write has taken place is not known until the key is read.",
        "retried | RETRIED": "Requests that succeeded only when they were sent again, often to another member. The client saw a delay and no error.",
        "mean | @latency": "The average of the last 10 s. If a slowdown began within them, it has only the slow seconds.",
        "not measured | the rest | @latency":
            "The time of a call that no measurement accounts for. The way of a slow call may show it.",
        "no leader | @latency": "These calls waited until a new leader was elected. Elections shows why.",
        "p99 OVER TIME | @latency": "The p99 of each second, over the time of the chart. Its scale is logarithmic.",
        "cpu wait | @latency":
            "The time in which a call waits for a thread of a node. It grows when the machine lacks processor time.",
        "network | @latency":
            "The round trip from the leader to the followers that a majority needs. Calls wait for it.",
        "disk | @latency":
            "The time of one log write, on the node whose disk decides. A majority needs only the quickest.",
        "apply | @latency":
            "The time to carry out committed writes. Large transactions and many watches make it longer.",
        "read | @latency":
            "The time to collect the keys of a get, once the leader is confirmed. Large ranges make it longer.",
        "my link | @latency":
            "The round trip from this console to the nearest member. Programs near the cluster do not wait for it.",
        "process | @latency":
            "The wait until a node takes up a call. It grows when the node lacks processor time.",
        "load | @latency":
            "Calls in a second. It is not a part of their time, but more calls can make any part slower.",
        "own reads | @latency":
            "Linearizable reads that this console sends to the leader and times. They work on any etcd.",
        "queue | @latency":
            "The time from a call's arrival until consensus took it up. It grows on an overloaded node.",
        "backend commit | COMMIT | @latency":
            "Many applied changes are written to the database file at once, and this is how long it takes. No client waits for it directly, but a slow one holds up what comes after.",
        "NOW | 1 MIN | @chaos": "The figure of the last second. The column beside it has the value that was set.",
        "TOOK | @latency": "How long the call took, from its arrival at a node until its answer. Enter shows its key.",
        "WHY | @latency": "The call's error, or an election that it waited for. Otherwise it is the longest step.",
        "workload":
            "Puts and gets at a steady rate, on keys of its own, to see how fast the cluster answers. Every answer is checked: nothing that was acknowledged may be lost or read wrongly.",
        "test writes | test write":
            "Small writes, fifty a second, that show how long clients wait, and whether what was acknowledged is still "
            + "there. They have a key of their own, which is deleted at their end.",
        "SET | @chaos": "The rates that the workload was set to. If the column beside it has less, the cluster does not keep up.",
    ]

    private static let faults: KeyValuePairs = [
        "▲ | ▲1 | ▲2 | ▲3":
            "A fault or a warning. Beside the name of a node, the number counts the faults that are switched on there, and Enter lists them.",
        "fault | FAULT | faults":
            "Faults are switched on, as many as the number says: a dead node, a cut link, a slow disk. H ends all of them, and so does the end of this program.",
        "VERDICT | WORST PROBLEM | @clusters":
            "The most urgent problem of the cluster: critical if clients feel it, a warning if they soon may. A cluster that does not answer or hides its state is unknown.",
        "SINCE | @clusters": "The first poll from this machine that found the problem. It may have begun earlier, since etcd does not record such times.",
        "incident | incidents | Incidents":
            "A time in a recording in which clients suffered. Its report names the causes, or their candidates.",
        "recorder":
            "The command quarterdeck record, which follows a cluster while no console is open. Its directory has the members, elections, latencies and sizes of the last days.",
        "SINCE | @chaos": "How long the fault has been on. Its effect on the cluster often shows only after an election timeout.",
        "ENDS | @chaos": "When the fault ends by itself. Without an end time it stays until you heal it.",
        "EFFECT | @chaos": "The effect of the fault on its node right now, by the node's own figures. A fault without an effect does not hurt the cluster.",
        "BY | @chaos": "Who switched the fault on: you, or a scenario. A scenario heals its own faults when it ends.",
        "scenario | scenarios": "A story that breaks the cluster step by step and says what should happen. At its end it checks that this did happen.",
        "# | @chaos": "The number of the fault. `heal #3` in the palette ends this one.",
        "# | @elections": "The number of the election in this session. ( and ) go to the previous and the next one.",
    ]

    private static let clients: KeyValuePairs = [
        "program | PROGRAM | programs":
            "A process of this machine, or else all callers with the same address, library and certificate. "
            + "A process that is started again keeps its row.",
        "CALLS/S | @clients":
            "The mean of five seconds. Each request counts, and so does each new watch and each renewal of a lease.",
        "LAST MINUTE | @clients": "Its calls a second over the last minute. The newest are on the right.",
        "FAILED | @clients":
            "Its calls that got an error or no answer, and its watches that a node or a fault has ended. "
            + "A call that never reached a node is not known.",
        "P99 | @clients":
            "99 % of its calls of the last 30 to 60 seconds took at most this long in the node. "
            + "The figure can be a quarter too high, and has no time in the network.",
        "READ B/S | @clients": "The bytes of its answers and events in a second. Headers are not counted.",
        "SENT B/S | @clients": "The bytes of its requests in a second. Headers are not counted.",
        "WATCHES | @clients":
            "Its open watches. `0 of 1` means that a node or a fault has ended one, and it has no new one.",
        "LEASES | @clients":
            "The leases that it has granted or renewed within their time. A plus means that it has more.",
        "LOCKS | @clients":
            "The locks and elections that it holds or waits for. They are known by its calls: it uses the Lock "
            + "service, queues, or competes for a key.",
        "NODE | @clients": "The members that it has a connection to. Empty means that it has none now.",
        "USER | @clients": "The users that it has logged in as. It is empty without authentication.",
        "LIBRARY | @clients": "The user agent that it sends. Most clients send that of their gRPC or HTTP library.",
        "SLOWEST | @latency": "Its slowest call in these seconds. A call that still waits is not counted yet.",
        "BY | @watch":
            "The program that wrote the change, as the ledger of clients has it. It is empty for old changes and for "
            + "keys whose lease has ended.",
    ]

    private static let console: KeyValuePairs = [
        "lesson | lessons | course":
            "A part of quarterdeck learn, on a cluster of its own. Going back or repeating a step builds that cluster again, without your own changes.",
        "RW": "Read and write: what you do to the cluster is done at once, except what is hard to take back, which asks first. The colour of the header says the same.",
        "ASK": "Every write asks first and says what it will do. A cluster that this console did not start is opened like this.",
        "RO": "Read-only: nothing that you press can change the cluster. The console was started with --read-only.",
        "REPLAY": "You see a recording, not a cluster. Everything is as it was then, the clock too, and nothing can be changed.",
        "playground": "A cluster that this console has started on this machine, for trying things out. Its nodes can be broken at will, and they end with the console.",
        "attached": "This console did not start the cluster and only connects to it. Faults are off, and closing the console leaves the cluster as it is.",
        "level | DEBUG | INFO | WARN | ERROR | FATAL | @log":
            "How grave a line is: DEBUG, INFO, WARN, ERROR, FATAL. v hides the less grave ones; they are kept and come back with it.",
        "journal | @log": "What you did from this console, each with the etcdctl line that does the same. It is part of the log, and o writes it to a file.",
    ]
}
