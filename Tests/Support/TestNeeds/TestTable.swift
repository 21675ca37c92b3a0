import Foundation

/// A word that begins a section of a `TestTable`.
package protocol TestTableKind: RawRepresentable<String>, CaseIterable, Sendable {
    /// The table's file in the checkout.
    static var path: String { get }
}

/// A file that classifies tests. A line `KIND: reason` is followed by the starts of identifiers, indented.
package struct TestTable<Kind: TestTableKind>: Sendable {
    package struct Row: Sendable {
        package var kind: Kind
        package var reason: String
        var prefix: String
        var line: Int
    }

    private var rows: [Row] = []

    package init(_ text: String) throws(RunnerError) {
        var heading: (kind: Kind, reason: String)?
        for (number, line) in zip(1..., text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)) {
            let content = line.trimmingCharacters(in: .whitespaces)
            if content.isEmpty || content.hasPrefix("#") { continue }
            if line.first?.isWhitespace == false {
                let parts = content.split(separator: ": ", maxSplits: 1).map(String.init)
                guard parts.count == 2, let kind = Kind(rawValue: parts[0]) else {
                    let kinds = Kind.allCases.map(\.rawValue).joined(separator: ", ")
                    throw Self.fault(number, "write `KIND: reason` with one of \(kinds), or indent the name of a test")
                }
                heading = (kind, parts[1])
                continue
            }
            guard let heading else { throw Self.fault(number, "write `KIND: reason` above the first test") }
            if let earlier = rows.first(where: { $0.prefix == content }) {
                throw Self.fault(number, "line \(earlier.line) has \(content) already")
            }
            rows.append(Row(kind: heading.kind, reason: heading.reason, prefix: content, line: number))
        }
    }

    /// Refuses a row that matches none of `tests`: a renamed test would silently lose its row.
    /// - Parameter unbuilt: a module whose tests are not known. Its rows are not checked.
    package init(_ text: String, tests: [String], unbuilt: String? = nil) throws(RunnerError) {
        try self.init(text)
        for row in rows where !tests.contains(where: { $0.hasPrefix(row.prefix) }) {
            if let unbuilt, row.prefix.hasPrefix(unbuilt + ".") { continue }
            throw Self.fault(row.line, "no test begins with \(row.prefix)")
        }
    }

    /// The row with the longest prefix decides.
    package func row(of test: String) -> Row? {
        rows.filter { test.hasPrefix($0.prefix) }.max { $0.prefix.count < $1.prefix.count }
    }

    private static func fault(_ line: Int, _ text: String) -> RunnerError {
        RunnerError("\(Kind.path):\(line): \(text)")
    }
}
