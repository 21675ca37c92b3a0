import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// The named clusters. Each has a file in a directory of the configuration.
package struct ClusterBook: Sendable {
    package struct Page: Sendable {
        package var name: String
        package var path: String
        package var content: Result<ClusterFile, TextFile.Fault>
    }

    package let directory: String

    package init(directory: String = Paths.configuration() + "/clusters") { self.directory = directory }

    // MARK: Names

    /// The reason why a word cannot name a cluster. nil: it can. A word that could be an address is refused, since `attach` accepts both.
    package static func problem(withName name: String) -> String? {
        if name.isEmpty { return "a cluster's name is missing" }
        if name.lowercased() == "localhost" { return "localhost is an address, and cannot be a cluster's name" }
        if name.count > 64 { return "a cluster's name has 64 characters at most" }
        guard name.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" || $0 == "_" }), name.contains(where: \.isLetter), name.first != "-" else {
            return "\"\(name)\" cannot name a cluster: use letters, digits, - and _"
        }
        return nil
    }

    /// Makes a valid name from any text.
    package static func name(from text: String) -> String {
        let words = text.split { !($0.isLetter || $0.isNumber || $0 == "_") }
        let name = String(words.joined(separator: "-").prefix(64))
        return problem(withName: name) == nil ? name : "cluster-" + name.prefix(50)
    }

    /// True for `prod`, `eu-prod2`, `production`, but not for `non-prod`. Any word that begins with prod counts, as in endpoints.
    package static func saysProduction(_ name: String) -> Bool {
        if name.lowercased().hasPrefix("prod") { return true }
        let words = name.lowercased().split { !$0.isLetter }
        guard let place = words.firstIndex(where: { ["prod", "production", "prd"].contains($0) }) else { return false }
        return place == 0 || !["non", "no", "not"].contains(words[place - 1])
    }

    // MARK: Reading

    /// The path of each file, by name. If two files have the same name with different extensions, the first is used.
    private func paths() throws(CommandFailure) -> [(name: String, path: String)] {
        guard let folder = opendir(directory) else {
            if errno == ENOENT { return [] }
            throw CommandFailure(description: "\(FileFailure(path: directory, number: errno))")
        }
        closedir(folder)
        let files = ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).sorted()
        var found: [(name: String, path: String)] = []
        for file in files where !file.hasPrefix(".") {
            guard let dot = file.lastIndex(of: "."), ["yaml", "yml"].contains(file[file.index(after: dot)...].lowercased()) else { continue }
            let name = String(file[..<dot])
            if found.last?.name != name { found.append((name, directory + "/" + file)) }
        }
        return found
    }

    package func names() throws(CommandFailure) -> [String] { try paths().map(\.name) }

    /// All clusters, by name. Unusable files have their error.
    package func pages() throws(CommandFailure) -> [Page] { try paths().compactMap { read($0.name, $0.path) } }

    /// nil: the file does not exist any more.
    private func read(_ name: String, _ path: String) -> Page? {
        if let problem = ClusterBook.problem(withName: name) { return Page(name: name, path: path, content: .failure(TextFile.Fault("\(problem): rename the file"))) }
        do throws(TextFile.Fault) {
            guard let text = try TextFile.read(path) else { return nil }
            return Page(name: name, path: path, content: .success(try ClusterFile.parse(text, in: directory)))
        } catch {
            return Page(name: name, path: path, content: .failure(error))
        }
    }

    /// nil: there is no cluster with this name.
    /// - Throws: the error in its file, with the place.
    package func cluster(named name: String) throws(CommandFailure) -> ClusterFile? {
        guard let place = try paths().first(where: { $0.name == name }), let page = read(name, place.path) else { return nil }
        switch page.content {
        case .success(let file): return file
        case .failure(let fault): throw CommandFailure(description: fault.described(in: Paths.abbreviated(page.path)))
        }
    }

    /// The error message for an unknown name.
    package func unknown(_ name: String) -> CommandFailure {
        let names = (try? names()) ?? []
        let offer = names.isEmpty ? "there are no named clusters yet (quarterdeck clusters add NAME HOST:2379)" : "there are: \(names.joined(separator: ", "))"
        return CommandFailure(description: "no cluster is called \"\(name)\"; \(offer)")
    }

    // MARK: Writing

    /// - Returns: the path of the new file.
    package func add(_ name: String, _ file: ClusterFile) throws(CommandFailure) -> String {
        if let problem = ClusterBook.problem(withName: name) { throw CommandFailure(description: problem, status: 64) }
        if let known = try paths().first(where: { $0.name == name }) {
            throw CommandFailure(description: "\(name) exists already: \(Paths.abbreviated(known.path)). Edit it, or first: quarterdeck clusters remove \(name)")
        }
        // Check that the text can be read back.
        let text = file.text
        do { _ = try ClusterFile.parse(text, in: directory) } catch { throw CommandFailure(description: error.reason, status: 64) }
        let path = directory + "/" + name + ".yaml"
        do { try Paths.makePrivateDirectory(directory) } catch {
            throw CommandFailure(description: "\(Paths.abbreviated(directory)) could not be made: \(error.fileReason)")
        }
        do { try PrivateFile.create(path, Array(text.utf8)) } catch { throw CommandFailure(description: error.description) }
        return path
    }

    /// - Returns: the path of the file that was removed.
    package func remove(_ name: String) throws(CommandFailure) -> String {
        guard let path = try paths().first(where: { $0.name == name })?.path else { throw unknown(name) }
        guard unlink(path) == 0 else { throw CommandFailure(description: "\(FileFailure(path: path, number: errno))") }
        return path
    }
}

extension NamedCluster {
    package init(_ page: ClusterBook.Page) {
        switch page.content {
        case .success(let file):
            self.init(
                name: page.name, endpoints: file.endpoints, colour: file.colour, mode: file.openingMode(named: page.name), isProduction: file.isProduction(named: page.name),
                user: file.user, asksPassword: file.user != nil && file.passwordCommand == nil)
        case .failure(let fault):
            self.init(name: page.name)
            self.fault = fault.description
        }
    }
}
