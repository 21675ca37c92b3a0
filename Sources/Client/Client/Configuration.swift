import Base
import Logging
import NIOPosix

/// How a client finds, reaches and treats a cluster.
public struct ClientConfiguration: Sendable {
    /// Whom the client trusts, and what it shows of itself. All of it is PEM.
    ///
    /// Files are read when the client is made, and again for each new connection once they have changed: certificates may be renewed while the program
    /// runs. Until a renewed certificate and its key are both there, the old pair stays in use.
    public struct TLS: Sendable, Hashable {
        /// File or directory of authorities to trust; nil: the system's.
        public var caFile: String?
        /// Files that the client shows.
        public var certificateFile: String?
        /// The key of that certificate.
        public var keyFile: String?
        /// The same as text, in place of a file.
        public var caPEM: String?
        /// The certificate that the client shows, with its chain.
        public var certificatePEM: String?
        /// The key of that certificate.
        public var keyPEM: String?
        /// Opens an encrypted key. ASCII characters only.
        public var keyPassword: String?
        /// Name to expect in the server's certificate; nil: the endpoint's host.
        public var serverName: String?
        /// Accept any certificate.
        public var skipsVerification = false
        /// Certificates and key in files.
        public init(caFile: String? = nil, certificateFile: String? = nil, keyFile: String? = nil, serverName: String? = nil,
                    skipsVerification: Bool = false) {
            self.caFile = caFile
            self.certificateFile = certificateFile
            self.keyFile = keyFile
            self.serverName = serverName
            self.skipsVerification = skipsVerification
        }

        /// Certificates and key as text, for programs that have them from a vault or the environment.
        public init(caPEM: String?, certificatePEM: String? = nil, keyPEM: String? = nil, keyPassword: String? = nil, serverName: String? = nil) {
            self.caPEM = caPEM
            self.certificatePEM = certificatePEM
            self.keyPEM = keyPEM
            self.keyPassword = keyPassword
            self.serverName = serverName
        }
    }

    /// Which of several endpoints a call goes to.
    public enum Balancing: Sendable, Hashable {
        /// One endpoint for everything until it fails.
        case sticky
        /// Each call to the next healthy endpoint.
        case roundRobin
    }

    /// Members of one cluster. Any of them will do, so not all have to be named.
    public var endpoints: [Endpoint]
    /// Both or neither. Calls carry a token that the client gets with them.
    public var user: String?
    /// The password of `user`.
    public var password: String?
    /// A token that was made elsewhere, such as a JWT. Calls carry it as long as there is no user.
    public var token: String?
    /// nil: TLS only for `https` endpoints, with the system's authorities. Not nil: also for endpoints without a scheme.
    public var tls: TLS?
    /// Which endpoint a call goes to, where several would do.
    public var balancing: Balancing = .sticky
    /// For TCP, TLS and the server's first frame together.
    public var dialTimeout: TimeSpan = .seconds(2)
    /// Limit for calls that do not name their own; covers retries. `lock` and `campaign` wait without a limit unless they name one.
    public var requestTimeout: TimeSpan = Self.standardRequestTimeout
    /// A connection with open calls that was silent this long is probed. etcd punishes less than 5 s.
    public var keepAliveInterval: TimeSpan = .seconds(6)
    /// A probe unanswered this long ends the connection. Then its watches continue elsewhere.
    public var keepAliveTimeout: TimeSpan = .seconds(3)
    /// The same at most, when the response to a call is overdue already.
    package var overdueTimeout: TimeSpan = .seconds(2)
    /// Wait before a further attempt of a call, and before the first reconnect.
    public var minimumBackoff: TimeSpan = .milliseconds(25)
    /// The wait doubles up to this.
    public var maximumBackoff: TimeSpan = .seconds(2)
    /// After a refused password, calls fail without another login for a second. That time doubles up to this limit,
    /// since each login costs a member a password hash. Zero: each call tries again.
    public var maximumLoginBackoff: TimeSpan = .zero
    /// Watch events that a reader has not taken: above this many bytes the server is made to wait.
    public var watchBufferBytes = 4 << 20
    /// A larger answer, or message of a stream, is not taken: the call ends with RESOURCE_EXHAUSTED. Bounds the memory of reads whose size nobody knows.
    public var maximumAnswerBytes = Int(Int32.max)
    /// Hears of connections that are made and lost, renewed certificates and the like. Says nothing unless you set it.
    public var logger = Logger(label: "quarterdeck.client") { _ in SwiftLogNoOpLogHandler() }

