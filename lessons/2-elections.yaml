title: Kill the leader
description: Why a cluster has one leader, how the next one is elected, and what happens to a write in between.
steps:
  - say: >
      {{leader}} is the leader, and {{followers}} are followers. All nodes must apply the same writes in the same order,
      so one node decides that order. Every write goes to the leader, like the lesson's write of /app/greeting just now.
      The leader appends it to its log and sends it to the followers. It answers the client when a majority of the nodes
      has it on disk.
    view: overview
    shows: [LEADER, follower]
    put: /app/greeting hello

  - say: >
      The leader also sends a heartbeat ten times a second. Each follower has an election timer of 1 to 2 s, the bar in
      its box. Every heartbeat restarts it. This is term {{term}}. A term begins with an election, and has at most one
      leader.
    view: elections
    panel: nodes
    shows: [LEADER, n1, n2, n3]
    pick: {first: leader}
  - note: {before: "{{term}}"}
  - ask: "{{first}} is about to die. Which node will lead next?"
    choices: followers

  - say: A kill gives the process no time to warn the others.
    view: elections
    panel: nodes
    shows: LEADER
    task: Kill the leader with `K`.
    until: [first down, another leader]
    solution:
      - fault: kill first

  - say: >
      The winner is a matter of chance: any follower with the whole log can win. {{first to notice}} was the first to
      notice the failure, through {{noticed by}}. Each follower waits for a random time, and the first to ask for votes
      usually wins. {{leader}} got the votes of {{voters}}: a majority. The term grew from {{before}} to {{term}}, and
      writes waited for {{outage}}. `p` replays the election slowly.
    view: elections
    panel: steps
    shows: ["asks for pre-votes", leads term]
    reveal: "{{leader}}"

  - say: "{{first}} still has its data on disk. It will start as a follower, learn of the new term from a heartbeat, and fetch the entries that it has missed."
    view: elections
    panel: nodes
    shows: killed
    task: Start {{first}} again with `R`.
    until: [first follows, all caught up]
    solution:
      - restart: first

  - say: >
      When a process dies, the operating system closes its connections. When a machine hangs or loses power, they stay
      open. etcd's nodes must cope with both.
    view: overview
    shows: [LEADER, follower]
    pick: {second: leader}
  - ask: How will a follower notice that {{second}} hangs?
    choices: [a closed connection, its timer, a message from the leader]

  - say: >
      A pause stops the process, and leaves its connections open. The nodes now run in slow motion, so you can see each
      message as a dot, and votes are slowest. `F` freezes the nodes, `A` then delivers one message, and `F`
      lets them continue.
    view: elections
    panel: nodes
    shows: [n1, n2, n3, SLOW]
    time: slow
  - task: Pause the leader with `P`, and watch the timers.
    until: [fault pause second, another leader]
    solution:
      - fault: pause second
  - time: normal

  - say: >
      No heartbeat came, so the timer of {{first to notice}} ran out. It first asked whether the others would vote for
      it (a pre-vote), and then for their votes. At normal speed, writes wait 1 to 2 s. A shorter timer would be faster,
      but a slow network would then cause needless elections. The term is {{term}} now. It grows only when a node asks
      for votes.
    view: elections
    panel: steps
    shows: [timer runs out, "asks for pre-votes"]
    reveal: "{{noticed by}}"
  - heal: all
  - wait: {for: all follow}

  - say: >
      Now the logs will differ. The lesson stops one follower, and writes five keys to the other two nodes. The lower
      border of a box has the end of its log: a `■` for each committed entry, and then the last index.
    view: elections
    panel: nodes
    shows: ["■", n1, n2, n3]
    pick: {third: leader, behind: any follower}
  - fault: stop behind
  - wait: {for: behind down}
  - pick: {ahead: any follower}
  - put: /app/item new
    times: 5
  - ask: "{{third}} will die, and then {{behind}} starts again. Which node will lead?"
    choices: ["{{behind}}", "{{ahead}}"]

  - say: >
      This time it was not chance. A node votes only for a candidate whose log is at least as new as its own, so
      {{ahead}} would never vote for {{behind}}. A majority has every acknowledged write, and the winner needs the votes
      of a majority. So the winner has all acknowledged writes. Lesson 11 shows such a refusal in slow motion.
    view: elections
    panel: nodes
    shows: ["■", LEADER]
    fault: kill third
  - restart: behind
  - wait: {for: ahead leads, within: 20s}
  - reveal: "{{leader}}"
  - heal: all
  - wait: {for: all caught up}

  - say: >
      The hardest case is a write in progress. The lesson drops all messages from the followers to the leader, and sends
      it a write. The followers receive the write, but the leader never learns that. So the client gets an error.
    view: elections
    panel: nodes
    shows: ["■", LEADER]
    pick: {fourth: leader}
  - fault: cut followers -> fourth
  - ctl: put /app/order 42 --command-timeout=1s
    on: fourth
    fails: true
  - wait: {for: another leader, within: 20s}
  - heal: all
  - wait: {for: all caught up}
  - ask: The client got an error, and another node leads now. Does /app/order exist?
    choices: ["yes", "no"]

  - say: >
      The new leader had the write in its log, and committed it. If the old leader had died before sending it, the write
      would be lost. So a write that ends with an error may or may not have happened. An acknowledged write is never
      lost.
    view: keys /app/order
    shows: [order, "42"]
    ctl: get /app/order
    prints: "42"
  - reveal: "yes"

  - say: >
      The cluster never applies one request twice. But if a client sends the request again, that is a second write: the
      key below now has the version 2. This is harmless for a plain value, but wrong for "add 1". Lesson 4 shows how a
      transaction makes a retry safe.
    view: keys /app/order
    panel: history
    shows: [History, "2 versions"]
    ctl: put /app/order 42
  - wait: {for: /app/order has version 2}
