import Base
import Logging
import NIOCore
import NIOPosix
import QuarterdeckGRPC
import QuarterdeckWire
#if SERVICE_SUPPORT
import Tracing
#endif

/// The engine room of `EtcdClient`: pool, tokens, attempts. Everything but `loop` and `configuration` is confined to the loop.
final class ClientCore: @unchecked Sendable {
    // Sendable because other threads touch only the two constants and go through `loop` for the rest.
    let loop: any EventLoop
    let configuration: ClientConfiguration
    let clock: ClientClock
    let pool: EndpointPool
    let metrics = ClientMetrics()
    let traffic = InboundTraffic()
    #if SERVICE_SUPPORT
    /// nil: there is no backend.
    let tracer: (any Tracer)? = {
        let tracer = InstrumentationSystem.tracer
        return tracer is NoOpTracer ? nil : tracer
    }()
    #endif
    private(set) var isClosed = false

    /// What calls authenticate with.
    private enum Token {
        /// Not asked for yet, or found stale.
        case missing
        case fetching([(Result<MetadataField?, EtcdError>) -> Void])
        /// nil: the cluster runs without authentication.
        case known(MetadataField?)
        /// The password was refused. Until then, calls fail with that error.
        case refused(EtcdError, until: NIODeadline)
    }
    /// The pause after the last refused password. Zero: the last login was not refused.
    private var loginBackoff = TimeSpan.zero
    private var token = Token.missing
    /// Whom tokens are for; nil: calls come from nobody.
    private(set) var login: (user: String, password: String)?
    private var loginCount = 0
    /// The last of the given endpoints that has asked for a user.
    var loginEndpoint: Endpoint?
    /// `pool.lostConnections` at the last login.
    private var lossesAtLogin = 0
    lazy var leases = LeaseKeeper(core: self)

    init(loop: any EventLoop, configuration: ClientConfiguration) throws(EtcdError) {
        self.loop = loop
        self.configuration = configuration
        clock = configuration.clock
        try configuration.checkUser()
        if let user = configuration.user, let password = configuration.password { login = (user, password) }
        let certificates = try ClientCertificates(loop: loop, configuration: configuration)
        let dialer = Dialer(loop: loop, configuration: configuration, certificates: certificates, traffic: traffic)
        pool = EndpointPool(loop: loop, configuration: configuration, dialer: dialer, metrics: metrics)
    }

    func close() {
        loop.assertInEventLoop()
        guard !isClosed else { return }
        isClosed = true
        leases.close()
        pool.close()
    }

    /// A deterministic client would hide thundering herds; this is an edge, so real randomness is right.
    func backoff(attempt: Int) -> TimeAmount {
        let shift = Int64(min(attempt, 16))
        let full = min(configuration.minimumBackoff * (1 << shift), configuration.maximumBackoff)
        return .nanoseconds(full.nanoseconds / 2 + Int64.random(in: 0...max(full.nanoseconds / 2, 1)))
    }

    /// The same after `error`. An election is over within a second or two, so no call waits longer than this to ask for the new leader.
    func backoff(attempt: Int, after error: EtcdError?) -> TimeAmount {
        let wait = backoff(attempt: attempt)
        return error?.isService(.noLeader) == true ? min(wait, .milliseconds(250)) : wait
    }

    // MARK: Tokens

    /// Metadata for a call, once a token is there if one is needed.
    func withToken(_ answer: @escaping (Result<MetadataField?, EtcdError>) -> Void) {
        guard let login else { return answer(.success(configuration.token.map { MetadataField("token", $0) })) }
        switch token {
        case .known(let field): answer(.success(field))
        case .fetching(let others): token = .fetching(others + [answer])
        case .refused(let error, let until) where NIODeadline.now() < until: answer(.failure(error))
        case .missing, .refused: fetchToken(login, answer)
        }
    }

    /// The token for a call that does not wait for a login.
    var presentToken: MetadataField? {
        guard login != nil else { return configuration.token.map { MetadataField("token", $0) } }
        return if case .known(let field) = token { field } else { nil }
    }

    /// Logs in now, or joins a login that is under way. Until it ends, other calls use the old token.
    func renewToken(_ answer: @escaping (Result<MetadataField?, EtcdError>) -> Void) {
        guard let login else { return withToken(answer) }
        switch token {
        case .fetching: withToken(answer)
        case .missing, .refused: fetchToken(login, answer)
        case .known:
            let count = loginCount
            authenticate(login) { [self] outcome in
                // The result for a replaced password says nothing about the new one.
                guard count == loginCount else { return withToken(answer) }
                // Without an answer, the old token may still be good.
                if case .known = token { token = nextToken(after: outcome) ?? token }
                answer(outcome)
            }
        }
    }

