import Client
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSystem
import Server

/// What keeps other users from the source of `--from`. A playground must keep them from its copy.
enum SourceProtection {
    /// A cluster needs a login, a certificate or a tunnel, or is a playground that admits only its owner.
    case credentials
    /// A snapshot has authentication on, so the playground's nodes demand its logins too.
    case ownUsers
    /// Other users may not read the file. Our dumps and snapshots are such files, whatever their cluster demanded.
    case fileMode

    /// nil: any user of this machine can reach the cluster.
    init?(_ options: ConnectionOptions) {
        let isPlain: Bool = options.endpoints.allSatisfy { text in
            guard !ConnectionOptions.isTunnel(text), case .tcp(_, let port)? = try? Endpoint(text).address else {
                return false
            }
            return !PrivatePorts.contains(port)
        }
        guard options.user != nil || options.certificate != nil || !isPlain else { return nil }
        self = .credentials
    }

    /// nil: other users may read the file.
    /// - Parameter path: `-` for standard input. A pipe is its owner's alone.
    init?(file path: String, isSnapshot: Bool) {
        // The restore reports a snapshot that cannot be read.
        if isSnapshot, (try? AccountsVersion(ofSnapshot: path))?.isEnabled == true {
            self = .ownUsers
            return
        }
        var file = stat()
        let isFound: Bool = (path == "-" ? fstat(STDIN_FILENO, &file) : stat(path, &file)) == 0
        if isFound, file.st_mode & S_IROTH != 0 { return nil }
        self = .fileMode
    }

    /// - Returns: a note for the user if the playground now admits fewer clients than its flags say.
    /// - Throws: `CommandFailure` if other machines could read the keys without any check.
    func apply(to options: inout PlaygroundOptions, source: String) throws -> [String] {
        if options.network.listen == .all, !options.checksClients {
            // A mode does not prove that the keys are secret, and the user has asked for clients of other machines.
            if self == .fileMode {
                return ["other users may not read \(source), but with --listen 0.0.0.0 anyone can read its keys here"]
            }
            guard self == .ownUsers else {
                throw CommandFailure(
                    description: "\(source) is protected, and with --listen 0.0.0.0 anyone could read its keys. "
                        + "Add --auth or --tls",
                    status: EX_USAGE)
            }
        }
        options.isPrivate = true
        guard options.admitsOnlyOwner else { return [] }
        let cause: String = self == .fileMode ? "other users may not read \(source)" : "\(source) is protected"
        return ["\(cause), so the playground admits only your own processes. With --auth, it admits all who log in"]
    }
}
