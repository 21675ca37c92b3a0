import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTunnels

/// The settings for a connection to a cluster, as the person entered them.
package struct ConnectionOptions: Hashable, Sendable {
    /// In the notation of `Endpoint`, or of `TunnelAddress`.
    package var endpoints: [String]
    package var user: String?
    package var password: String?
    /// PEM files.
    package var certificateAuthority: String?
    package var certificate: String?
    package var key: String?
    package var skipsVerification = false
    /// Use TLS for endpoints without a scheme, too (because a certificate was given).
    package var usesTLS = false
    package var dialTimeoutNanoseconds: Int64 = 2_000_000_000
    package var commandTimeoutNanoseconds: Int64 = 5_000_000_000
    /// The endpoints of `/metrics`, if they are not the client addresses.
    package var metricsEndpoints: [Endpoint] = []
    /// In the notation of `--alert-levels`. nil: those of `QUARTERDECK_ALERT_LEVELS`, or the defaults.
    package var alertLevels: String?
    /// The console, `ctl`, `dump`, `load` and `copy` use only the keys that begin with it.
    package var prefix: Key?
    /// The command that attaches to the member on this machine, in case the default endpoint fails.
    var localCommand: String?

    package var keyGuard: KeyPrefixGuard? {
        prefix.map { KeyPrefixGuard($0, refusal: "only keys with the prefix \(Format.text($0)) may be used here") }
    }

    /// Reads the text of `--prefix`, in the notation of keys.
    package static func prefix(_ text: String) throws(CommandFailure) -> Key {
        // A guard that is empty by accident, as from an unset variable, would allow everything.
        guard !text.isEmpty else { throw CommandFailure(description: "it is empty") }
        guard text.last != "*" else {
            throw CommandFailure(description: #"leave out the star at its end, or write \x2a if the keys have one"#)
        }
        do { return Key(try KeyNotation.read(text, isPart: true)) } catch {
            throw CommandFailure(description: "\(error)")
        }
    }

    package init(endpoints: [String]) { self.endpoints = endpoints }

    func thresholds() throws -> Thresholds {
        let variable = "QUARTERDECK_ALERT_LEVELS"
        do {
            return try Thresholds(alertLevels ?? ProcessInfo.processInfo.environment[variable] ?? "")
        } catch {
            throw CommandFailure(description: "\(alertLevels == nil ? variable : "--alert-levels"): \(error)")
        }
    }
}

extension ConnectionOptions {
    /// The settings for the client library. Opens a tunnel if the endpoints ask for one, unless it is open: that takes some seconds at worst, and never asks the
    /// person anything.
    package func configuration() throws -> ClientConfiguration {
        let configuration = try uncheckedConfiguration()
        if let tunnel = try TunnelAddress.only(in: endpoints) {
            try Tunnels.requireOneCluster(tunnel, givenToTunnel, configuration)
        }
        return configuration
    }

    private func uncheckedConfiguration() throws -> ClientConfiguration {
        guard let tunnel = try TunnelAddress.only(in: endpoints) else { return configuration(for: try endpoints.flatMap { try ClientConfiguration($0).endpoints }) }
        let cluster = try Tunnels.cluster(tunnel, givenToTunnel) { configuration(through: $0) }
        return configuration(through: cluster)
    }

    /// The same for the console and its tools, which must see a restarted member that has no quorum, or two clusters.
    package func configurationForMembers() throws -> ClientConfiguration {
        var configuration = try uncheckedConfiguration()
        configuration.acceptsOldState = true
        configuration.userAgent = LedgerReader.userAgent
        return configuration
    }

    /// Opens the tunnel that the endpoints ask for, if any. ssh may ask the person for a passphrase, so a command calls this before it draws anything, and before it
    /// takes signals: ^C ends it. Without a terminal, ssh fails instead.
    package func openTunnel() throws(CommandFailure) {
        guard let tunnel = try TunnelAddress.only(in: endpoints) else { return }
        let cluster = try Tunnels.open(tunnel, givenToTunnel, asks: ConnectionOptions.mayAsk)
        for reason in cluster.failures { StandardStream.error.say("quarterdeck: \(reason). Using the other nodes") }
    }

    /// Whether there is a terminal in which ssh can ask the person something.
    package static var mayAsk: Bool { isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1 }

    /// The same for tasks, whose threads must not be blocked for seconds. Asks the person nothing.
    package func openTunnelInBackground() async throws {
        guard endpoints.contains(where: TunnelAddress.isMeant) else { return }
        try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
            startThread { continuation.resume(with: Result { _ = try uncheckedConfiguration() }) }
        }
    }

    /// Whether the text is meant as the address of a tunnel, in place of endpoints.
    package static func isTunnel(_ text: String) -> Bool { TunnelAddress.isMeant(by: text) }

    /// The name of the node or the context. nil: the endpoints do not need a tunnel.
    package static func tunnelTitle(of endpoints: [String]) -> String? { (try? TunnelAddress.only(in: endpoints))?.title }

    /// One endpoint without blanks around it, or the address of a tunnel.
    package static func checked(endpoint text: String) throws -> String {
        guard TunnelAddress.isMeant(by: text) else { return try Endpoint(text).text }
        _ = try TunnelAddress(text)
        return text.trimmedOfBlanks
    }

    var givenToTunnel: Tunnels.Given {
        Tunnels.Given(authority: certificateAuthority != nil || skipsVerification, certificate: certificate != nil)
    }

    /// The person's own certificates replace those of the node.
    private func configuration(through cluster: TunnelledCluster) -> ClientConfiguration {
        var configuration = configuration(for: cluster.endpoints)
        configuration.route = cluster.route
        if user == nil, let password = cluster.rootPassword {
            configuration.user = "root"
            configuration.password = password
        }
        let own = configuration.tls
        func merged(_ fetched: ClientConfiguration.TLS) -> ClientConfiguration.TLS {
            guard var tls = own else { return fetched }
            if tls.caFile == nil { tls.caPEM = fetched.caPEM }
            if tls.certificateFile == nil { (tls.certificatePEM, tls.keyPEM) = (fetched.certificatePEM, fetched.keyPEM) }
            tls.serverName = fetched.serverName
            return tls
        }
        configuration.tls = cluster.tls.map(merged) ?? own
        configuration.hostTLS = cluster.hostTLS.mapValues(merged)
        return configuration
    }

    private func configuration(for endpoints: [Endpoint]) -> ClientConfiguration {
        var configuration = ClientConfiguration(endpoints: endpoints)
        configuration.user = user
        configuration.password = password
        if usesTLS {
            configuration.tls = .init(
                caFile: certificateAuthority, certificateFile: certificate, keyFile: key,
                skipsVerification: skipsVerification)
        }
        configuration.dialTimeout = TimeSpan(nanoseconds: dialTimeoutNanoseconds)
        configuration.requestTimeout = TimeSpan(nanoseconds: commandTimeoutNanoseconds)
        // The cluster is usually close, so detect a dead member quickly and reconnect quickly.
        configuration.keepAliveInterval = .seconds(5)
        configuration.keepAliveTimeout = configuration.timeout(usually: .seconds(2))
        configuration.overdueTimeout = configuration.keepAliveTimeout
        configuration.maximumBackoff = .milliseconds(500)
        configuration.maximumLoginBackoff = .seconds(60)
        return configuration
    }

    /// Endpoints without a scheme use http, because kubeadm's etcd serves metrics on a separate port without TLS.
    /// - Throws: a text that begins with the blank or colon that follows the flag's name.
    package static func metricsEndpoints(_ text: String?) throws(CommandFailure) -> [Endpoint] {
        guard let text else { return [] }
        let list = ListText.words(text)
        guard !list.isEmpty else { throw CommandFailure(description: ": no endpoint given") }
        var endpoints: [Endpoint] = []
        for text in list {
            var url = text.contains("://") ? text : "http://" + text
            for ending in ["/metrics", "/"] where url.hasSuffix(ending) { url.removeLast(ending.count) }
            if url.split(separator: "/").count > 2 {
                throw CommandFailure(description: " \(text): only /metrics is asked for, no other path")
            }
            do { endpoints.append(try Endpoint(url)) } catch { throw CommandFailure(description: ": \(error)") }
        }
        return endpoints
    }
}