    /// Looks up the hosts of endpoints; nil: the system does. Tests give a name the addresses that they need.
    package var resolver: (any Resolver & Sendable)?
    /// Leads connections to the endpoints through a tunnel. nil: this machine reaches them itself.
    package var route: (any ConnectionRoute)?
    /// Replaces `tls` for these hosts. Each node of a cluster may have certificates of its own.
    package var hostTLS: [String: TLS] = [:]
    /// Gets the connections to loopback ports that are unused in this container. nil: no connection is passed on.
    package var containerHost: ContainerHost? = ContainerHost.ofProcess
    /// A Quarterdeck node that is not ready shows its status and its members, if it can check the login.
    /// For tools that show and repair members.
    package var acceptsOldState = false
    /// Calls that name an endpoint get connections of their own, so that probes do not queue behind values.
    package var separatesPinnedCalls = false
    /// A read does not time out while its response arrives, or while this client's other responses fill the link.
    package var waitsForFullLink = false
    /// nil: all keys may be read, watched and written.
    package var keyGuard: KeyPrefixGuard?
    /// The `user-agent` of its calls.
    package var userAgent = "quarterdeck"
    /// With a clock other than the real one, servers do not get the time limits of calls. A watch, a snapshot or
    /// another stream then has no time limit.
    package var clock: ClientClock = .real

    /// A configuration with every other setting at its default.
    public init(endpoints: [Endpoint]) { self.endpoints = endpoints }

    /// The timeout of a call that has a usual one of its own. A `requestTimeout` above the default raises it.
    package func timeout(usually usual: TimeSpan) -> TimeSpan {
        requestTimeout > Self.standardRequestTimeout ? max(usual, requestTimeout) : usual
    }

    private static let standardRequestTimeout = TimeSpan.seconds(5)

    /// Endpoints as text, each one alone or several joined by commas.
    public init(_ endpoints: String...) throws(EtcdError) {
        var all: [Endpoint] = []
        for text in endpoints {
            for part in ListText.words(text) { all.append(try Endpoint(part)) }
        }
        self.endpoints = all
    }

    /// Half a login would make calls as nobody.
    func checkUser() throws(EtcdError) {
        let name = user ?? ""
        if name.isEmpty, password?.isEmpty == false { throw .configuration("a password without a user") }
        if !name.isEmpty, password == nil { throw .configuration("user \(name) without a password (whom a certificate names needs neither)") }
    }
}

/// Settings of one call.
public struct CallOptions: Sendable {
    /// nil: the client's `requestTimeout`, and none for `lock` and `campaign`.
    public var timeout: TimeSpan?
    /// Only this endpoint, and no second attempt.
    public var endpoint: Endpoint?
    /// Do not let a member answer that knows no leader. Calls that cannot be answered without one ask for it by themselves, unless they name an endpoint.
    public var requiresLeader = false
    /// A wait for a lock or an election ends as with a broken connection when its member loses its leader.
    var endsWithoutLeader = false
    /// The call carries the token that the client has, or none. It neither waits for a login nor begins one, because a
    /// login needs a quorum. `renewLogin` gets a token for such calls.
    package var skipsLogin = false
    /// The call makes its own connection to `endpoint`, as a new client would, and closes it afterwards.
    package var connectsAnew = false
    /// Called once when a unary call has ended, on the client's loop and before the caller goes on: how many attempts it took.
    public var onAttempts: (@Sendable (Int) -> Void)?
    /// Settings that are not named stay as they are for every call.
    public init(timeout: TimeSpan? = nil, endpoint: Endpoint? = nil, requiresLeader: Bool = false, onAttempts: (@Sendable (Int) -> Void)? = nil) {
        self.timeout = timeout
        self.endpoint = endpoint
        self.requiresLeader = requiresLeader
        self.onAttempts = onAttempts
    }
}
