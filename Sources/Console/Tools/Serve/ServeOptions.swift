import Base
import PosixDisk
import QuarterdeckPlatform
import QuarterdeckSystem
import Replica
import Server

/// What `quarterdeck serve` was asked for, complete and checked; nothing in it needs interpretation.
///
/// A row of `ServeFlags` that names its place in the node's configuration needs nothing here. What depends on several rows, and what concerns the process,
/// does.
struct ServeOptions: Sendable {
    var node = NodeConfiguration()
    /// The node's first members are this one alone then, and the token is the discovery's.
    var discovery: DiscoveryOptions?
    var records: RecordDiscovery?
    /// What a person should know of how the options were found; to be logged.
    var warnings: [String] = []
    var configurationFile: String?
    var log = LogOptions()
    var locksMemory = false
    /// False: never wait for the disk.
    var syncsDisk = true
    /// The console that started this node and ends it with itself.
    var console: pid_t?
    var logsWrites = false

    /// All settings together, checked against each other. etcd's rules and messages where it has them.
    init(_ settings: ServeSettings) throws(CommandFailure) {
        var settings = settings
        for flag in ServeFlags.all { flag.store?(settings, &node) }
        try takeAddresses(settings)
        guard node.options.raft.electionTimeout >= node.options.raft.heartbeatInterval * 5 else {
            let (election, heartbeat) = (node.options.raft.electionTimeout.milliseconds, node.options.raft.heartbeatInterval.milliseconds)
            throw ServeOptions.wrong("--election-timeout[\(election)ms] should be at least as 5 times as --heartbeat-interval[\(heartbeat)ms]")
        }
        do throws(NodeError) {
            node.autoCompaction = try AutoCompaction(mode: settings.text("auto-compaction-mode"), retention: settings.text("auto-compaction-retention"))
        } catch { throw ServeOptions.wrong(error.description) }
        try node.http.take(settings)
        node.clientBounds.take(settings)
        let tokenTTL = settings.number("auth-token-ttl")
        // 0 is etcd's way to say the default, too.
        if tokenTTL > 0 { node.options.authTokenTimeToLive = .seconds(Int64(tokenTTL)) }
        let interval = settings.time("experimental-corrupt-check-time")
        if interval > .zero { node.options.stateCheckInterval = interval }
        if settings.text("metrics") == "extensive" { settings.warn("--metrics extensive has no effect: /metrics always has the histograms of gRPC calls") }
        try takeLeaseCheckpoints(&settings)
        takeProgressInterval(&settings)

        log = try LogOptions(&settings)
        locksMemory = settings.truth("experimental-memory-mlock")
        syncsDisk = !settings.truth("unsafe-no-fsync")
        node.syncsStore = syncsDisk
        if !syncsDisk { settings.warn("--unsafe-no-fsync: nothing waits for the disk; a power cut can take acknowledged writes, votes, and this member's data with them") }
        logsWrites = settings.truth("log-writes")
        if settings.isGiven("supervised") { console = pid_t(settings.number("supervised")) }
        warnings = settings.warnings
        configurationFile = settings.file
    }

    private static func wrong(_ line: String) -> CommandFailure { CommandFailure(description: line, status: 64) }

    /// Where the member is, where its files are, and who else there is.
    private mutating func takeAddresses(_ settings: ServeSettings) throws(CommandFailure) {
        guard !node.name.contains("="), !node.name.contains(",") else { throw ServeOptions.wrong("--name \(node.name): must not contain = or ,") }
        // A file leaves the default, as etcd does.
        if settings.file == nil, settings.isGiven("listen-client-urls"), !settings.isGiven("advertise-client-urls") {
            throw ServeOptions.wrong("--advertise-client-urls is required when --listen-client-urls is set explicitly")
        }
        records = try settings.recordDiscovery()
        discovery = try settings.discovery()
        if [discovery != nil, records != nil, settings.isGiven("initial-cluster")].filter({ $0 }).count > 1 {
            throw ServeOptions.wrong(
                "multiple discovery or bootstrap flags are set. Choose one of \"initial-cluster\", \"discovery\", \"discovery-endpoints\" or \"discovery-srv\"")
        }
        let advertised = try settings.urls("initial-advertise-peer-urls")
        node.dataDirectory = settings.textIfAny("data-dir") ?? "\(node.name).etcd"
        node.logDirectory = settings.textIfAny("wal-dir").map { URL(fileURLWithPath: $0).standardizedFileURL.path } ?? ""
        var members: [InitialMember] = []
        do throws(CommandFailure) { members = try ServeOptions.members(settings.text("initial-cluster"), name: node.name, own: advertised) } catch {
            // A member with data knows its cluster: what is said of its first start need not even make sense. (etcd)
            guard MemberFiles.hasLog(in: node.dataDirectory, logDirectory: node.logDirectory.isEmpty ? nil : node.logDirectory, disk: PosixDisk()) else { throw error }
        }
        node.initialCluster = members.flatMap { member in member.peerURLs.map { (name: member.name, url: $0) } }
        // By those in --initial-cluster the others know this member, should they be written otherwise.
        node.initialAdvertisePeerURLs = members.first { $0.name == node.name }?.peerURLs ?? advertised
        node.listenClientURLs = try settings.urls("listen-client-urls")
        node.advertiseClientURLs = try settings.urls("advertise-client-urls")
        node.listenClientHTTPURLs = try settings.urls("listen-client-http-urls")
        node.listenMetricsURLs = try settings.urls("listen-metrics-urls")
        node.listenPeerURLs = try settings.urls("listen-peer-urls")
        node.isExistingCluster = settings.text("initial-cluster-state") == "existing"
        if let discovery { node.initialClusterToken = discovery.token }
    }

