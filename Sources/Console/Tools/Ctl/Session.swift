import Base
import Client
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem
import QuarterdeckWire

/// A command's way to the cluster, and to its reader.
struct Session: Sendable {
    let client: EtcdClient
    var printer: Printer
    /// What the flags and the environment say.
    let settings: FlagSet
    /// As they were given.
    let endpoints: [String]
    /// Of the client, for more of the kind.
    let configuration: ClientConfiguration
    let timeout: TimeSpan

    var output: Output { printer.output }

    /// A call within `--command-timeout`.
    /// - Parameters:
    ///   - status: etcdctl's for its failure.
    ///   - wrap: what it makes of the reason.
    func call<Answer: ProtobufMessage>(
        _ method: MethodID, _ request: some ProtobufMessage, _ type: Answer.Type, on other: EtcdClient? = nil, timeout: TimeSpan? = nil, status: Failure.Status = .error,
        wrap: (String) -> String = { $0 }
    ) async throws -> Answer {
        do {
            return try await (other ?? client).call(method, request, type, CallOptions(timeout: timeout ?? self.timeout))
        } catch {
            let reason = Reason(error)
            throw Failure(reason.isWrongPassword ? .badConnection : status, reason.isWrongPassword ? reason.text : wrap(reason.text), hint: reason.hint)
        }
    }

    /// A client that asks this endpoint and no other, and tries again for as long as there is time, as etcdctl does: a member may be starting.
    func client(for endpoint: String) throws(Failure) -> EtcdClient {
        var configuration = configuration
        do throws(EtcdError) {
            configuration.endpoints = [try Endpoint(endpoint)]
            return try EtcdClient(configuration: configuration)
        } catch { throw Failure(.badArguments, "\(error)") }
    }
}

/// Why a call failed, in etcdctl's words.
struct Reason: Sendable {
    var text: String
    var hint: String?
    /// etcdctl logs in before anything else, and has a status of its own for its failure.
    var isWrongPassword = false

    init(_ error: any Error) {
        switch error {
        case EtcdError.service(let error):
            // Errors that etcd's client knows are shown by their text alone.
            text = error.message.hasPrefix("etcdserver: ") && error.code != .unknown ? error.message : "rpc error: code = \(error.code.metricName) desc = \(error.message)"
            isWrongPassword = error.message == ServiceError.authFailed.message
            hint = Reason.hints[error.message]
        case EtcdError.deadlineExceeded(let last) where last == ServiceError.noLeader.message:
            text = "context deadline exceeded"
            hint = Reason.hints[ServiceError.noLeader.message]
        case EtcdError.deadlineExceeded(let last):
            text = "context deadline exceeded"
            hint =
                last.map { "\($0). Is it the right place (--endpoints, ETCDCTL_ENDPOINTS), and does it need https:// and --cacert?" }
                ?? "no answer in time: --command-timeout gives it more"
        case EtcdError.transport(let endpoint, let reason, _): text = "rpc error: code = Unavailable desc = \(endpoint): \(reason)"
        case is CancellationError: text = "context canceled"
        default: text = "\(error)"
        }
    }

    private static let hints = [
        ServiceError.userEmpty.message: "authentication is on: give --user NAME and type the password, or set ETCDCTL_USER and ETCDCTL_PASSWORD",
        ServiceError.permissionDenied.message: "`user get NAME --detail` shows what a user may do",
        ServiceError.noSpace.message: "free space: compaction, then defrag, then alarm disarm",
        ServiceError.compacted.message: "this history is gone; without --rev the newest state is read",
        ServiceError.futureRev.message: "without --rev the newest state is read",
        ServiceError.requestTooLarge.message: "the server's --max-request-bytes is the limit",
        ServiceError.rootUserNotExist.message: "first: user add root",
        ServiceError.leaseNotFound.message: "`lease list` shows those that there are",
        ServiceError.memberNotFound.message: "`member list` shows those that there are",
        ServiceError.noLeader.message: "no quorum: `endpoint status --cluster` shows who is missing",
    ]
}

extension Invocation {
    /// Reads the environment, and makes the client; it connects when it is first used.
    func connect() async throws -> Session {
        let all = try settings()
        let isNamed = all.isSet("context")
        // Variables of etcdctl are for the cluster that they were set for, not for one that is named.
        let settings = isNamed ? flags : all
        // A completion only reads.
        if mayAsk, path.changesCluster(flags) { try requireWritable(all) }
        var configuration = isNamed ? try namedCluster(all.text("context")) : ClientConfiguration(endpoints: [])
        var endpoints = configuration.endpoints.map(\.text)
        if !isNamed || settings.isSet("endpoints") || settings.isSet("discovery-srv") {
            endpoints = try addresses(settings)
        }
        let isTunnel = endpoints.contains(where: ConnectionOptions.isTunnel)
        if isTunnel {
            let keyGuard: KeyPrefixGuard? = configuration.keyGuard
            configuration = try tunnelled(endpoints, settings)
            configuration.keyGuard = keyGuard
            endpoints = configuration.endpoints.map(\.text)
        } else if configuration.endpoints.map(\.text) != endpoints {
            configuration.endpoints = try endpoints.map { text throws(Failure) in
                do throws(EtcdError) { return try Endpoint(text) } catch { throw Failure(.badArguments, "\(error)") }
            }
        }
        if !isTunnel, let tls = try tls(settings, configuration.endpoints) {
            configuration.tls = configuration.tls ?? tls
        }
        if !isNamed || settings.isSet("dial-timeout") { configuration.dialTimeout = settings.duration("dial-timeout") }
        if !isNamed || settings.isSet("command-timeout") { configuration.requestTimeout = settings.duration("command-timeout") }
        // Servers end connections that probe more often.
        configuration.keepAliveInterval = max(settings.duration("keepalive-time"), .seconds(10))
        configuration.keepAliveTimeout = settings.duration("keepalive-timeout")
        configuration.maximumBackoff = .milliseconds(500)
        let token = settings.text("auth-jwt-token")
        if !token.isEmpty {
            // As in etcdctl, a token takes precedence over a user.
            (configuration.user, configuration.password, configuration.token) = (nil, nil, token)
        } else if let (user, password) = try login(user: settings.text("user"), password: settings.text("password"), prompt: "Password: ") {
            configuration.user = user
            configuration.password = password
        }
        let printer = try printer(all)
        do throws(EtcdError) {
            let client = try EtcdClient(configuration: configuration)
            return Session(client: client, printer: printer, settings: all, endpoints: endpoints, configuration: configuration, timeout: configuration.requestTimeout)
        } catch { throw Failure(.badArguments, "\(error)") }
    }

