import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// The versions of the selected key, the newest first.
struct HistoryPane: Hashable, Sendable {
    var key: Key?
    var request: RequestID?
    var newestRequested: Revision?
    /// The request continues the list at its end.
    var isReadingOlder = false
    /// No version is read until the panel has the focus.
    var isDeferred = false
    var versions: [KeyVersion] = []
    var isComplete = false
    var compactRevision: Revision?
    var failure: String?
    var list = ListPanel<Revision>()
    /// The change of each version, in the order of `versions`.
    private(set) var changes: [ChangeText] = []

    /// The versions of one request, while the panel has the focus and while it does not.
    static let pageSize = 40
    static let previewSize = 8
    private static let limit = (versions: 2_000, bytes: 64 << 20)

    var isFull: Bool {
        versions.count >= Self.limit.versions || versions.reduce(0) { $0 + $1.value.count } >= Self.limit.bytes
    }

    mutating func receive(
        _ page: [KeyVersion], of key: Key, isComplete: Bool, compactRevision: Revision?, failure: String?,
        at now: Moment
    ) {
        // The oldest version was compared with nothing.
        let known = Dictionary(zip(versions.dropLast().map(\.revision), changes)) { first, _ in first }
        let joint = isComplete || isFull ? nil : versions.firstIndex { $0.revision == page.last?.revision }
        if !isReadingOlder, let joint {
            versions = page + versions[(joint + 1)...]
        } else {
            versions = isReadingOlder ? versions + page : page
            (self.isComplete, self.compactRevision) = (isComplete || page.isEmpty, compactRevision)
        }
        (self.key, self.failure, request, isReadingOlder, isDeferred) = (key, failure, nil, false, false)
        list.show(versions.map(\.revision), at: now)
        changes = versions.indices.map { index in
            let version = versions[index]
            if let change = known[version.revision] { return change }
            guard version.version > 0 else { return ChangeText(remark: "deleted") }
            let hasOlder = index + 1 < versions.count && version.version > 1
            return ChangeText(hasOlder ? versions[index + 1].value : nil, version.value, of: key)
        }
    }

    var hasSecret: Bool { changes.contains(where: \.hasSecret) }

    /// The version before a revision. nil: the key was created there, or the versions are not known.
    func version(before revision: Revision) -> KeyVersion? {
        guard let index = versions.firstIndex(where: { $0.revision == revision }), index + 1 < versions.count else {
            return nil
        }
        return versions[index + 1].version == 0 ? nil : versions[index + 1]
    }
}
