import Base
import QuarterdeckCrypto
import QuarterdeckPlatform
import Replica

/// A URL that a node listens on or tells others: scheme, host and port. With `unix` and `unixs` the host is the path of a socket's file, and the port
/// is 0.
public struct NodeURL: Hashable, Sendable, CustomStringConvertible {
    public var scheme: String
    public var host: String
    public var port: Int

    public init(scheme: String = "http", host: String, port: Int) {
        self.scheme = scheme
        self.host = host
        self.port = port
    }

    /// As people write it: blanks around it and a slash at its end do not count, nor does the case of the scheme.
    /// - Throws: `NodeError.configuration` with the offending text and etcd's reason.
    public init(parsing text: String) throws(NodeError) {
        let text: String = text.trimmed
        func wrong(_ reason: String) -> NodeError { .configuration("URL \"\(text)\": \(reason)") }
        guard let separator = text.firstRange(of: "://") else {
            throw wrong("missing protocol scheme: expected http://host:port")
        }
        let scheme = text[..<separator.lowerBound].lowercased()
        let rest = text[separator.upperBound...]
        switch scheme {
        case "http", "https": break
        case "unix", "unixs":
            guard !rest.isEmpty, !rest.hasSuffix("/") else {
                throw wrong("expected the path of a socket, as in unix:///run/etcd.sock")
            }
            self.init(scheme: scheme, host: String(rest), port: 0)
            return
        default: throw wrong("URL scheme must be http, https, unix, or unixs")
        }
        guard !rest.dropLast().contains("/") else { throw wrong("URL must not contain a path") }
        guard let address = MemberAddress(text) else { throw wrong("URL address does not have the form \"host:port\"") }
        var host = address.host
        if host.hasPrefix("[") && host.hasSuffix("]") { host = String(host.dropFirst().dropLast()) }
        guard !host.isEmpty else {
            let remedy: String = "expected an address, as in http://127.0.0.1:\(address.port); 0.0.0.0 to listen on all"
            throw wrong("unexpected empty host: \(remedy)")
        }
        self.init(scheme: scheme, host: host, port: address.port)
    }

    public var isSocketFile: Bool { scheme.hasPrefix("unix") }
    public var isTLS: Bool { scheme == "https" || scheme == "unixs" }

    /// A comma-separated list.
    public static func list(parsing text: String) throws(NodeError) -> [NodeURL] {
        var urls: [NodeURL] = []
        for part in text.split(separator: ",") { urls.append(try NodeURL(parsing: String(part))) }
        guard !urls.isEmpty else { throw .configuration("an empty list of URLs was given") }
        return urls
    }

    public var description: String { "\(scheme)://\(authority)" }
    public var authority: String { isSocketFile ? host : "\(host.contains(":") ? "[\(host)]" : host):\(port)" }
}

/// What a node is told at its start. Names and defaults are etcd's.
public struct NodeConfiguration: Sendable {
    public var name = "default"
    /// Empty: `NAME.etcd` in the working directory.
    public var dataDirectory = ""
    /// Of the log. Empty: below the data directory.
    public var logDirectory = ""
    public var listenClientURLs = [NodeURL(host: "localhost", port: 2379)]
    public var advertiseClientURLs = [NodeURL(host: "localhost", port: 2379)]
    /// Ports for the HTTP endpoints alone; if there are any, `listenClientURLs` serve gRPC alone.
    public var listenClientHTTPURLs: [NodeURL] = []
    /// Who may use the HTTP endpoints.
    public var http = HTTPAccess()
    /// Ports for metrics and health alone.
    public var listenMetricsURLs: [NodeURL] = []
    public var listenPeerURLs = [NodeURL(host: "localhost", port: 2380)]
    public var initialAdvertisePeerURLs = [NodeURL(host: "localhost", port: 2380)]
    /// Empty: this member alone.
    public var initialCluster: [(name: String, url: NodeURL)] = []
    public var initialClusterToken = "etcd-cluster"
    public var isExistingCluster = false
    /// Start from the data of this member alone: everybody else is out of the cluster.
    public var forcesNewCluster = false
    /// How logins are answered: `simple`, or `jwt,...` with its options. (`AuthDesk`)
    public var authToken = "simple"
    public var bcryptCost = 10
    public var autoCompaction = AutoCompaction.off
    public var tls = NodeTLS()
    /// The only voter of a cluster, and the founders of a new one, campaign without waiting for an election timeout.
    public var advancesFirstElection = true
    /// Ports may be shared with sockets that allow it too. (SO_REUSEPORT)
    public var sharesPorts = false
    /// Verify every record of log and store before they are used.
    public var checksFilesFirst = false
    /// Applying what was committed at once may take so long; more is logged and counted.
    public var slowApply = TimeSpan.milliseconds(100)
    /// False: the store does not wait for the device. The log's part of it is the environment's disk.
    public var syncsStore = true
    /// The memory of the node's queues and buffers. 0: a third of what the process may use, 6.4 GiB at most.
    public var memoryBudgetBytes = 0
    /// What clients may do to the node.
    public var clientBounds = ClientBounds()
    /// Timing, bounds and quota; name and client URLs are filled in by the node.
    public var options = ReplicaOptions()
    public init() {}

    /// `name=url[,name=url...]`; a name may repeat for several URLs.
    public static func parseInitialCluster(_ text: String) throws(NodeError) -> [(name: String, url: NodeURL)] {
        var members: [(name: String, url: NodeURL)] = []
        for part in text.split(separator: ",") {
            guard let equals = part.firstIndex(of: "="), equals > part.startIndex else {
                throw .configuration("\"\(part)\" in --initial-cluster is not NAME=URL")
            }
            members.append((part[..<equals].trimmed, try NodeURL(parsing: String(part[part.index(after: equals)...]))))
        }
        return members
    }

