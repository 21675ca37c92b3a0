import Base
import Client
import QuarterdeckLedger
import QuarterdeckModel

/// Reads which keys changed in some revisions, and who wrote them. It keeps no value.
struct ChangedKeys: Sendable {
    /// A ledger names the authors of so many revisions at once.
    static let revisionLimit: Int64 = 500
    private static let lineLimit: Int = 10
    /// A directory with more changed keys has one line.
    private static let keyLimit: Int = 3

    let sampler: WriteSampler
    let authors: @Sendable ([Revision]) async -> [WriteAuthor]

    func lines(after first: Revision, through last: Revision) async throws -> [String] {
        guard last > first else { return ["No key changed."] }
        let end: Revision = min(last, first + Self.revisionLimit)
        let events: [WatchEvent] = try await sampler.events(sampler.scope.access, first + 1...end)
        let writers: [WriteAuthor] = await authors(Set(events.map(\.kv.modRevision)).sorted())
        let rest: String = end < last ? " Those up to \(Format.count(last)) were not read." : ""
        let range: String = "That covers revisions \(Format.count(first + 1)) to \(Format.count(end))."
        return Self.lines(of: events, writers) + [range + rest]
    }

    /// Deletions come first, and then the rarest changes.
    static func lines(of events: [WatchEvent], _ authors: [WriteAuthor]) -> [String] {
        let names = Dictionary(authors.map { ($0.revision, $0.program.title) }) { first, _ in first }
        let own: [WatchEvent] = events.filter { !$0.kv.key.starts(with: "/quarterdeck/".utf8) }
        var groups: [(name: String, events: [WatchEvent])] = []
        let directories = Dictionary(grouping: own) {
            $0.kv.key.prefix($0.kv.key.lastIndex(of: 0x2f).map { $0 + 1 } ?? 0)
        }
        for (directory, events) in directories {
            let keys = Dictionary(grouping: events, by: \.kv.key)
            groups +=
                keys.count <= keyLimit
                ? keys.map { (KeyNotation.write($0.key[...]), $0.value) }
                : [("\(KeyNotation.write(directory))*, \(Format.count(keys.count)) keys", events)]
        }
        func rank(_ events: [WatchEvent]) -> Int { events.contains { $0.kind != .put } ? 0 : events.count }
        groups.sort { (rank($0.events), $0.name) < (rank($1.events), $1.name) }
        let lines: [String] = groups.prefix(lineLimit).map { name, events in
            let puts: Int = events.count { $0.kind == .put }
            let counts: [(Int, String)] = [(puts, "put"), (events.count - puts, "deletion")]
            let writers: [String] = Set(events.compactMap { names[$0.kv.modRevision] }).sorted()
            let what: String = Format.list(counts.filter { $0.0 > 0 }.map { Format.plural(Int64($0), $1) })
            return "\(name): \(what)" + (writers.isEmpty ? "." : ", by \(Format.list(writers)).")
        }
        let more: [String] = groups.count > lineLimit ? ["\(groups.count - lineLimit) more keys or directories."] : []
        return lines.isEmpty ? ["No key of a program changed."] : lines + more
    }
}
