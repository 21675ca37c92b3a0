import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem
import QuarterdeckYAML

/// One service of a compose file, with the values that `docker compose config` prints for it.
final class ComposeService {
    struct Text {
        var value: String
        /// The file and line, as the beginning of a message.
        var place: String
    }

    private typealias Entry = (node: YAMLNode, source: ComposeProject.Source)

    /// The entries that this reads.
    private static let readKeys: Set<String> = [
        "command", "entrypoint", "environment", "env_file", "extends", "ports", "profiles", "scale", "working_dir",
    ]
    /// Each replica takes an entry in the list of ports.
    private static let replicaLimit: Int = 1_000

    let name: String
    let project: ComposeProject
    private let layers: [ComposeProject.Layer]
    /// The variables that the entries read so far refer to, and that are not set.
    private(set) var unsetVariables: [String] = []
    /// The relative paths that exist only below the working directory.
    private(set) var movedPaths: [String] = []
    /// The parts of the entries read so far that this does not follow.
    private(set) var omissions: [Omission] = []

    init(_ name: String, _ layer: ComposeProject.Layer, in project: ComposeProject) throws(CommandFailure) {
        self.name = name
        self.project = project
        layers = try project.layers(of: layer)
    }

    var place: String { layers[layers.count - 1].source.place(of: layers[layers.count - 1].node) }

    /// The entries that concern only a container, such as `image` and `healthcheck`.
    var otherKeys: [String] {
        layers.flatMap { $0.node.mapping?.compactMap(\.key.string) ?? [] }
            .filter { !Self.readKeys.contains($0) && !$0.hasPrefix("x-") }
            .filter {
                $0 != "deploy" || entries($0).contains { $0.node["replicas"] == nil || $0.node.mapping?.count != 1 }
            }
    }

    // MARK: Entries

    /// The entry in each layer. `!reset` and `!override` drop those of earlier layers, but scalars alone keep a tag.
    private func entries(_ key: String) -> [Entry] {
        var found: [Entry] = []
        for layer in layers {
            guard let node = layer.node[key] else { continue }
            if node.scalar?.tag == "!reset" { found = [] } else { found.append((node, layer.source)) }
        }
        return found
    }

    private func items(_ key: String) -> [Entry] {
        entries(key).flatMap { entry in entry.node.list.map { ($0, entry.source) } }
    }

    /// - Parameter owner: the variable whose value this is.
    private func string(_ node: YAMLNode, _ source: ComposeProject.Source, of owner: String = "")
        throws(CommandFailure) -> String
    {
        try project.string(node, in: source) { self.noteUnset($0, in: owner) }
    }

    /// The name after a `$` in a password is a part of that password.
    private func noteUnset(_ name: String, in owner: String) {
        unsetVariables.append(owner.hasSuffix("PASSWORD") && name != owner ? "a variable in \(owner)" : name)
    }

    /// nil: the service does not have the entry.
    func string(_ key: String) throws(CommandFailure) -> String? {
        guard let entry = entries(key).last, !entry.node.isNull else { return nil }
        return try string(entry.node, entry.source)
    }

    func profiles() throws(CommandFailure) -> [String] {
        try items("profiles").map { (item) throws(CommandFailure) in try string(item.node, item.source) }
    }

    /// The number of its containers.
    func replicas() throws(CommandFailure) -> Int {
        let deployed: [Entry] = entries("deploy").compactMap { node, source in node["replicas"].map { ($0, source) } }
        guard let (node, source) = deployed.last ?? entries("scale").last, !node.isNull else { return 1 }
        guard let count = Int(try string(node, source)), (0...Self.replicaLimit).contains(count) else {
            throw source.failure(at: node, "expected a number of replicas from 0 to \(Self.replicaLimit)")
        }
        return count
    }

    /// Projects that keep the file in a subfolder start Compose with `--project-directory`.
    private func hostPath(_ given: String, _ source: ComposeProject.Source) -> String {
        let usual: String = ComposeProject.path(Paths.expanded(given), from: source.folder)
        let other: String = ComposeProject.path(Paths.expanded(given), from: FileManager.default.currentDirectoryPath)
        guard access(usual, F_OK) != 0, access(other, F_OK) == 0 else { return usual }
        movedPaths.append(given)
        return other
    }

