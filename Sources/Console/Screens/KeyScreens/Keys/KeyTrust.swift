import Base
import QuarterdeckModel
import QuarterdeckWidgets

/// When to repeat a failed read: after a pause that grows.
struct RetryPlan: Hashable, Sendable {
    private static let firstMilliseconds: Int64 = 1_000
    private static let longestMilliseconds: Int64 = 30_000

    private var pause: Int64 = 0
    private(set) var due: Moment?

    mutating func failed(at now: Moment) {
        guard due == nil else { return }
        pause = min(RetryPlan.longestMilliseconds, max(RetryPlan.firstMilliseconds, pause * 2))
        due = now.later(by: .milliseconds(pause))
    }

    mutating func begin() { due = nil }
    mutating func clockWasSet(to time: Moment) { if due != nil { due = time } }
    mutating func shortenPause() { if due == nil { pause = 0 } }
    mutating func worked() { self = RetryPlan() }
}

/// The trust in the keys on the screen: whether changes arrive, which keys may be read, and whether one member or the cluster answered.
extension KeysScreen {
    /// The number of keys that this user may read. A watched index knows it first. nil: not known now.
    package var keyCount: Int64? {
        if lacksLeader, !state.isOld { return nil }
        let isCurrent = state.past != nil || state.following == .live && state.isWhollyWatched
        if isCurrent, let count = state.loader.index.count(in: .everything) { return count }
        return state.access.isAll && state.past == nil ? cluster.keyCount : nil
    }

    /// This user may read nothing of a key, or of a directory, which ends with the separator.
    func lacksRight(toRead path: Key) -> Bool {
        guard TypedPlace(path: path, separator: state.separator).isPrefix else { return !state.access.allows(path) }
        return state.access.parts(from: path, to: path.prefixEnd).isEmpty
    }

    package mutating func receive(_ access: KeyAccess) {
        guard access != state.access else { return }
        state.access = access
        forgetNames()
        if let wanted = state.wanted, !lacksRight(toRead: wanted) { state.reveal = wanted }
        state.wanted = nil
    }

    /// Reads everything again. The editor keeps its text.
    mutating func forgetHistory() {
        endComparison()
        closeSearch()
        state.time = .now
        state.keptFrom = nil
        state.following = nil
        forgetNames()
        // The selected key may not exist any more, and that is not worth a message.
        state.browser.isRevealOptional = true
        (state.value, state.history) = (ValuePane(), HistoryPane())
    }

    private mutating func forgetNames() {
        state.present = IndexLoader(state.access, limitBytes: state.present.limitBytes)
        (state.changes, state.ownWrite) = (RecentChanges(), nil)
        state.preview = nil
        state.show(state.past)
        replaceTree()
        if state.watch.phase != .off { reload() }
    }

    /// Repeats failed reads at once when there is a leader again.
    package mutating func leaderIsBack() {
        if state.isOld {
            ask(.readOld(false))
            state.isOld = false
            reload()
            say("a leader is back: reads are linearizable again")
        }
        if state.retry.due != nil { retry() }
    }

    /// Repeats failed reads. The failure stays on the screen until the answer.
    mutating func retry() {
        state.retry.begin()
        state.present.retry()
        if state.past != nil { state.loader.retry() }
        if case .failed = state.value.content { schedulePreview() }
        if state.search?.failure != nil { state.search!.askAt = now }
    }

    /// The user lacks the right to read the key. If the permissions are not known for certain, a read finds out.
    mutating func refuseReveal(_ target: Key) {
        state.reveal = nil
        if let refusal = state.access.prefixRefusal(of: target) { return say(refusal, .warn) }
        guard state.access.isCertain else {
            state.wanted = target
            ask(.tryAccess(target))
            return
        }
        say(
            "no permission to read \(Format.fittedTail(Format.text(target), 40)): this user may read \(state.access.text)",
            .warn)
    }

    mutating func toggleOldReads() {
        let isOld = !state.isOld
        ask(.readOld(isOld))
        state.isOld = isOld
        reload()
        say(isOld ? "read from one member: it may be behind" : "linearizable reads only", isOld ? .warn : .dim)
    }

    /// Shown instead of a list or a value that could not be read.
    func failureLines(_ reason: String) -> [[Span]] {
        if replay != nil { return [[Span(reason, .dim)]] }
        if let past = compactedPast {
            return [[Span("\(past.name) was compacted", .warn)], .text("Esc returns to now", .dim, keys: ["Esc"])]
        }
        guard lacksLeader, !state.isOld else { return [[Span(reason, .bad)], [Span("It is read again soon.", .dim)], [Span("F5", .key, .bold), Span(" now", .dim)]] }
        return [[Span("no leader: no linearizable reads", .bad)], [Span("o", .key, .bold), Span(" reads one member", .dim)]]
    }

    /// The reason for an empty tree, if no read has failed.
    var emptyTreeLines: [[Span]] {
        if state.access.isAll || !state.access.keys.isEmpty {
            let line = [Span].text(mode == .readOnly ? "no keys yet" : "no keys yet · A adds one", .dim, keys: ["A"])
            return [line, shopOffer].compactMap(\.self)
        }
        if state.access.isCertain { return [[Span("this user may read no key", .warn)]] }
        return [[Span("this user may not list all keys", .warn)], [Span(":", .key, .bold), Span(" go /a/key opens that", .dim)]]
    }
}
