import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Gives keys their earlier versions. Each key must still be as the write left it.
struct UndoKeys: Request, Question {
    var entry: UndoEntry
    var items: [WrittenKeys.Item]

    let verb = "undo"
    var reverts: RequestID? { entry.id }

    func command(_ id: RequestID) -> Command {
        if items.allSatisfy({ $0.revision == nil }) { return .cluster(.restore(id, items.compactMap(\.before))) }
        if items.count == 1, let item = items.first, let revision = item.revision {
            let expecting = Expectation.modRevision(revision)
            guard let old = item.before else { return .cluster(.delete(id, key: item.key, expecting: expecting)) }
            return .cluster(.put(id, key: item.key, value: old.value, lease: old.lease, expecting: expecting))
        }
        if items.count == 2, items.isRename, let old = items[0].before, let revision = items[1].revision {
            return .cluster(
                .rename(id, from: items[1].key, to: old.path, value: old.value, lease: old.lease, modRevision: revision)
            )
        }
        let edits = items.map { item in
            let present = item.revision.map { KeyValue(key: item.key.bytes, modRevision: $0) }
            return KeyEdit(key: item.key, value: item.before?.value, lease: item.before?.lease ?? 0, old: present)
        }
        return .cluster(.keyText(KeyTextCommand(id, .write(edits))))
    }

    func done(_ answer: Answer, in model: inout Model) {
        let detail = answer.detail.map { " · \($0)" } ?? ""
        if model.console.undo.entries.contains(where: { $0.id == entry.id }) {
            model.say("undone in part: \(entry.title)\(detail)", .warn)
        } else {
            model.say("undone: \(entry.title)\(answer.receipt)\(detail)")
        }
        let returned = items.compactMap(\.before?.path)
        KeysScreen.act(in: &model) { $0.wrote(returned.sharedPath ?? returned.first) }
        if model.screen == .leases { LeasesScreen.act(in: &model) { $0.keysChanged() } }
    }

    var conflictText: String { "cannot undo \(entry.title): another client has changed it since" }

    func text(_ model: Model) -> QuestionText {
        let lines = [
            [Span(entry.action(nameColumns: 44), .text, .bold)], [Span("This takes back: \(entry.title)", .text)],
            [Span("Only if nothing changed it since.", .dim)],
        ]
        return QuestionText("Undo?", note: [Span("ASK mode", .warn)], lines)
    }
}

extension [WrittenKeys.Item] {
    /// The items are pairs of a deleted and a created key.
    var isRename: Bool {
        count.isMultiple(of: 2)
            && indices.allSatisfy { $0.isMultiple(of: 2) ? self[$0].revision == nil : self[$0].before == nil }
    }
}

extension [Key] {
    /// The only key, or the directory that holds all of them. nil: only the root does.
    var sharedPath: Key? {
        guard count > 1, let low = self.min(), let high = self.max() else { return first }
        let shared = zip(low.bytes, high.bytes).prefix { $0 == $1 }.map(\.0)
        guard let end = shared.lastIndex(of: UInt8(ascii: "/")), end > 0 else { return nil }
        return Key([UInt8](shared[...end]))
    }
}
