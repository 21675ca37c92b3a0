import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckUI
import QuarterdeckWidgets
import QuarterdeckYAML

package struct ThemeFailure: Error, CustomStringConvertible {
    package var description: String
}

/// The themes: one as a value, the others as files that people can read, copy and change.
package struct ThemeLibrary: Sendable {
    private let files: SharedFiles

    package init(environment: [String: String] = ProcessInfo.processInfo.environment, executable: String? = OwnExecutable.path) {
        files = SharedFiles("themes", executable: executable, isMeantForUs: ThemeLibrary.isTheme)
    }

    /// Searched in this order; the first file of a name wins.
    package init(directories: [String]) { files = SharedFiles(folders: directories.map { SharedFiles.Folder($0, isOurs: true) }) }

    /// All that can be chosen, the default one first, then by name.
    package func names() -> [String] { [Theme.quarterdeckDark.name] + files.names().filter { $0 != Theme.quarterdeckDark.name } }

    package func theme(named name: String) -> Result<Theme, ThemeFailure> {
        let file: SharedFiles.File?
        do { file = try files.file(named: name) } catch { return .failure(ThemeFailure(description: "\(error.place): \(error.fault)")) }
        if let file {
            do { return .success(try ThemeLibrary.parse(file.text, name: name)) } catch { return .failure(ThemeFailure(description: "\(file.place): \(error)")) }
        }
        if name == Theme.quarterdeckDark.name { return .success(.quarterdeckDark) }
        return .failure(ThemeFailure(description: "no theme \"\(name)\"; there are: \(names().joined(separator: ", "))"))
    }

    private static let colours: Set = ["base", "palette", "slots", "gradients", "gradient"]
    private static let parts = colours.union(["name", "description"])

    /// Whether a file in a folder that may be another project's is a theme, perhaps one with mistakes.
    static func isTheme(_ text: String) -> Bool {
        let names = YAMLFile.names(text)
        if names.top.contains("slots") { return true }
        return !colours.isDisjoint(with: names.top.union(names.below)) && (names.top.isSubset(of: parts) || (try? parse(text, name: "")) != nil)
    }

    /// Reads a theme file: `base`, `palette`, `slots`, `gradients`.
    /// - Throws: `ThemeFailure` with all that is wrong in one line.
    package static func parse(_ text: String, name: String) throws(ThemeFailure) -> Theme {
        let document: YAMLNode?
        do { document = try YAMLFile.compose(text) } catch { throw ThemeFailure(description: error.description) }
        func entries(_ node: YAMLNode) -> [(key: String, value: YAMLNode)]? {
            guard case .mapping(let mapping) = node else { return nil }
            return mapping.map { ($0.key.scalar?.string ?? "", $0.value) }
        }
        guard let document, let fields = entries(document) else { throw ThemeFailure(description: "not a mapping of palette, slots and gradients") }
        if let unknown = fields.map(\.key).filter({ !parts.contains($0) }).sorted().first { throw ThemeFailure(description: "unknown entry \"\(unknown)\"") }
        func field(_ key: String) -> YAMLNode? { fields.first { $0.key == key }?.value }
        var base = Theme.Base.dark
        if let text = field("base") {
            guard let read = text.scalar.flatMap({ Theme.Base(rawValue: $0.string.lowercased()) }) else { throw ThemeFailure(description: "base: neither dark nor light") }
            base = read
        }
        func table(_ key: String) throws(ThemeFailure) -> [String: String] {
            guard let value = field(key), !["", "~", "null"].contains(value.scalar?.string) else { return [:] }
            guard let entries = entries(value) else { throw ThemeFailure(description: "\(key): not a mapping") }
            var result: [String: String] = [:]
            for (name, entry) in entries {
                switch entry {
                case .scalar(let scalar): result[name] = scalar.string
                case .sequence(let sequence): result[name] = sequence.map { $0.scalar?.string ?? "" }.joined(separator: " ")
                default: throw ThemeFailure(description: "\(key).\(name): not a colour")
                }
            }
            return result
        }
        let palette = try table("palette"), slots = try table("slots")
        let gradients = try table("gradients").merging(try table("gradient")) { a, _ in a }
        do {
            return try Theme(name: name, base: base, palette: palette, slots: slots, gradients: gradients)
        } catch {
            throw ThemeFailure(description: error.problems.joined(separator: "; "))
        }
    }
}
