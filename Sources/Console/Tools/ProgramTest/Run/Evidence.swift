import Base
import QuarterdeckModel

/// The keys that the test changes, creates and deletes while the program is away. They stay so until the check has run.
struct Evidence {
    var changed: [TestPlan.Put] = []
    var created: [TestPlan.Put] = []
    var deleted: [TestPlan.Put] = []
}

extension Evidence {
    /// Creates and deletes only keys that the program watches.
    init(_ puts: [TestPlan.Put], watched: [KeyRange]) {
        // A user who marks some keys wants no others beside the rest.
        let marked = puts.filter(\.hasRole)
        func keys(_ role: TestPlan.Put.Role) -> [TestPlan.Put] {
            (marked.isEmpty ? puts : marked).map { $0.with(role) }.filter { put in
                watched.contains { $0.contains(put.key) }
            }
        }
        self.init(changed: puts.map { $0.with(.changed) }, created: keys(.created), deleted: keys(.deleted))
    }

    /// Whether a wrong copy of one of these ranges would show. A single key can only be changed.
    func isComplete(for ranges: [KeyRange]) -> Bool {
        ranges.contains { range in (range.isSingle ? changed : deleted).contains { range.contains($0.key) } }
    }

    /// `/config/a was changed, /config/a-created created and /config/a-deleted deleted`.
    var text: String {
        let parts = [(changed, "was changed"), (created, "created"), (deleted, "deleted")]
        return Format.list(parts.compactMap { puts, verb in puts.first.map { "\(Format.text($0.key)) \(verb)" } })
    }
}
