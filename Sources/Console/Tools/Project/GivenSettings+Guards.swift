import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem

// The settings that ask for TLS or a login. A playground turns on its own in their place.
extension GivenSettings {
    private static let clientTLS: [String] = [
        "client-cert-auth", "auto-tls", "client-cert-allowed-hostname", ServeFlags.clientSection + "allowed-cn",
        "cert-file", "trusted-ca-file", "client-crl-file",
    ]

    /// The setting that asks for TLS on the client port. As in etcd, the URLs decide if there are any.
    var tlsDemand: Setting? {
        for names in [["listen-client-urls", "listen-client-http-urls"], ["advertise-client-urls"]] {
            let urls: [Setting] = names.compactMap { settings[$0] }
            func first(with schemes: [String]) -> Setting? {
                urls.first { setting in schemes.contains { setting.value.lowercased().contains($0) } }
            }
            if let secure = first(with: ["https://", "unixs://"]) { return secure }
            if first(with: ["http://", "unix://"]) != nil { return nil }
        }
        // Clients use variables such as ETCD_CERT_FILE too.
        return Self.clientTLS.compactMap { settings[$0] }.first {
            !$0.isDefault && !($0.source == .environment && $0.flag.name.hasSuffix("-file"))
        }
    }

    /// The setting that makes etcd demand a certificate from clients. An authority alone is enough.
    var certificateDemand: Setting? {
        Self.clientTLS.filter { $0 != "auto-tls" && $0 != "cert-file" }.compactMap { settings[$0] }.first {
            !$0.isDefault
        }
    }

    /// Root's password, as Bitnami's image takes it. nil: none is given.
    func rootPassword() throws(CommandFailure) -> Setting? {
        let given: [Setting] = ServeFlags.passwordVariables.compactMap { settings[$0] }
        guard var setting = given.first else { return nil }
        guard given.count == 1 else { throw setting.refusal(" and \(given[1].label) are both set: remove one") }
        try setting.requireComplete()
        if setting.label.hasSuffix("_FILE") {
            if let absence = setting.absence { throw setting.refusal(": \(absence)") }
            let text: String?
            do { text = try TextFile.read(setting.value) } catch { throw setting.refusal(": \(error)") }
            guard let text else { throw setting.refusal(": there is no file \(setting.value)") }
            setting.value = text.trimmed(of: "\n")
        }
        guard !setting.value.isEmpty, !setting.value.contains(where: \.isNewline) else {
            throw setting.refusal(": the password must be one line that is not empty")
        }
        return setting
    }
}

extension GivenSettings.Setting {
    func requireComplete() throws(CommandFailure) {
        guard isIncomplete else { return }
        throw refusal(" refers to a variable that is not set: set that one, or put single quotes around the value")
    }
}