    var effectiveDataDirectory: String { dataDirectory.isEmpty ? "\(name).etcd" : dataDirectory }
    /// nil: below the data directory.
    var separateLogDirectory: String? {
        var directory = logDirectory
        while directory.count > 1, directory.hasSuffix("/") { directory.removeLast() }
        return directory.isEmpty || directory == MemberFiles.logDirectory(in: effectiveDataDirectory) ? nil : directory
    }

    private var effectiveInitialCluster: [(name: String, url: NodeURL)] {
        initialCluster.isEmpty ? initialAdvertisePeerURLs.map { (name: name, url: $0) } : initialCluster
    }

    /// The flags with which `snapshot restore` makes this member.
    var restoreFlags: [String] {
        let members: String = effectiveInitialCluster.map { "\($0.name)=\($0.url)" }.joined(separator: ",")
        let urls: String = initialAdvertisePeerURLs.map(\.description).joined(separator: ",")
        return [
            "--name", name, "--initial-cluster", members, "--initial-cluster-token", initialClusterToken,
            "--initial-advertise-peer-urls", urls,
        ]
    }

    /// The members that the cluster starts with, by etcd's rules, and which of them this one is.
    func initialMembers() throws(NodeError) -> (members: [Member], own: MemberID) {
        let cluster = effectiveInitialCluster
        var names: [String] = []
        for member in cluster where !names.contains(member.name) { names.append(member.name) }
        guard names.contains(name) else {
            throw .configuration("--initial-cluster does not name \"\(name)\": it must contain \(name)=\(initialAdvertisePeerURLs.first?.description ?? "URL")")
        }
        var members: [Member] = []
        var own = MemberID.none
        for each in names {
            let urls = cluster.filter { $0.name == each }.map(\.url.description).sorted()
            let id = Identifiers.member(peerURLs: urls, token: initialClusterToken)
            if let twin = members.first(where: { $0.id == id }) {
                throw .configuration("--initial-cluster gives \(each) and \(twin.name) the same peer URLs")
            }
            // Members are unnamed until they have started and said so; the order of URLs is the canonical one.
            members.append(Member(id: id, peerURLs: urls))
            if each == name {
                own = id
                let advertised = initialAdvertisePeerURLs.map(\.description).sorted()
                guard advertised == urls else {
                    throw .configuration("--initial-cluster says \(name)=\(urls.joined(separator: ",")) but --initial-advertise-peer-urls says "
                        + "\(advertised.joined(separator: ",")): they must agree")
                }
            }
        }
        return (members, own)
    }

    func validate() throws(NodeError) {
        guard options.raft.heartbeatInterval > .zero else { throw .configuration("--heartbeat-interval must be above 0") }
        guard options.raft.electionTimeout >= options.raft.heartbeatInterval * 5 else {
            throw .configuration("--election-timeout (\(options.raft.electionTimeout.milliseconds) ms) must be at least 5 times "
                + "--heartbeat-interval (\(options.raft.heartbeatInterval.milliseconds) ms)")
        }
        guard options.raft.electionTimeout <= .seconds(50) else { throw .configuration("--election-timeout must be at most 50000 ms") }
        guard options.maxTxnOps > 0 else { throw .configuration("--max-txn-ops must be above 0") }
        guard options.maxRequestBytes > 0 else { throw .configuration("--max-request-bytes must be above 0") }
        guard separateLogDirectory == nil || separateLogDirectory != effectiveDataDirectory else {
            throw .configuration("--wal-dir must be a directory of its own, not --data-dir itself")
        }
        if let url = initialAdvertisePeerURLs.first(where: { $0.isSocketFile }), initialCluster.contains(where: { $0.name != name }) {
            throw .configuration("--initial-advertise-peer-urls \(url): members of a cluster reach each other over TCP only: "
                + "write it as http://HOST:PORT")
        }
        if let url = listenClientHTTPURLs.first(where: { url in listenClientURLs.contains { $0.authority == url.authority } }) {
            throw .configuration("cannot bind both --listen-client-urls and --listen-client-http-urls on the same url \(url): give one of them another port")
        }
        try tls.validate(clientURLs: listenClientURLs + listenClientHTTPURLs + listenMetricsURLs, peerURLs: listenPeerURLs)
    }
}

/// How members and clusters get their numbers. (docs/internals/etcd-storage.md §5)
public enum Identifiers {
    public static func member(peerURLs: [String], token: String) -> MemberID {
        MemberID(first8(of: Array(peerURLs.sorted().joined().utf8) + Array(token.utf8)))
    }
    public static func cluster(members: [MemberID]) -> ClusterID {
        var writer = ByteWriter(capacity: members.count * 8)
        for id in members.sorted() { writer.writeBigEndian(id.rawValue) }
        return ClusterID(first8(of: writer.bytes))
    }
    private static func first8(of bytes: [UInt8]) -> UInt64 {
        Digest.of(bytes, .sha1).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}

/// Why a node did not start or had to stop: one line that says what to do.
public enum NodeError: Error, Sendable, CustomStringConvertible {
    case configuration(String)
    case portInUse(String)
    case listen(String, reason: String)
    case dataDirectory(String)
    /// The member was removed from its cluster.
    case removed
    /// Something failed that leaves no safe way on.
    case stopped(String)

    public var description: String {
        switch self {
        case .configuration(let text), .dataDirectory(let text), .stopped(let text): text
        case .removed: "the member has been permanently removed from the cluster; the data-dir used by this member must be removed"
        case .portInUse(let address): "\(address) is already in use: stop the program that uses it, or choose another port"
        case .listen(let address, let reason): "cannot listen on \(address): \(reason)"
        }
    }
}