    private static func members(_ text: String, name: String, own advertised: [NodeURL]) throws(CommandFailure) -> [InitialMember] {
        func wrong(_ line: String) -> CommandFailure { CommandFailure(description: line, status: 64) }
        var members: [InitialMember] = []
        for part in text.split(separator: ",") {
            guard let equals = part.firstIndex(of: "="), equals != part.startIndex else { throw wrong("--initial-cluster: \"\(part)\" is not name=url") }
            let member = part[..<equals].trimmedOfBlanks
            let url: NodeURL
            do { url = try NodeURL(parsing: String(part[part.index(after: equals)...])) } catch { throw wrong("--initial-cluster: \(error.description)") }
            if let index = members.firstIndex(where: { $0.name == member }) {
                members[index].peerURLs.append(url)
            } else {
                members.append(InitialMember(name: member, peerURLs: [url]))
            }
        }
        if members.isEmpty { members = [InitialMember(name: name, peerURLs: advertised)] }
        guard let me = members.first(where: { $0.name == name }) else { throw wrong("couldn't find local name \"\(name)\" in the initial cluster configuration") }
        guard Set(me.peerURLs) == Set(advertised) || areSame(me.peerURLs, advertised) else {
            throw wrong(
                "--initial-cluster has \(name)=\(me.peerURLs.map(\.description).joined(separator: ",")) but --initial-advertise-peer-urls is \(advertised.map(\.description).joined(separator: ","))"
            )
        }
        let all = members.flatMap(\.peerURLs)
        guard Set(all).count == all.count else { throw wrong("--initial-cluster: two members have the same URL") }
        return members
    }

    /// Whether the names in one list are the addresses in the other: localhost and 127.0.0.1 say the same. (etcd) Blocks while names are resolved.
    private static func areSame(_ some: [NodeURL], _ others: [NodeURL]) -> Bool {
        some.count == others.count
            && some.allSatisfy { url in
                others.contains { other in
                    url.isTLS == other.isTLS && url.port == other.port && !url.isSocketFile && !other.isSocketFile
                        && !RecordDiscovery.addresses(url.host).isDisjoint(with: RecordDiscovery.addresses(other.host))
                }
            }
    }

    private mutating func takeLeaseCheckpoints(_ settings: inout ServeSettings) throws(CommandFailure) {
        let checkpointsLeases = settings.truth("experimental-enable-lease-checkpoint")
        if !checkpointsLeases { node.options.leaseCheckpointInterval = .zero }
        let persists = settings.truth("experimental-enable-lease-checkpoint-persist")
        guard settings.isGiven("experimental-enable-lease-checkpoint-persist") else { return }
        guard !persists || checkpointsLeases else {
            throw CommandFailure(description: "setting experimental-enable-lease-checkpoint-persist requires experimental-enable-lease-checkpoint", status: 64)
        }
        if !persists, checkpointsLeases { settings.warn("--experimental-enable-lease-checkpoint-persist=false has no effect: what is left of a lease is always kept durably") }
    }

    private static let shortestProgressInterval = TimeSpan.milliseconds(100)

    private mutating func takeProgressInterval(_ settings: inout ServeSettings) {
        let interval = settings.time("experimental-watch-progress-notify-interval")
        // What is not above zero was not set. (etcd)
        guard interval > .zero else { return }
        node.options.watchProgressInterval = interval
        guard node.options.watchProgressInterval < ServeOptions.shortestProgressInterval else { return }
        node.options.watchProgressInterval = ServeOptions.shortestProgressInterval
        settings.warn("--experimental-watch-progress-notify-interval \(settings.text("experimental-watch-progress-notify-interval")): taken for 100ms, the least")
    }
}

/// A member of the first configuration: `name=url` of `--initial-cluster`; one name may have several URLs.
private struct InitialMember {
    var name: String
    var peerURLs: [NodeURL]
}
