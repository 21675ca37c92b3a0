import Base
import QuarterdeckModel

/// Judges the writes of a program after a lost answer, and after a lost lock.
enum WriteJudge {
    // MARK: A lost answer

    enum Reaction: Equatable {
        case safe(String)
        case unclear(Finding)
    }

    /// nil: no answer to a write was lost since this time.
    static func reactionToLostAnswer(in trace: CallTrace, since: Milliseconds) -> Reaction? {
        guard let lost = trace.calls(endedSince: since).first(where: { $0.isLost && !$0.writes.isEmpty }) else {
            return nil
        }
        let write = lost.writes[0]
        let name = write.range.text
        let before = Set(trace.calls.lazy.filter { $0.ended < lost.began }.flatMap(\.writes))
        if before.contains(write) { return .safe("it writes \(name) with the same value again and again") }
        let isNewValue = !write.isDelete && !before.contains { $0.checksum == write.checksum }
        let later = trace.calls(endedSince: lost.ended).filter { $0.began >= lost.ended && $0.hasSucceeded }
        if let again = later.first(where: { $0.writes.contains(write) }) {
            guard !write.isDelete else { return .safe("it deleted \(name) again, which changes nothing") }
            let seen = "it sent the \(again.operation) again, so \(name) was written twice"
            return .unclear(
                .doubt(seen, "That is harmless only if a second write changes nothing. " + Advice.idempotent))
        }
        let copy = later.lazy.flatMap(\.writes).first {
            isNewValue && $0.checksum == write.checksum && $0.range.start.family == write.range.start.family
        }
        if let copy {
            return .unclear(.doubt("it wrote the value of \(name) again, as \(copy.range.text)", Advice.idempotent))
        }
        if later.contains(where: { $0.intended.contains(write) }) {
            return .safe("it sent the write again with a condition, so \(name) was written once")
        }
        // The next write of this key must not rest on a guess.
        let untilNext = later.prefix { !$0.writes.contains { $0.range == write.range } }
        if untilNext.contains(where: { $0.reads.contains { $0.range.covers(write.range) } }) {
            return .safe("it read \(name) back")
        }
        if later.contains(where: { $0.compared.contains(write.range.start) }) {
            return .safe("its next write of \(name) had a condition on that key")
        }
        let seen = "it continued without reading \(name), which was written"
        return .unclear(.doubt(seen, "A write that returns an error may have succeeded. Do not report it as undone."))
    }

    // MARK: A lost lock

    /// The writes that could be work under this lock. Its own keys, and keys with a lease, are not.
    static func work(in calls: ArraySlice<TracedCall>, under lock: HeldKey) -> [(key: Key, isFenced: Bool)] {
        calls.flatMap { call in
            let isFenced = call.compared.contains(where: lock.range.contains)
            return call.writes.filter { $0.lease == .none && !lock.range.contains($0.range.start) }
                .map { (key: $0.range.start, isFenced: isFenced) }
        }
    }

    /// The first call that has replaced or deleted the rival's key.
    static func theft(of rival: Key, in trace: CallTrace, since: Milliseconds) -> TracedCall? {
        trace.calls(endedSince: since).first { $0.writes.contains { $0.range.contains(rival) } }
    }

    /// Whether a read or a watch has shown the program the rival's key, which was written at this revision.
    static func hasSeen(_ rival: Key, at revision: Revision, in trace: CallTrace, since: Milliseconds) -> Bool {
        let reads = trace.calls(endedSince: since).filter(\.hasSucceeded).flatMap(\.reads)
        return reads.contains { $0.range.contains(rival) && $0.revision >= revision }
            || trace.watches.contains { $0.range.contains(rival) && $0.progress >= revision }
    }

    /// The time at which the program first competed for the lock again.
    static func firstAttempt(at lock: HeldKey, in trace: CallTrace, since: Milliseconds) -> Milliseconds? {
        let calls = Array(trace.calls(endedSince: since)) + trace.waiting.values
        return calls.filter { call in
            call.began >= since && call.intended.contains { !$0.isDelete && lock.range.contains($0.range.start) }
        }.map(\.began).min()
    }
}
