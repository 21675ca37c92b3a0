import Base
import QuarterdeckModel

/// Divides the keys that a program uses into families. A family is a folder or a pattern that it uses again and again.
struct KeyFamilies: Equatable, Codable {
    /// A folder with more children is one family: their names are data, such as those of users.
    private static let childLimit = 8
    /// Further families count with their folders.
    private static let limit = 64

    private var stems: Set<Key> = []

    init(_ calls: [TracedCall]) {
        var times: [Key: [Milliseconds]] = [:]
        var children: [Key: Set<Key>] = [:]
        for (subject, own) in Dictionary(grouping: calls, by: \.subject) {
            let ancestry = subject?.ancestry ?? []
            let beats = Rhythm.beats(own.map(\.ended))
            for (parent, child) in zip([Key([])] + ancestry, ancestry) where child != parent {
                times[child, default: []] += beats
                children[parent, default: []].insert(child)
            }
        }
        var queue = [Key([])][...]
        while let parent = queue.popFirst() {
            let repeated = (children[parent] ?? []).filter { Rhythm.beats((times[$0] ?? []).sorted()).count >= 3 }
            guard repeated.count <= Self.childLimit, stems.count + repeated.count <= Self.limit else { continue }
            stems.formUnion(repeated)
            queue += repeated.sorted()
        }
    }

    /// The empty key is the family of all other keys.
    func family(of subject: Key) -> Key { subject.ancestry.last(where: stems.contains) ?? Key([]) }
}

/// The reads or the writes of one family of keys.
struct CallKind: Hashable, Comparable, Codable {
    var family: Key
    var isWrite: Bool

    /// Writes come first.
    static func < (a: CallKind, b: CallKind) -> Bool { a.isWrite == b.isWrite ? a.family < b.family : a.isWrite }

    var keys: String { family.bytes.isEmpty ? "other keys" : Format.text(family) }
    /// `writes to /results/*`.
    var text: String {
        (isWrite ? "writes" : "reads") + (family.bytes.isEmpty ? "" : (isWrite ? " to " : " of ") + keys)
    }
}

/// A process that keeps running, or all short processes of one name.
enum Worker: Hashable, Comparable, Codable {
    case process(ProcessID)
    case jobs(String)
}