    // MARK: The command

    /// The words of `entrypoint` and of `command`.
    func commandLine() throws(CommandFailure) -> (words: [String], place: String) {
        var words: [String] = []
        var place: String = place
        for key in ["entrypoint", "command"] {
            guard let (node, source) = entries(key).last, !node.isNull else { continue }
            place = source.place(of: node)
            guard node.sequence == nil else {
                for item in node.items { words.append(try string(item, source)) }
                continue
            }
            guard let split = ShellWords.split(try string(node, source), operators: ";&|<>") else {
                throw source.failure(at: node, "a quote or a parenthesis in \(key) is not closed")
            }
            words += split
        }
        return (words, place)
    }

    // MARK: Variables

    /// Those of `env_file`, and over them those of `environment`.
    func environment() throws(CommandFailure) -> [String: Text] {
        let own: [String: Text?] = try ownVariables()
        var found: [String: Text] = [:]
        for (node, source) in items("env_file") {
            let path: String = hostPath(try string(node["path"] ?? node, source), source)
            let file: EnvironmentFile? = try project.variableFile(
                path, node["format"]?.string == "raw" ? .raw : .compose,
                outside: own.compactMapValues { $0?.value }.merging(source.variables) { _, shell in shell },
                earlier: found.mapValues(\.value))
            guard let file else {
                if node["required"]?.string?.lowercased() == "false" { continue }
                throw source.failure(at: node, "there is no env_file \(Paths.abbreviated(path)): create it")
            }
            for (name, line) in file.lines.sorted(by: { $0.value < $1.value }) {
                let place: String = "\(project.place(ofFile: path))line \(line): "
                found[name] = file.variables[name].map { Text(value: $0, place: place) }
                for missing in file.unset[name] ?? [] { noteUnset(missing, in: name) }
            }
        }
        for (name, text) in own { found[name] = text }
        return found
    }

    /// A name without a value passes on the project's variable. nil: that is not set.
    private func ownVariables() throws(CommandFailure) -> [String: Text?] {
        var found: [String: Text?] = [:]
        for (node, source) in entries("environment") {
            func set(_ name: String, to value: String?, at node: YAMLNode) {
                let text: Text? = (value ?? source.variables[name]).map {
                    Text(value: $0, place: source.place(of: node))
                }
                found.updateValue(text, forKey: name)
            }
            for (key, value) in node.mapping.map(Array.init) ?? [] {
                let name: String = key.string ?? ""
                let isAbsent: Bool = value.isNull || value.scalar?.tag == "!reset"
                let text: String? = isAbsent ? nil : try string(value, source, of: name)
                set(name, to: Self.typed(value) ?? text, at: key)
            }
            for item in node.items {
                let line: String = try string(item, source, of: String(item.string?.prefix { $0 != "=" } ?? ""))
                let name = String(line.prefix { $0 != "=" })
                set(name, to: name == line ? nil : String(line.dropFirst(name.count + 1)), at: item)
            }
        }
        return found
    }

    /// Compose prints YAML's numbers and truth values in Go's form, so `010` becomes 8. nil: it is a text.
    private static func typed(_ node: YAMLNode) -> String? {
        guard let scalar = node.scalar, scalar.isPlain, scalar.tag == nil else { return nil }
        let text: String = scalar.string
        if ["True", "TRUE", "False", "FALSE"].contains(text) { return text.lowercased() }
        if let number = ServeFlag.number(text) { return String(number) }
        guard text.allSatisfy("0123456789.eE+-".contains), let number = Double(text) else { return nil }
        return abs(number) < 1e6 && number == number.rounded() ? String(Int(number)) : String(number)
    }

    // MARK: Ports

    var portCount: Int { items("ports").count }

