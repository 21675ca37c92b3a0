import QuarterdeckLedger

/// One page about a recording. The console draws it, and `quarterdeck report` prints it as Markdown. All of its lines are plain text.
public struct Report: Hashable, Sendable {
    public enum Topic: Hashable, Sendable {
        /// The incident at or near this moment.
        case moment(Moment)
        case space
        /// The latest faults or incident, or else the last minutes.
        case now
    }

    public struct Section: Hashable, Sendable {
        public var title: String
        public var lines: [String]
        /// The lines of a command for the shell, which follow the others. None begins with a backtick.
        public var code: [String]

        package init(_ title: String, _ lines: [String], code: [String] = []) {
            self.code = code.map { ForeignText.masked($0) }
            self.title = title
            self.lines = lines.map { ForeignText.masked($0) }
        }
    }

    @Masked public var title: String
    /// The result, in a sentence or two.
    @Masked public var summary: String
    public var sections: [Section]

    /// Leaves out sections without lines.
    package init(title: String, summary: String, sections: [Section] = []) {
        self.title = title
        self.summary = summary
        self.sections = sections.filter { !$0.lines.isEmpty }
    }

    package var markdown: String {
        let parts: [String] = sections.map { section in
            let code: String = section.code.isEmpty ? "" : "\n```sh\n\(section.code.joined(separator: "\n"))\n```\n"
            return "## \(section.title)\n\n" + section.lines.map { "- \(Report.escaped($0))\n" }.joined() + code
        }
        return (["# \(Report.escaped(title))\n", Report.escaped(summary) + "\n"] + parts).joined(separator: "\n")
    }

    /// Names of members, keys and lines of logs must not become links, tags or emphasis.
    private static func escaped(_ text: String) -> String {
        var result = String.UnicodeScalarView()
        let scalars = Array(Format.oneLine(text).unicodeScalars)
        func isInWord(_ index: Int) -> Bool {
            guard scalars.indices.contains(index), scalars[index].isASCII else { return false }
            return Character(scalars[index]).isLetter || Character(scalars[index]).isNumber
        }
        for (index, scalar) in scalars.enumerated() {
            // An underscore inside of a word, as in the name of a metric, is not emphasis.
            if scalar == "_", isInWord(index - 1), isInWord(index + 1) {
                result.append(scalar)
                continue
            }
            if "\\`*_[]<>|&~$".unicodeScalars.contains(scalar) || index == 0 && "#+-".unicodeScalars.contains(scalar) { result.append("\\") }
            result.append(scalar)
        }
        return String(result)
    }
}
