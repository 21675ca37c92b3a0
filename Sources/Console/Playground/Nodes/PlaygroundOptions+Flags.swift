import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckProject
import QuarterdeckServe
import QuarterdeckSystem
import QuarterdeckTLS
import Server

// The flags of a playground's nodes. All three engines get their settings from `nodeFlags`.
extension PlaygroundOptions {
    /// The user's flags, and those that follow from the other options. A node's name and addresses are not among them.
    var nodeFlags: SharedFlags {
        var own = ["heartbeat-interval": "\(heartbeatMilliseconds)", "election-timeout": "\(electionMilliseconds)"]
        own["snapshot-count"] = snapshotCount?.description
        own["quota-backend-bytes"] = quotaBytes?.description
        if usesAuth { own["bcrypt-cost"] = "\(Self.bcryptCost)" }
        if engine != .etcd, let catchUpEntries {
            own["experimental-snapshot-catchup-entries"] = "\(catchUpEntries)"
            // The log's files must not keep more for an absent follower.
            own["max-log-retention-bytes"] = "0"
        }
        if engine != .etcd, failsLikeEtcd {
            own["fail-like-etcd"] = "true"
            if ReleaseFlags.common(etcdFlags.values)["feature-gates LeaseCheckpoint"] == nil {
                own["experimental-enable-lease-checkpoint"] = "false"
            }
        }
        own.merge(etcdFlags.forNodes) { _, given in given }
        if let maxRequestBytes { own["max-request-bytes"] = "\(maxRequestBytes)" }
        return SharedFlags(own)
    }

    /// Splits the value of `--etcd-flags` at blanks and line ends, except inside quotes.
    package static func words(ofFlags text: String) throws(CommandFailure) -> [String] {
        let line = String(text.map { $0.isNewline ? "\n" : $0 }).replacing("\\\n", with: " ")
        guard let words = CtlLine.words(of: String(line.map { $0.isWhitespace ? " " : $0 })) else {
            throw CommandFailure(description: "a quote is not closed", status: EX_USAGE)
        }
        return words
    }

    /// Takes the user's settings, once the engine is known. They may turn on TLS and the login.
    /// - Returns: the parts of one line that names all differences from those settings.
    package mutating func take(_ given: GivenSettings) throws(CommandFailure) -> [String] {
        guard !given.isEmpty else { return [] }
        var release: Release?
        if engine == .etcd {
            // The launcher reports a missing etcd.
            guard let etcd = try? EtcdBinary.find(ProcessInfo.processInfo.environment) else { return [] }
            release = Release(etcd.version)
        }
        let settings = try PlaygroundSettings(given, release: release, usesTLS: usesTLS, usesAuth: usesAuth)
        if let cause = settings.tlsDemand, !usesTLS { try refuseOnKeptData(cause, "TLS", flag: "--tls") }
        if let cause = settings.login?.variable, !usesAuth { try refuseOnKeptData(cause, "a login", flag: "--auth") }
        if let cause = settings.certificateDemand, admitsWithoutCertificate {
            try refuseOnKeptData(cause, "client certificates", flag: "--tls")
        }
        if settings.tlsDemand != nil, !usesTLS {
            usesTLS = true
            admitsWithoutCertificate = settings.certificateDemand == nil
        }
        usesAuth = usesAuth || settings.login != nil
        rootPassword = settings.login?.password
        etcdFlags = settings.flags
        certificates = settings.certificates
        // Scenarios and the waits for a leader depend on these.
        let numbers = etcdFlags.values.compactMapValues { Int($0) }.filter { $0.value > 0 }
        heartbeatMilliseconds = numbers["heartbeat-interval"] ?? heartbeatMilliseconds
        electionMilliseconds = numbers["election-timeout"] ?? electionMilliseconds
        snapshotCount = numbers["snapshot-count"] ?? snapshotCount
        quotaBytes = numbers["quota-backend-bytes"].map { Int64($0) } ?? quotaBytes
        _ = try proxySettings()
        guard let release else { return try settings.notes + nodeFlags.resolve().warnings.map { $0.trimmed(of: ".") } }
        _ = try nodeFlags.translated(for: release)
        return settings.notes
    }

    /// A directory never loses a guard, so a variable that happens to be set must not add one.
    private func refuseOnKeptData(_ cause: String, _ guardName: String, flag: String) throws(CommandFailure) {
        guard directory?.kept != nil else { return }
        throw CommandFailure(
            description: "\(cause) asks for \(guardName), and the playground in "
                + "\(Paths.abbreviated(dataDirectory ?? "")) does not have that. Add \(flag) to turn it on",
            status: EX_USAGE)
    }

    /// The web pages that may send requests.
    func webAccess() throws(CommandFailure) -> HTTPAccess {
        try SharedFlags(etcdFlags.values.filter { ["cors", "host-whitelist"].contains($0.key) }).resolve().node.http
    }

    /// The TLS versions and cipher suites of the client ports, without certificates.
    func proxySettings() throws(CommandFailure) -> TLSSettings {
        let flags = SharedFlags(etcdFlags.values.filter { SharedFlags.proxyNames.contains($0.key) })
        let check: TLSSettings.Check = admitsWithoutCertificate ? .nothing : .authority
        guard !flags.values.isEmpty else { return TLSSettings(check: check) }
        let tls: NodeTLS = try flags.resolve().node.tls
        do { return try tls.settings(check) } catch {
            throw CommandFailure(description: error.description, status: EX_USAGE)
        }
    }
}
