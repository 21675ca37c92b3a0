import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem

/// How a service starts an etcd server: its flags and variables, behind any shells and wrappers.
struct EtcdLaunch {
    /// Scripts can call each other in a circle.
    private static let depthLimit: Int = 4
    private static let shells: Set<String> = ["sh", "bash", "ash", "dash"]
    private static let wrappers: Set<String> = ["exec", "env", "nohup", "tini", "dumb-init", "--"]
    /// Their first argument is a user.
    private static let userWrappers: Set<String> = ["gosu", "su-exec"]
    private static let otherModes: Set<String> = ["grpc-proxy", "gateway", "--version", "-version", "--help", "-h"]
    private static let serverFlags: [String] = ["listen-client-urls", "advertise-client-urls", "initial-cluster"]
    /// The words that may be beside "etcd" in the name of a server's image or service.
    private static let neutralWords: Set<Substring> = [
        "alpine", "amd", "arm", "bitnami", "cluster", "coreos", "development", "docker", "gcr", "io", "member",
        "mirrored", "mtls", "node", "quay", "server", "single", "standalone", "tls", "v",
    ]
    private static let upstreamImages: [String] = ["coreos", "etcd-development", "k8s", "google_containers"]

    enum Start {
        /// The command line has etcd itself.
        case program
        /// The image's own start, which on Bitnami's image reads further variables.
        case image
        /// A script in the image, which may have flags of its own.
        case script(String)
    }

    private(set) var start = Start.image
    private(set) var flags: [String] = []
    private(set) var variables: [String: String]
    /// The other programs that its scripts call.
    private(set) var otherCommands: [String] = []
    private let service: ComposeService
    private let image: String

    /// nil: the service is not an etcd server.
    init?(_ words: [String], of service: ComposeService, image: String, variables: [String: String])
        throws(CommandFailure)
    {
        self.service = service
        self.image = image
        self.variables = variables
        guard try follow(words[...], depth: 0) else { return nil }
    }

    /// Whether the name is one such as `etcd`, `etcd-2` or `app_etcd`, and not `etcdkeeper` or `etcd-init`.
    static func isServerName(_ name: String) -> Bool { words(of: name).last == "etcd" }

    private static func words(of name: String) -> [Substring] {
        name.lowercased().split { !$0.isLetter }.filter { $0.count > 1 && !neutralWords.contains($0) }
    }

    /// `etcd` of `quay.io/coreos/etcd:v3.5.9`.
    private var imageName: String { String(String(image.prefix { $0 != "@" }).fileName.prefix { $0 != ":" }) }
    private var hasEtcdImage: Bool { Self.words(of: imageName) == ["etcd"] }

    var readsBitnamiVariables: Bool {
        if case .program = start { return false }
        return image.contains("bitnami") || !Self.upstreamImages.contains(where: image.contains)
    }

    /// Whether a service with an image or a script of its own has the marks of a server.
    private func seemsToServe(_ flags: ArraySlice<String>) -> Bool {
        let hasName: Bool = Self.isServerName(service.name)
        guard hasName || Self.isServerName(imageName) else { return false }
        let hasSetting: Bool = Self.serverFlags.contains { name in
            variables[ServeFlag.variable(name)] != nil || flags.contains { $0.contains("-" + name) }
        }
        return hasSetting || hasName && (image.isEmpty || (try? service.publishedPorts(of: 2_379))?.isEmpty == false)
    }

    /// - Returns: whether the command starts a server. If not, it may have changed `variables`.
    private mutating func follow(_ command: ArraySlice<String>, depth: Int) throws(CommandFailure) -> Bool {
        let words: ArraySlice<String> = withoutWrappers(command)
        guard let program = words.first, !program.hasPrefix("-") else {
            return depth == 0 && (hasEtcdImage || seemsToServe(words)) && begin(.image, with: words)
        }
        let arguments: ArraySlice<String> = words.dropFirst()
        if program.fileName == "etcd" { return begin(.program, with: arguments) }
        if program.hasPrefix("/opt/bitnami/scripts/etcd/run.sh") || program == "/run.sh" && image.contains("bitnami") {
            return begin(.image, with: arguments)
        }
        guard depth < Self.depthLimit else { return false }
        if Self.shells.contains(program.fileName) {
            let options: ArraySlice<String> = arguments.prefix { $0.hasPrefix("-") || $0 == "pipefail" }
            let operands: ArraySlice<String> = arguments.dropFirst(options.count)
            guard let operand = operands.first else { return false }
            let isText: Bool = options.contains { !$0.hasPrefix("--") && $0.contains("c") }
            return isText ? try follow(script: operand, depth: depth) : try follow(file: operands, depth: depth)
        }
        if program.hasSuffix(".sh") || program.fileName.contains("entrypoint") {
            return try follow(file: words, depth: depth)
        }
        otherCommands.append(program.fileName)
        return false
    }

    private mutating func begin(_ start: Start, with arguments: ArraySlice<String>) -> Bool {
        // In a text, Compose keeps a line end or a blank after a backslash. The author meant a continued line.
        let words: [String] = arguments.filter { $0.isEmpty || !$0.trimmed.isEmpty }
            .map { $0.trimmed.hasPrefix("-") ? $0.trimmed : $0 }
        guard !Self.otherModes.contains(words.first ?? "") else { return false }
        self.start = start
        flags = words
        return true
    }

    private mutating func withoutWrappers(_ command: ArraySlice<String>) -> ArraySlice<String> {
        var words: ArraySlice<String> = command
        while let first = words.first {
            if let assignment = ShellScript.assignment(first) {
                variables[assignment.name] = assignment.value
            } else if Self.userWrappers.contains(first.fileName) {
                words = words.dropFirst()
            } else if !Self.wrappers.contains(first.fileName) {
                break
            }
            words = words.dropFirst()
        }
        return words
    }

    /// - Parameter words: the path of a script, and its arguments.
    private mutating func follow(file words: ArraySlice<String>, depth: Int) throws(CommandFailure) -> Bool {
        let path: String = words[words.startIndex]
        let arguments: ArraySlice<String> = words.dropFirst()
        let text: String? = try service.hostFile(at: path).flatMap { (file) throws(CommandFailure) in
            try service.project.text(of: file)
        }
        if let text, try follow(script: text, depth: depth) { return true }
        // An entrypoint usually ends by running its arguments.
        if arguments.first?.hasPrefix("-") == false { return try follow(arguments, depth: depth + 1) }
        guard text == nil, depth == 0, Self.isServerName(service.name), hasEtcdImage || seemsToServe(arguments)
        else { return false }
        return begin(.script(path), with: [])
    }

    private mutating func follow(script text: String, depth: Int) throws(CommandFailure) -> Bool {
        let outer: [String: String] = variables
        var script = ShellScript(text, environment: outer, budget: service.project.budget)
        var found: [String: String]?
        while let words = script.next() {
            let mayStart: Bool = words.contains { $0.contains("etcd") || $0.hasSuffix("sh") }
            if found == nil, mayStart {
                variables = script.environment
                if try follow(words[...], depth: depth + 1) { found = variables }
            } else if let program = words.first {
                otherCommands.append(program.fileName)
            }
        }
        do { try service.project.budget.check(line: nil) } catch {
            throw CommandFailure(description: service.place + error.description, status: EX_USAGE)
        }
        variables = found ?? outer
        return found != nil
    }
}
