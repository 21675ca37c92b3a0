import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// A key that is not found may have been deleted. etcd keeps its last value until the next compaction.
extension KeysScreen {
    mutating func lookForDeleted(_ key: Key) {
        guard replay == nil, hasLeader, let revision = cluster.revision, key.bytes.last != state.separator else { return }
        let request = newRequest()
        state.deletedRequest = request
        ask(.loadHistory(request, key: key, modRevision: revision, limit: 2))
    }

    mutating func receiveDeleted(_ key: Key, _ versions: [KeyVersion]) {
        state.deletedRequest = nil
        guard versions.count > 1, versions[0].version == 0, versions[1].version > 0 else { return }
        if mode == .readOnly || overlay != nil || screen != .keys {
            say("\(Format.fittedTail(Format.text(key), 40)) was deleted at rev \(Format.count(versions[0].revision))", .dim)
        } else {
            let last = versions[1],
                lines = [
                    [Span("It was deleted at rev \(Format.count(versions[0].revision)). Its last value, v\(last.version), was", .dim)],
                    [Span(ValueText.plain(console.shown(last.value, of: key), limit: 200), .text)],
                    [Span("Written only if the key still does not exist, and without a lease.", .dim)],
                ]
            overlay = Confirmation("Bring this key back?", note: [Span("deleted", .warn)], QuestionText.keys([key]) + lines) {
                $0.send(PutKey(key: key, value: last.value, lease: 0, expecting: .absent))
            }
        }
    }
}