    /// The ports of this machine that lead to a TCP port of the container, in the order of the file.
    func publishedPorts(of target: Int) throws(CommandFailure) -> [Int] {
        let mode: String = try string("network_mode") ?? ""
        if mode == "host" { return [target] }
        if mode.contains(":") { omissions.append(Omission("the ports of \(mode)", "publish them in \(name)")) }
        var found: [Int] = []
        for (node, source) in items("ports") {
            var parts: [Substring] = []
            var transport: String = "tcp"
            if let inner = node["target"] {
                for key in ["host_ip", "published"] {
                    if let given = node[key] { parts.append(try string(given, source)[...]) } else { parts.append("") }
                }
                parts.append(try string(inner, source)[...])
                if let given = node["protocol"] { transport = try string(given, source) }
            } else {
                let text: [Substring] = try string(node, source).split(separator: "/")
                parts = (text.first ?? "").split(separator: ":", omittingEmptySubsequences: false)
                if text.count > 1 { transport = String(text[1]) }
            }
            let host: String = parts.dropLast(2).joined(separator: ":")
            parts = parts.suffix(2)
            // Docker chooses a port if the file has none.
            guard parts.count == 2, !parts[0].isEmpty, parts[0] != "0", transport.lowercased() == "tcp" else {
                continue
            }
            guard let outer = Self.range(parts[0]), let inner = Self.range(parts[1]),
                inner.count == 1 || inner.count == outer.count
            else { throw source.failure(at: node, "expected ports from 1 to 65535, as in 12379:2379") }
            guard inner.contains(target) else { continue }
            if !["", "0.0.0.0", "127.0.0.1"].contains(host) {
                omissions.append(Omission("the address \(host)", "the nodes listen on 127.0.0.1"))
            }
            // The replicas share a range that leads to one port.
            let count: Int = inner.count == 1 ? max(1, try replicas()) : 1
            found += outer.dropFirst(target - inner.lowerBound).prefix(count)
        }
        return found
    }

    private static func range(_ text: Substring) -> ClosedRange<Int>? {
        let ends: [Int?] = text.split(separator: "-", maxSplits: 1).map { Int($0) }
        guard case let low?? = ends.first, case let high?? = ends.last, low >= 1, low <= high, high <= 65_535
        else { return nil }
        return low...high
    }

    // MARK: Files

    /// The file of this machine that the container has at this path. nil: no mount leads there.
    func hostFile(at given: String) throws(CommandFailure) -> String? {
        let path: String = ComposeProject.path(given, from: try string("working_dir") ?? "/")
        var best: (target: String, host: String?)?
        for mount in try mounts() where path == mount.target || path.hasPrefix(mount.target.joined(path: "")) {
            if mount.target.count >= best?.target.count ?? 0 { best = mount }
        }
        guard let best, let host = best.host else { return nil }
        return host + path.dropFirst(best.target.count)
    }

    /// A volume of Docker does not have a `host` path.
    private func mounts() throws(CommandFailure) -> [(target: String, host: String?)] {
        var found: [(target: String, host: String?)] = []
        for (node, source) in items("volumes") {
            var parts: [String] = []
            var isBound: Bool = node["type"]?.string == "bind"
            if node.mapping == nil {
                parts = try string(node, source).split(separator: ":").prefix(2).map(String.init)
                isBound = parts.count == 2 && [".", "/", "~"].contains(where: parts[0].hasPrefix)
            } else {
                for part in [node["source"], node["target"]].compactMap(\.self) {
                    parts.append(try string(part, source))
                }
            }
            guard let target = parts.last else { continue }
            found.append((ComposeProject.path(target, from: "/"), isBound ? hostPath(parts[0], source) : nil))
        }
        for (key, folder) in [("secrets", "/run/secrets"), ("configs", "/")] {
            for (node, source) in items(key) {
                let name: String = try string(node["source"] ?? node, source)
                let target: String = try string(node["target"] ?? node["source"] ?? node, source)
                var host: String?
                for origin in [source, project.main] where host == nil {
                    if let file = origin.root?[key]?[name]?["file"] {
                        host = hostPath(try string(file, origin), origin)
                    }
                }
                if host == nil { omissions.append(Omission("\(key).\(name)", "not a file of this machine")) }
                found.append((ComposeProject.path(target, from: folder), host))
            }
        }
        return found
    }
}
