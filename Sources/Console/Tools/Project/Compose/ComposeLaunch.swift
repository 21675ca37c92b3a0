import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem

/// How a service starts an etcd server or proxy. Where the command does not show that, names and settings decide.
struct ComposeLaunch {
    private static let serverFlags: [String] = ["listen-client-urls", "advertise-client-urls", "initial-cluster"]
    /// The words that may be beside "etcd" in the name of a server's image or service.
    private static let neutralWords: Set<Substring> = [
        "alpine", "amd", "arm", "bitnami", "cluster", "coreos", "development", "docker", "gcr", "io", "member",
        "mirrored", "mtls", "node", "quay", "server", "single", "standalone", "tls", "v",
    ]
    private static let upstreamImages: [String] = ["coreos", "etcd-development", "k8s", "google_containers"]

    let service: ComposeService
    let command: EtcdCommand
    /// The variables that the file gives it. A fault in them counts only for a server.
    let declared: Result<[String: ComposeService.Text], CommandFailure>
    /// The file and line of the command, as the beginning of a message.
    let place: String
    /// The other programs that its scripts call.
    let otherPrograms: [String]
    private var image: String

    /// nil: the service does not start etcd.
    /// - Parameter isNamed: the user has chosen this service, so an unknown image counts as etcd.
    init?(_ service: ComposeService, isNamed: Bool) throws(CommandFailure) {
        self.service = service
        image = (try? service.string("image")) ?? ""
        let words: [String]
        do { (words, place) = try service.commandLine() } catch {
            if isNamed || Self.isServerName(service.name) { throw error }
            return nil
        }
        let mayBeEtcd: Bool = isNamed || (service.name + image).lowercased().contains("etcd")
        guard mayBeEtcd || words.contains(where: { $0.contains("etcd") }) else { return nil }
        declared = Result { () throws(CommandFailure) in try service.environment() }
        var variables: [String: String] = ((try? declared.get()) ?? [:]).mapValues(\.value)
        if let name = try? service.string("hostname") { variables["HOSTNAME"] = variables["HOSTNAME"] ?? name }
        var finder = EtcdFinder(image: image, budget: service.project.budget) { (path) throws(CommandFailure) in
            guard let file = try service.hostFile(at: path) else { return nil }
            return try service.project.text(of: file)
        }
        let found: EtcdCommand? = try finder.find(in: words[...], environment: variables)
        do { try service.project.budget.check(line: nil) } catch {
            // The fault of an env_file names its line.
            _ = try declared.get()
            throw CommandFailure(description: service.place + error.description, status: EX_USAGE)
        }
        guard let found else { return nil }
        // In a text, Compose keeps a line end or a blank after a backslash. The author meant a continued line.
        let arguments: [String] = found.arguments.filter { $0.isEmpty || !$0.trimmed.isEmpty }
            .map { $0.trimmed.hasPrefix("-") ? $0.trimmed : $0 }
        command = EtcdCommand(found.kind, arguments: arguments, environment: found.environment)
        otherPrograms = finder.otherPrograms
        if !isEtcd, isNamed { image = "etcd" }
        guard isEtcd else { return nil }
    }

    /// Whether the name is one such as `etcd`, `etcd-2` or `app_etcd`, and not `etcdkeeper` or `etcd-init`.
    static func isServerName(_ name: String) -> Bool { words(of: name).last == "etcd" }

    private static func words(of name: String) -> [Substring] {
        name.lowercased().split { !$0.isLetter }.filter { $0.count > 1 && !neutralWords.contains($0) }
    }

    var readsBitnamiVariables: Bool {
        command.kind != .member && (image.contains("bitnami") || !Self.upstreamImages.contains(where: image.contains))
    }

    private var isEtcd: Bool {
        switch command.kind {
        case .member, .proxy, .bitnami: true
        case .image: hasMarksOfServer
        case .script: Self.isServerName(service.name) && hasMarksOfServer
        }
    }

    private var hasMarksOfServer: Bool {
        // `etcd` of `quay.io/coreos/etcd:v3.5.9`.
        let imageName = String(String(image.prefix { $0 != "@" }).fileName.prefix { $0 != ":" })
        if Self.words(of: imageName) == ["etcd"] { return true }
        let hasName: Bool = Self.isServerName(service.name)
        guard hasName || Self.isServerName(imageName) else { return false }
        let hasSetting: Bool = Self.serverFlags.contains { name in
            command.environment[ServeFlag.variable(name)] != nil
                || command.arguments.contains { $0.contains("-" + name) }
        }
        return hasSetting || hasName && (image.isEmpty || (try? service.publishedPorts(of: 2_379))?.isEmpty == false)
    }
}
