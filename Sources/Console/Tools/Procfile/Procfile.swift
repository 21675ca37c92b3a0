import QuarterdeckPlatform
import QuarterdeckSystem

/// The services of a Procfile, as goreman reads it: `name: command` in each line, and `#` before what is off. A line that ends with a backslash continues in the
/// next one, as in a shell.
package struct Procfile: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package var name: String
        /// For the shell.
        package var command: String
        package var line = 0
    }

    package var entries: [Entry]
    /// Lines that say nothing, where somebody may have meant something. goreman skips them too.
    package var remarks: [TextFile.Fault] = []

    /// Each has a thread and two processes here.
    private static let limit = 500

    package init(_ text: String) throws(TextFile.Fault) {
        entries = []
        for (line, number) in Procfile.joinedLines(text) {
            let line = line.trimmed
            guard !line.isEmpty, !line.hasPrefix("#") else { continue }
            guard let colon = line.firstIndex(of: ":"), colon > line.startIndex else {
                remarks.append(TextFile.Fault("no \"name: command\", left out", line: number))
                continue
            }
            let name = line[..<colon].trimmed, command = line[colon...].dropFirst().trimmed
            guard !name.unicodeScalars.contains(where: { $0.properties.generalCategory == .control }) else {
                throw TextFile.Fault("a name with a control character", line: number)
            }
            guard !command.isEmpty else { throw TextFile.Fault("\(name) has no command", line: number) }
            if let other = entries.first(where: { $0.name == name }) { throw TextFile.Fault("\(name) is in line \(other.line) already", line: number) }
            guard entries.count < Procfile.limit else { throw TextFile.Fault("more than \(Procfile.limit) services", line: number) }
            entries.append(Entry(name: name, command: command, line: number))
        }
        if entries.isEmpty { throw TextFile.Fault("no service: a line such as \"web: ./server --port $PORT\" is one") }
    }

    /// Each with the number of its first line.
    private static func joinedLines(_ text: String) -> [(text: String, number: Int)] {
        var lines: [(text: String, number: Int)] = []
        var isOpen = false
        for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            // An indented line below a comment was switched off with it. Any other line there stays a line of its own.
            let continues = isOpen && (line.first?.isWhitespace == true || !lines[lines.count - 1].text.trimmed.hasPrefix("#"))
            isOpen = line.reversed().prefix { $0 == "\\" }.count % 2 == 1
            let piece = isOpen ? line.dropLast() : line
            if continues { lines[lines.count - 1].text += piece } else { lines.append((String(piece), index + 1)) }
        }
        return lines
    }

    /// - Throws: with the file's name; one line.
    package static func read(_ path: String) throws(CommandFailure) -> Procfile {
        do throws(TextFile.Fault) {
            guard let text = try TextFile.read(path) else { throw TextFile.Fault("there is no such file") }
            return try Procfile(text)
        } catch { throw CommandFailure(description: error.described(in: path)) }
    }
}