    private func addresses(_ settings: FlagSet) throws(Failure) -> [String] {
        let domain = settings.text("discovery-srv")
        guard !domain.isEmpty else {
            let given = settings.list("endpoints").flatMap { ListText.words($0) }
            guard !given.isEmpty else { throw Failure(.badConnection, "etcdclient: no available endpoints", hint: "give --endpoints host:2379") }
            return given
        }
        do throws(CommandFailure) {
            let found = try ClientDiscovery.endpoints(domain: domain, serviceName: settings.text("discovery-srv-name"))
            return settings.bool("insecure-discovery")
                ? found
                : found.filter { endpoint in
                    if endpoint.hasPrefix("http://") { output.complain("ignoring discovered insecure endpoint \(GoText.quoted(endpoint))") }
                    return !endpoint.hasPrefix("http://")
                }
        } catch { throw Failure(.error, error.description) }
    }

    /// Through `ssh://NODE` or `kube://CONTEXT`. Certificates that the flags do not name are read there.
    private func tunnelled(_ endpoints: [String], _ settings: FlagSet) throws(Failure) -> ClientConfiguration {
        func file(_ name: String) -> String? { settings.text(name).isEmpty ? nil : settings.text(name) }
        var options = ConnectionOptions(endpoints: endpoints)
        (options.certificateAuthority, options.certificate, options.key) = (file("cacert"), file("cert"), file("key"))
        options.skipsVerification = settings.bool("insecure-skip-tls-verify")
        options.usesTLS = options.certificateAuthority != nil || options.certificate != nil || options.skipsVerification
        do {
            if mayAsk { try options.openTunnel() }
            return try options.configuration()
        } catch { throw Failure(.badConnection, "\(error)") }
    }

    /// nil: nothing was said about TLS.
    private func tls(_ settings: FlagSet, _ endpoints: [Endpoint]) throws(Failure) -> ClientConfiguration.TLS? {
        func file(_ name: String) throws(Failure) -> String? {
            let path = settings.text(name)
            if path.isEmpty, settings.isSet(name) { throw Failure(.badArguments, "empty string is passed to --\(name) option") }
            return path.isEmpty ? nil : path
        }
        let certificate = try file("cert"), key = try file("key"), authority = try file("cacert")
        return try Invocation.tls(
            certificate: certificate, key: key, authority: authority, serverName: settings.bool("insecure-discovery") ? "" : settings.text("discovery-srv"),
            isWanted: !settings.bool("insecure-transport"), skipsVerification: settings.bool("insecure-skip-tls-verify"), endpoints)
    }

    static func tls(
        certificate: String?, key: String?, authority: String?, serverName: String, isWanted: Bool, skipsVerification: Bool, _ endpoints: [Endpoint]
    ) throws(Failure) -> ClientConfiguration.TLS? {
        if (certificate == nil) != (key == nil) {
            throw Failure(.badArguments, "KeyFile and CertFile must both be present[key: \(key ?? ""), cert: \(certificate ?? "")]", hint: "--cert and --key belong together")
        }
        for path in [certificate, key, authority].compactMap(\.self) where access(path, R_OK) != 0 {
            throw Failure(.badArguments, "open \(path): \(String(cString: strerror(errno)).lowercased())")
        }
        // Where nothing else asks for TLS, endpoints without a scheme stay as they are.
        guard isWanted || certificate != nil || authority != nil || !serverName.isEmpty || skipsVerification && endpoints.allSatisfy({ $0.isTLS != nil }) else { return nil }
        return .init(caFile: authority, certificateFile: certificate, keyFile: key, serverName: serverName.isEmpty ? nil : serverName, skipsVerification: skipsVerification)
    }

    /// nil: as nobody.
    func login(user: String, password: String, prompt: String) throws(Failure) -> (user: String, password: String)? {
        if user.isEmpty { return nil }
        if !password.isEmpty { return (user, password) }
        if let colon = user.firstIndex(of: ":") { return (String(user[..<colon]), String(user[user.index(after: colon)...])) }
        return (user, try ask(prompt))
    }

    func ask(_ prompt: String) throws(Failure) -> String {
        guard mayAsk else { throw Failure(.error, "a password is needed") }
        output.flush()
        do { return try PasswordPrompt.ask(prompt) } catch { throw Failure(.error, "\(error)") }
    }
}