    private func fetchToken(
        _ login: (user: String, password: String), _ answer: @escaping (Result<MetadataField?, EtcdError>) -> Void
    ) {
        token = .fetching([answer])
        let count = loginCount
        authenticate(login) { [self] outcome in
            guard count == loginCount, case .fetching(let waiting) = token else { return }
            token = nextToken(after: outcome) ?? .missing
            for answer in waiting { answer(outcome) }
        }
    }

    /// nil: the cluster has not decided about the password.
    private func nextToken(after outcome: Result<MetadataField?, EtcdError>) -> Token? {
        switch outcome {
        case .success(let field):
            (loginBackoff, lossesAtLogin) = (.zero, pool.lostConnections)
            return .known(field)
        case .failure(let error):
            guard error.isService(.authFailed) else { return nil }
            loginBackoff = min(max(loginBackoff * 2, .seconds(1)), configuration.maximumLoginBackoff)
            return .refused(error, until: .now() + .nanoseconds(loginBackoff.nanoseconds))
        }
    }

    private func authenticate(
        _ login: (user: String, password: String), at endpoint: Endpoint? = nil,
        _ answer: @escaping (Result<MetadataField?, EtcdError>) -> Void
    ) {
        var request = PBAuthenticateRequest()
        request.name = login.user
        request.password = login.password
        UnaryCall(core: self, .authenticate, request.encoded(), CallOptions(endpoint: endpoint)).start { result in
            switch result {
            case .success(let bytes):
                do {
                    answer(.success(MetadataField("token", try PBAuthenticateResponse(decoding: bytes).token)))
                } catch {
                    answer(.failure(.malformedResponse("\(error)")))
                }
            case .failure(let error as EtcdError):
                guard error.isService(.authNotEnabled) else { return answer(.failure(error)) }
                // Without authentication there is nothing to prove. But a member may have founded its own cluster.
                guard endpoint == nil, let demanding = self.loginEndpoint.take() else { return answer(.success(nil)) }
                self.authenticate(login, at: demanding, answer)
            case .failure: answer(.failure(.closed))
            }
        }
    }

    /// The next call comes from somebody else. Those that wait for a token get one of theirs.
    func logIn(_ login: (user: String, password: String)?) {
        loop.assertInEventLoop()
        self.login = login
        loginCount += 1
        loginBackoff = .zero
        var waiting: [(Result<MetadataField?, EtcdError>) -> Void] = []
        if case .fetching(let list) = token { waiting = list }
        token = .missing
        for answer in waiting { withToken(answer) }
    }

    /// The next call carries a token that has been used before.
    var hasToken: Bool { if case .known(.some) = token { true } else { false } }

    /// The server refused `used`: the next call fetches a new token, unless someone already did.
    func discardToken(_ used: MetadataField?) {
        if case .known(let field) = token, field == used { token = .missing }
    }

    /// A call with this token has timed out. etcd's simple tokens end with a log index, and a member waits for that index
    /// before it looks at the token. After a restore or a wipe it therefore never refuses an old token. Both break the
    /// connections, so a cluster that is merely slow gets no further logins.
    func doubtToken(_ used: MetadataField?) {
        guard login != nil, case .known(let field?) = token, field == used, lossesAtLogin != pool.lostConnections
        else { return }
        let before = exchange(&lossesAtLogin, with: pool.lostConnections)
        renewToken { [self] outcome in
            if case .failure = outcome { lossesAtLogin = before }
        }
    }

    static let hasLeader = MetadataField("hasleader", "true")
    /// Of most calls.
    static let onlyHasLeader = [hasLeader]
    static let oldState = MetadataField("quarterdeck-old-state", "true")
    static let paths: [[UInt8]] = MethodID.allCases.map { Array($0.path.utf8) }

    static func path(_ method: MethodID) -> [UInt8] { paths[Int(method.rawValue)] }
}

extension MethodID {
    /// The answer may take as long as others want, so that the call is in the way of those that come and go.
    var stays: Bool { self == .lock || self == .campaign }

    /// Others wait for what it gives back, so it is sent from a cancelled task, too: programs end by cancellation.
    var givesBack: Bool { self == .unlock || self == .resign || self == .leaseRevoke }

    /// Calls that change nothing may be tried again whatever happened to the first attempt. (etcd's "immutable" calls)
    var isRepeatable: Bool {
        switch self {
        case .range, .leaseTimeToLive, .leaseLeases, .memberList, .status, .hash, .hashKV, .authStatus, .authenticate,
             .userGet, .userList, .roleGet, .roleList, .healthCheck: true
        default: false
        }
    }
}
