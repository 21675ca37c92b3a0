import Base
import QuarterdeckModel

/// One write to keys, leases, users or roles, and the way to take it back.
package struct UndoEntry: Sendable {
    package enum Reversal: Sendable {
        /// Write the earlier versions again.
        case keys([WrittenKeys.Item])
        case lease(RevokedLease)
        /// `redo` is the inverse of `steps` just after the write. It differs if another client has changed the same.
        case access(steps: [AccessStep], redo: [AccessStep]?)
    }

    package let id: RequestID
    /// The write: `put /app/motd`.
    package var title: String
    /// The screen that it was made in.
    package var screen: ViewID
    /// nil: it cannot be undone.
    package var reversal: Reversal?
    /// Why it cannot be undone, or why the last attempt failed.
    package var obstacle: String?

    /// The earlier versions of the keys that the write replaced or deleted.
    fileprivate var versions: [KeyValue] {
        switch reversal {
        case .keys(let items): items.compactMap(\.before)
        case .lease(let lease): lease.keys
        case .access, nil: []
        }
    }
}

/// The writes of this session, newest last. `Model.receive` reports the end of every write, so none is missing.
package struct UndoHistory: Sendable {
    package static let entryLimit = 100
    static let sizeLimitBytes = 64 << 20

    package private(set) var entries: [UndoEntry] = []

    package var last: UndoEntry? { entries.last }

    /// Takes the entry out without undoing it.
    package mutating func passOver(_ id: RequestID) { entries.removeAll { $0.id == id } }

    /// For a write whose reversal only its screen knows.
    package mutating func amend(_ id: RequestID, _ change: (inout UndoEntry) -> Void) {
        if let index = entries.lastIndex(where: { $0.id == id }) { change(&entries[index]) }
    }

    mutating func ended(_ pending: PendingRequest, with result: CommandResult) {
        guard let command = pending.dataCommand else { return }
        if let id = pending.request.reverts { return undoEnded(id, command, result) }
        var entry = UndoEntry(id: pending.id, title: command.undoTitle, screen: pending.screen)
        switch (result.outcome, command.writtenKeys(by: result)) {
        case (.unknown, _):
            entry.obstacle = "No answer came, so it may or may not have happened."
        case (_, let written?) where written.count > 0:
            entry.reversal = written.isComplete ? .keys(written.items) : nil
            entry.obstacle = written.isComplete ? nil : "Its \(Format.count(written.count)) keys were not kept."
        case (.done, _?):
            // No key has changed. But a lease without keys can be granted again.
            guard case .leases(.revoke) = command else { return }
        case (.done, nil):
            entry.obstacle = command.whyNoUndo
        case (.failed, _) where command.mayStopHalfway:
            entry.obstacle = "It failed, and a part of it may be written."
        case (.failed, _), (.conflict, _), (.noSpaceForGuard, _):
            return
        }
        entries.append(entry)
        trim()
    }

    /// Drops the oldest entries.
    private mutating func trim() {
        var sizeBytes = 0
        let kept = entries.reversed().prefix(Self.entryLimit).prefix { entry in
            sizeBytes += entry.versions.reduce(0) { $0 + $1.key.count + $1.value.count }
            return sizeBytes <= Self.sizeLimitBytes
        }
        entries.removeFirst(entries.count - kept.count)
    }

    private mutating func undoEnded(_ id: RequestID, _ command: ClusterCommand, _ result: CommandResult) {
        guard let entry = entries.last(where: { $0.id == id }) else { return }
        let written = command.writtenKeys(by: result)?.items ?? []
        rebase(entry.versions, on: written)
        let obstacle: String
        switch (result.outcome, command) {
        case (.done(_, let reason?), .keyText): obstacle = "Only a part was undone: \(reason)."
        case (.done, _): return passOver(id)
        case (.conflict, _): obstacle = "Another client has changed it since."
        case (.noSpaceForGuard, _): obstacle = "The cluster has no space left."
        case (.failed(let reason), _): obstacle = "The undo failed: \(reason)."
        // A second attempt is safe, since its guards fail if the first one was carried out.
        case (.unknown, _): obstacle = "No answer came, so the undo may or may not have happened."
        }
        let undone = Set(written.map(\.key))
        amend(id) { entry in
            entry.obstacle = obstacle
            guard case .keys(let items) = entry.reversal else { return }
            entry.reversal = .keys(items.filter { !undone.contains($0.key) })
        }
    }

    /// An undo writes an old version under a new revision. Older entries that expect the version get that revision.
    private mutating func rebase(_ versions: [KeyValue], on written: [WrittenKeys.Item]) {
        let old = Dictionary(versions.map { ($0.path, $0.modRevision) }) { first, _ in first }
        let new = Dictionary(written.map { ($0.key, $0.revision) }) { _, last in last }
        for index in entries.indices {
            guard case .keys(var items) = entries[index].reversal else { continue }
            for (place, item) in items.enumerated() where item.revision != nil && item.revision == old[item.key] {
                if case let revision?? = new[item.key] { items[place].revision = revision }
            }
            entries[index].reversal = .keys(items)
        }
    }
}

extension ClusterCommand {
    fileprivate var undoTitle: String {
        switch self {
        case .put(_, let key, _, _, _): "put \(Format.text(key))"
        case .delete(_, let key, _), .deletePrefix(_, let key, _): "delete \(Format.text(key))"
        case .rename(_, let key, _, _, _, _): "rename \(Format.text(key))"
        case .move(_, let move): "\(move.keepsOld ? "copy" : "rename") \(Format.text(move.from))"
        case .deleteKeys(_, let keys), .deleteUnguarded(_, let keys):
            "delete \(Format.plural(Int64(keys.count), "key"))"
        case .leases(.attach(_, let key, _, _)): "lease of \(Format.text(key))"
        default: change?.title ?? "write"
        }
    }

    fileprivate var whyNoUndo: String {
        switch self {
        case .transfer: "An import does not keep the values that it replaces. In Keys, b shows them."
        case .leases(.grant): "Other clients may use the lease by now. In Leases, D revokes it."
        case .access(.change): "The console does not know the earlier state, such as a password."
        case .access: "Switch authentication again in Access."
        default: "The answer did not say what it replaced."
        }
    }

    /// The command has several steps, and its result does not list those that were taken.
    fileprivate var mayStopHalfway: Bool {
        switch self {
        case .transfer: true
        case .access(.change(_, let steps)): steps.count > 1
        default: false
        }
    }
}
