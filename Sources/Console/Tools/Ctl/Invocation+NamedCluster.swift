import Base
import Client
import QuarterdeckConnections
import QuarterdeckServe

// Named clusters: their settings, and the guard of those that are production.
extension Invocation {
    /// - Parameter name: nil: the cluster of `--context`, if there is one.
    func requireWritable(_ settings: FlagSet, cluster name: String? = nil) throws(Failure) {
        guard name != nil || settings.isSet("context"), !settings.bool("production") else { return }
        let (name, file) = try Self.file(of: name ?? settings.text("context"))
        guard let caution = file.caution(named: name) else { return }
        throw Failure(.badArguments, "\(caution): add --production to write there")
    }

    /// The settings in the cluster's file. Each flag replaces its own entry.
    /// - Parameter prefix: of the flags' names.
    func namedCluster(_ word: String, prefix: String = "") throws(Failure) -> ClientConfiguration {
        func flag(_ name: String) -> String? { flags.isSet(prefix + name) ? flags.text(prefix + name) : nil }
        let (name, saved) = try Self.file(of: word)
        var file: ClusterFile = saved
        file.certificateAuthority = flag("cacert") ?? file.certificateAuthority
        file.certificate = flag("cert") ?? file.certificate
        file.key = flag("key") ?? file.key
        if prefix.isEmpty, flags.bool("insecure-skip-tls-verify") { file.skipsVerification = true }
        // The caller logs in as the user of the flag. An empty one means the certificate's.
        if flag("user") != nil { file.user = nil }
        do {
            var password: String? = file.user == nil ? nil : flag("password")
            if password == nil, let user = file.user {
                let command: String? = mayAsk ? file.passwordCommand : nil
                password = try command.map { try PasswordCommand.ask($0) } ?? ask("Password of \(user) on \(name): ")
            }
            let options: ConnectionOptions = try file.connection(password: password)
            if mayAsk { try options.openTunnel() }
            var configuration: ClientConfiguration = try options.configuration()
            configuration.keyGuard = options.keyGuard
            return configuration
        } catch {
            throw error as? Failure ?? Failure(.badArguments, "\(error)")
        }
    }

    private static func file(of word: String) throws(Failure) -> (name: String, file: ClusterFile) {
        let name = String(word.trimmingPrefix("@"))
        let book = ClusterBook()
        do {
            guard let file = try book.cluster(named: name) else { throw book.unknown(name) }
            return (name, file)
        } catch {
            throw Failure(.badArguments, "\(error)")
        }
    }
}

extension FlagSet {
    /// Turns `--cluster NAME`, as our other commands have it, into `--context NAME`.
    ///
    /// In `endpoint` and `defrag`, `--cluster` is etcdctl's switch for all members, and it stays on. These commands
    /// ignore arguments, so a name behind it would otherwise leave them at the default endpoint.
    func withClusterAsContext(_ words: [[UInt8]]) -> [[UInt8]] {
        guard flag(named: "context") != nil else { return words }
        let hasSwitch: Bool = flag(named: "cluster") != nil
        var result: [[UInt8]] = []
        var rest: ArraySlice<[UInt8]> = words[...]
        while let word = rest.popFirst() {
            let text = String(decoding: word, as: UTF8.self)
            if text == "--" { return result + [word] + rest }
            let next: String? = text == "--cluster" ? rest.first.map { String(decoding: $0, as: UTF8.self) } : nil
            let name: String? = text.hasPrefix("--cluster=") ? String(text.trimmingPrefix("--cluster=")) : next
            if let name, !name.hasPrefix("-"), !hasSwitch || ServeFlag.truth(name) == nil {
                if next != nil { rest.removeFirst() }
                result += ((hasSwitch ? ["--cluster"] : []) + ["--context=\(name)"]).map { Array($0.utf8) }
                continue
            }
            result.append(word)
            let takesValue: Bool = text.hasPrefix("--") && flag(named: String(text.dropFirst(2)))?.standsAlone == false
            if takesValue, let value = rest.popFirst() { result.append(value) }
        }
        return result
    }
}
