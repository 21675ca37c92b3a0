import ArgumentParser
import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// How to reach a cluster, with etcdctl's names; the same for every command that connects.
package struct ConnectionFlags: ParsableArguments {
    @Option(help: "gRPC endpoints, separated by commas.")
    package var endpoints: String?
    @Option(help: ArgumentHelp("User name; asks for the password if none is given.", valueName: "name[:password]"))
    package var user: String?
    @Option(
        help:
            ArgumentHelp(
                "Password; --user then holds the name only. "
                    + "Prefer ETCDCTL_PASSWORD: every user of this machine can read options.")
    )
    package var password: String?
    @Option(help: ArgumentHelp("Verify servers with this CA bundle.", valueName: "file"), completion: .file())
    var cacert: String?
    @Option(help: ArgumentHelp("TLS client certificate.", valueName: "file"), completion: .file())
    var cert: String?
    @Option(help: ArgumentHelp("Private key for --cert.", valueName: "file"), completion: .file())
    package var key: String?
    @Flag(name: .customLong("insecure-skip-tls-verify"), help: "Accept any server certificate. Only for tests.")
    package var skipsVerification = false
    @Flag(
        name: .customLong("insecure-transport"), inversion: .prefixedNo,
        help: ArgumentHelp("Connect without TLS unless the endpoint has https://.", visibility: .hidden))
    var insecureTransport = true
    @Option(
        name: .customLong("dial-timeout"),
        help: ArgumentHelp("Timeout for a connection, such as 2s or 500ms. (default: 2s)", valueName: "time"))
    var dialTimeout: GoDuration?
    @Option(
        name: .customLong("command-timeout"),
        help: ArgumentHelp("Timeout of a request. (default: 5s)", valueName: "time"))
    package var commandTimeout: GoDuration?

    package init() {}

    /// Options over environment over defaults. Unlike etcdctl, it accepts a flag that is also in the environment.
    /// - Parameter endpoint: those given as arguments.
    package func options(_ endpoint: [String] = [], environment: [String: String]) throws -> ConnectionOptions {
        func value(_ option: String?, _ variable: String) -> String? {
            option ?? environment["ETCDCTL_" + variable].flatMap { $0.isEmpty ? nil : $0 }
        }
        func time(_ option: GoDuration?, _ variable: String, _ standard: Int64) throws -> Int64 {
            if let option { return option.nanoseconds }
            guard let text = value(nil, variable) else { return standard }
            guard let read = GoDuration(argument: text) else {
                throw ValidationError("ETCDCTL_\(variable)=\(text): not a time such as 2s or 500ms")
            }
            return read.nanoseconds
        }
        func flag(_ option: Bool, _ variable: String) throws -> Bool {
            guard !option, let text = value(nil, variable) else { return option }
            guard let isTrue = Written.truth(text) else {
                throw ValidationError("ETCDCTL_\(variable)=\(text): neither true nor false")
            }
            return isTrue
        }
        if !endpoint.isEmpty, endpoints != nil {
            throw ValidationError("give endpoints either as arguments or with --endpoints")
        }
        var list = endpoint
        if list.isEmpty { list = [value(endpoints, "ENDPOINTS") ?? "127.0.0.1:2379"] }
        list = list.flatMap { ListText.words($0) }
        guard !list.isEmpty else { throw ValidationError("no endpoint given") }
        do { list = try list.map(ConnectionOptions.checked) } catch { throw ValidationError("\(error)") }
        var options = ConnectionOptions(endpoints: list)
        options.certificateAuthority = value(cacert, "CACERT")
        options.certificate = value(cert, "CERT")
        options.key = value(key, "KEY")
        options.skipsVerification = try flag(skipsVerification, "INSECURE_SKIP_TLS_VERIFY")
        options.usesTLS =
            options.certificateAuthority != nil || options.certificate != nil || options.skipsVerification
            || !insecureTransport
        options.dialTimeoutNanoseconds = try time(dialTimeout, "DIAL_TIMEOUT", options.dialTimeoutNanoseconds)
        options.commandTimeoutNanoseconds = try time(
            commandTimeout, "COMMAND_TIMEOUT", options.commandTimeoutNanoseconds)
        if (options.certificate == nil) != (options.key == nil) {
            throw ValidationError("--cert and --key must be given together")
        }
        for (flag, path) in [
            ("--cacert", options.certificateAuthority), ("--cert", options.certificate), ("--key", options.key),
        ] {
            if let path, access(path, R_OK) != 0 {
                throw CommandFailure(description: "\(flag) \(path): \(String(cString: strerror(errno)).lowercased())")
            }
        }
        if let user = value(user, "USER") {
            if let given = value(password, "PASSWORD") {
                options.user = user
                options.password = given
            } else if let colon = user.firstIndex(of: ":") {
                options.user = String(user[..<colon])
                options.password = String(user[user.index(after: colon)...])
            } else {
                options.user = user
                options.password = try PasswordPrompt.ask("Password for \(user): ")
            }
            guard options.user?.isEmpty == false else { throw ValidationError("--user: the name is empty") }
        } else if password != nil {
            throw ValidationError("--password needs --user")
        }
        return options
    }

    package static func clusterName(_ endpoints: [String]) -> String {
        if let name = ConnectionOptions.tunnelTitle(of: endpoints) { return name }
        var name: Substring = (endpoints.first ?? "cluster").withoutScheme
        while name.hasSuffix("/") { name.removeLast() }
        return String(name)
    }
}

extension ConnectionFlags {
    package init(_ endpoints: String, user: String?, cacert: String?, cert: String?, key: String?) throws {
        self = try ConnectionFlags.parse(["--endpoints=\(endpoints)"])
        (self.user, self.cacert, self.cert, self.key) = (user, cacert, cert, key)
    }
}
