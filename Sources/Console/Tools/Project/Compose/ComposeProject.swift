import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// A compose file with its `.env` and the files that it includes. It only reads files, and reads a service on demand:
/// a fault in a service that is not etcd must not stop a playground.
final class ComposeProject {
    /// One of the YAML files.
    struct Source {
        /// The beginning of a message about this file.
        var place: String
        /// Relative paths begin here.
        var folder: String
        /// Those of the shell, and then those of `.env`.
        var variables: [String: String]
        var root: YAMLNode?

        func place(of node: YAMLNode) -> String { "\(place)line \(node.mark.line): " }

        func failure(at node: YAMLNode, _ reason: String) -> CommandFailure {
            CommandFailure(description: place(of: node) + reason, status: EX_USAGE)
        }

        /// The first version of the format has the services at the top.
        var services: [(name: String, node: YAMLNode)] {
            let isOld: Bool = root?["services"] == nil
            return ((root?["services"] ?? root)?.mapping.map(Array.init) ?? []).compactMap { key, node in
                guard let name = key.string, node.mapping != nil else { return nil }
                return isOld && (name.hasPrefix("x-") || node["image"] ?? node["build"] == nil) ? nil : (name, node)
            }
        }
    }

    /// The entries of a service, or of a service that it extends.
    struct Layer {
        var node: YAMLNode
        var source: Source
    }

    /// Files and services can refer to each other in a circle.
    private static let depthLimit: Int = 16
    private static let fileLimit: Int = 500

    let budget = ExpansionBudget()
    /// Of the file that the user has named.
    private(set) var main: Source
    /// In the order of the files.
    private(set) var services: [(name: String, layer: Layer)] = []
    private var fileCount: Int = 0

    init(_ text: String, path: String, environment: [String: String]) throws(CommandFailure) {
        main = Source(place: "--config-file \(path): ", folder: Self.folder(of: path), variables: environment)
        main.root = try Self.document(text, place: main.place)
        main.variables = try variables(environment, withFiles: [], in: main.folder)
        try add(main, depth: 0)
    }

    // MARK: Paths and files

    /// An absolute path without `.` and `..`. It does not follow links.
    static func path(_ path: String, from folder: String) -> String {
        var parts: [Substring] = []
        for part in (path.hasPrefix("/") ? path : folder.joined(path: path)).split(separator: "/") where part != "." {
            if part == ".." { _ = parts.popLast() } else { parts.append(part) }
        }
        return "/" + parts.joined(separator: "/")
    }

    private static func folder(of file: String) -> String {
        path(file, from: FileManager.default.currentDirectoryPath).parentFolder
    }

    /// The beginning of a message about another file of the project.
    func place(ofFile path: String) -> String {
        "\(main.place)\(Paths.abbreviated(String(path.trimmingPrefix(main.folder + "/")))): "
    }

    /// nil: there is no such file.
    func text(of path: String) throws(CommandFailure) -> String? {
        fileCount += 1
        do throws(TextFile.Fault) {
            guard fileCount <= Self.fileLimit else {
                throw TextFile.Fault("the project refers to more than \(Self.fileLimit) files: name a smaller one")
            }
            return try TextFile.read(path)
        } catch { throw CommandFailure(description: place(ofFile: path) + error.description, status: EX_USAGE) }
    }

    private static func document(_ text: String, place: String) throws(CommandFailure) -> YAMLNode? {
        do { return try YAMLFile.compose(text) } catch {
            throw CommandFailure(description: place + error.description, status: EX_USAGE)
        }
    }

    private func source(named node: YAMLNode, in outer: Source) throws(CommandFailure) -> Source {
        let path: String = Self.path(try string(node, in: outer), from: outer.folder)
        guard let text = try text(of: path) else { throw outer.failure(at: node, "there is no file \(path)") }
        let place: String = place(ofFile: path)
        return Source(
            place: place, folder: path.parentFolder, variables: outer.variables,
            root: try Self.document(text, place: place))
    }

    // MARK: Variables

    /// A scalar with its variables replaced.
    func string(_ node: YAMLNode, in source: Source, unset: @escaping (String) -> Void = { _ in })
        throws(CommandFailure) -> String
    {
        guard let text = node.string else { throw source.failure(at: node, "expected a text, not a list or a mapping") }
        var variables = Variables(.compose, budget: budget) { source.variables[$0] }
        variables.noteUnset = unset
        do {
            let value: String = try variables.expand(text)
            try budget.check(line: nil)
            return value
        } catch { throw source.failure(at: node, error.reason) }
    }

    /// nil: there is no such file.
    func variableFile(
        _ path: String, _ dialect: EnvironmentFile.Dialect, outside: [String: String], earlier: [String: String]
    ) throws(CommandFailure) -> EnvironmentFile? {
        guard let text = try text(of: path) else { return nil }
        do { return try EnvironmentFile(text, dialect, outside: outside, earlier: earlier, budget: budget) } catch {
            throw CommandFailure(description: place(ofFile: path) + error.description, status: EX_USAGE)
        }
    }

    /// - Parameter files: empty: `.env`.
    private func variables(_ outer: [String: String], withFiles files: [String], in folder: String)
        throws(CommandFailure) -> [String: String]
    {
        var found: [String: String] = [:]
        for path in files.isEmpty ? [folder.joined(path: ".env")] : files {
            // Python's virtual environments are folders of this name.
            if files.isEmpty, access(path + "/.", F_OK) == 0 { continue }
            let file: EnvironmentFile? = try variableFile(path, .compose, outside: outer, earlier: found)
            found.merge(file?.variables ?? [:]) { _, later in later }
        }
        return outer.merging(found) { own, _ in own }
    }

    // MARK: Services

    private func add(_ source: Source, depth: Int) throws(CommandFailure) {
        services += source.services.map { ($0.name, Layer(node: $0.node, source: source)) }
        for entry in source.root?["include"]?.items ?? [] {
            guard depth < Self.depthLimit else { throw source.failure(at: entry, "the files include each other") }
            let files: [YAMLNode] = (entry["path"] ?? entry).list
            guard files.count == 1 else {
                throw source.failure(at: entry, "several files in one path are not merged: \(Self.mergeAdvice)")
            }
            var included: Source = try self.source(named: files[0], in: source)
            if let folder = entry["project_directory"] {
                included.folder = Self.path(try string(folder, in: source), from: source.folder)
            }
            var variableFiles: [String] = []
            for file in entry["env_file"]?.list ?? [] {
                variableFiles.append(Self.path(try string(file, in: source), from: source.folder))
            }
            included.variables = try variables(source.variables, withFiles: variableFiles, in: included.folder)
            try add(included, depth: depth + 1)
        }
    }

    static let mergeAdvice: String = "give the output of `docker compose config` as the file"

    /// The services that one extends, and then that one.
    func layers(of service: Layer) throws(CommandFailure) -> [Layer] {
        var layers: [Layer] = [service]
        while let base = layers[0].node["extends"] {
            var source: Source = layers[0].source
            guard layers.count < Self.depthLimit else {
                throw source.failure(at: base, "the services extend each other")
            }
            let name: String = try string(base["service"] ?? base, in: source)
            if let file = base["file"] { source = try self.source(named: file, in: source) }
            guard let found = source.services.first(where: { $0.name == name }) else {
                throw layers[0].source.failure(at: base, "it extends \(name), and there is no such service")
            }
            layers.insert(Layer(node: found.node, source: source), at: 0)
        }
        return layers
    }
}

extension YAMLNode {
    /// The items of an entry that may have one value or a list.
    var list: [YAMLNode] { isNull ? [] : sequence == nil ? [self] : items }
}
