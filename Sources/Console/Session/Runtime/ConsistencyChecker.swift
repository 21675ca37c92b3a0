import QuarterdeckModel

/// Checks all writes and reads of a workload while they happen: could a linearizable store have given this history?
///
/// Every write has its own number, so that each value identifies its write. Pure: no clock and no client. Times are microseconds of any clock. `beginWrite` and
/// `beginRead` must be called before the request is sent, `endWrite` and `endRead` after its answer. This order determines the valid answers:
/// - a value at mod revision m belongs to the write that was acknowledged with m, or to one without an answer, which has then happened;
/// - a linearizable read returns at least the newest revision that was acknowledged, or read, before it started;
/// - a write gets a larger revision than all writes that were acknowledged before it started, on any key, and no two writes share one;
/// - the version of a key counts all its acknowledged writes, which also reveals a lost write that was overwritten;
/// - a serializable read may be old, but its value existed at that revision.
///
/// Memory is bounded: completed history beyond `historyLimit` writes is dropped and not checked any more.
struct ConsistencyChecker: Sendable {
    enum WriteOutcome: Hashable, Sendable {
        case acknowledged(revision: Revision)
        /// The write may have been carried out, or may still be.
        case unknown
        /// The write was never sent, or was refused.
        case refused
    }

    /// The result of a read.
    struct Found: Hashable, Sendable {
        /// nil: this workload never writes such a value.
        var write: UInt64?
        var revision: Revision
        /// The number of writes since the key was created. nil: not reported.
        var version: Int64?
    }

    /// A running read.
    struct ReadToken: Hashable, Sendable {
        fileprivate var key: Int
        fileprivate var isLinearizable: Bool
        fileprivate var start: Int64
        fileprivate var floor: Floor
    }

    /// The oldest valid result, with the reason.
    fileprivate struct Floor: Hashable, Sendable {
        var revision: Revision = 0
        var at: Int64 = 0
        var isRead = false
        var key = 0
    }

    private struct Write {
        enum State {
            case pending, unknown, refused
            /// Acknowledged, or read.
            case happened(revision: Revision)
        }
        var key: Int
        var start: Int64
        var floor: Floor
        var state = State.pending
        /// Whether the call has ended, with or without an answer.
        var hasEnded = false
    }

    private struct KeyState {
        var floor = Floor()
        /// The newest write that is known to have happened.
        var newest: (write: UInt64, revision: Revision)?
        /// Revisions of writes that happened, ascending, at most `ConsistencyChecker.recentLimit`. `olderCount` is the number of older ones.
        var recent: [Revision] = []
        var olderCount: Int64 = 0
        /// The number of writes without an answer, as far as they have not been read.
        var open = 0
        /// Acknowledged revisions that no read has confirmed yet, ascending, each with the number of writes that it represents.
        var unconfirmed: [(revision: Revision, count: Int)] = []
        var confirmedUpTo: Revision = 0
        /// Reports the same fault of a key only once, until an answer is valid again.
        var isFaulty = false
    }

    static let historyLimit = 65_536
    private static let recentLimit = 256
    private static let unconfirmedLimit = 256
    static let violationLimit = 20

    private let prefix: String
    /// Writes by number. `writes[0]` has the number `firstWrite`.
    private var writes: [Write] = []
    private var firstWrite: UInt64 = 1
    private var keys: [Int: KeyState] = [:]
    private var byRevision: [Revision: UInt64] = [:]
    private var newestFloor = Floor()
    private(set) var verdict = ConsistencyVerdict()

    /// - Parameter prefix: the prefix of the keys' names in messages: key 7 is `prefix` and `7`.
    init(prefix: String) { self.prefix = prefix }

    /// Keys with at least one write, which may have failed, ascending.
    var touchedKeys: [Int] { keys.keys.sorted() }

    /// The number of writes that are remembered individually.
    var historyCount: Int { writes.count }

    // MARK: Writes

    /// Returns the number for a write that will be sent.
    mutating func beginWrite(key: Int, at now: Int64) -> UInt64 {
        let number = firstWrite + UInt64(writes.count)
        writes.append(Write(key: key, start: now, floor: newestFloor))
        keys[key, default: KeyState()].open += 1
        dropSettled()
        return number
    }

    mutating func endWrite(_ number: UInt64, _ outcome: WriteOutcome, at now: Int64) {
        guard let index = index(number), !writes[index].hasEnded else { return }
        writes[index].hasEnded = true
        let write = writes[index]
        switch outcome {
        case .unknown:
            // A read has already shown that this write happened.
            guard case .pending = write.state else { return }
            writes[index].state = .unknown
            verdict.unknownWrites += 1
        case .refused:
            guard case .pending = write.state else { return violation(write.key, "write \(number) was refused before anyone looked at it, but was seen") }
            writes[index].state = .refused
            keys[write.key]!.open -= 1
        case .acknowledged(let revision):
            verdict.acknowledgedWrites += 1
            if revision <= write.floor.revision {
                violation(write.key, "a write that started at \(text(write.start)) was acknowledged with revision \(revision), though revision \(write.floor.revision) "
                    + (write.floor.isRead ? "had been read" : "had been acknowledged") + " before it, at \(text(write.floor.at))"
                    + (write.floor.key == write.key ? "" : ", on \(name(write.floor.key))"))
            }
            if case .happened(let seen) = write.state {
                if seen != revision { violation(write.key, "write \(number) was acknowledged with revision \(revision), but read at revision \(seen)") }
            } else {
                happened(number, index, at: revision)
            }
            raise(write.key, Floor(revision: revision, at: now, key: write.key))
            expect(write.key, revision)
        }
    }

    /// Records the revision of a write that has happened.
    private mutating func happened(_ number: UInt64, _ index: Int, at revision: Revision) {
        let key = writes[index].key
        writes[index].state = .happened(revision: revision)
        keys[key]!.open -= 1
        if let other = byRevision[revision], other != number {
            violation(key, "revision \(revision) belongs to two writes: \(other) and \(number)")
        }
        byRevision[revision] = number
        var state = keys[key]!
        if revision > state.newest?.revision ?? 0 { state.newest = (number, revision) }
        var place = state.recent.count
        while place > 0, state.recent[place - 1] > revision { place -= 1 }
        state.recent.insert(revision, at: place)
        if state.recent.count > ConsistencyChecker.recentLimit {
            state.recent.removeFirst(64)
            state.olderCount += 64
        }
        keys[key] = state
    }

    /// Adds an acknowledged write that a read has to confirm.
    private mutating func expect(_ key: Int, _ revision: Revision) {
        if revision <= keys[key]!.confirmedUpTo {
            verdict.confirmedWrites += 1
            return
        }
        var place = keys[key]!.unconfirmed.count
        while place > 0, keys[key]!.unconfirmed[place - 1].revision > revision { place -= 1 }
        keys[key]!.unconfirmed.insert((revision, 1), at: place)
        if keys[key]!.unconfirmed.count > ConsistencyChecker.unconfirmedLimit {
            // It is confirmed together with the next one: maybe late, but never too early.
            keys[key]!.unconfirmed[1].count += keys[key]!.unconfirmed[0].count
            keys[key]!.unconfirmed.removeFirst()
        }
    }

    private mutating func raise(_ key: Int, _ floor: Floor) {
        if floor.revision > keys[key]!.floor.revision { keys[key]!.floor = floor }
        if floor.revision > newestFloor.revision { newestFloor = floor }
    }

    // MARK: Reads

    func beginRead(key: Int, isLinearizable: Bool, at now: Int64) -> ReadToken {
        ReadToken(key: key, isLinearizable: isLinearizable, start: now, floor: keys[key]?.floor ?? Floor())
    }

    /// - Parameter found: nil: the key does not exist. Failed reads must not be reported.
    mutating func endRead(_ token: ReadToken, _ found: Found?, at now: Int64) {
        verdict.checkedReads += 1
        let key = token.key, floor = token.floor
        let before = floor.isRead ? "was read before it started, at \(text(floor.at))" : "was acknowledged before it started, at \(text(floor.at))"
        guard let found else {
            if token.isLinearizable, floor.revision > 0 {
                fault(key, "a read at \(text(token.start)) found no such key, though revision \(floor.revision) \(before)")
            }
            return
        }
        var isSound = true
        if token.isLinearizable, found.revision < floor.revision {
            isSound = false
            fault(key, "a read at \(text(token.start)) saw revision \(found.revision), though revision \(floor.revision) \(before)")
        }
        guard resolve(key, found, token) else { return }
        if isSound { isSound = checkVersion(key, found, token) }
        confirm(key, upTo: found.revision)
        if token.isLinearizable { raise(key, Floor(revision: found.revision, at: now, isRead: true, key: key)) }
        if isSound { keys[key]!.isFaulty = false }
    }

    /// Finds the write of a value. Returns false if this workload never wrote it, or if the revision is wrong.
    private mutating func resolve(_ key: Int, _ found: Found, _ token: ReadToken) -> Bool {
        if keys[key] == nil { keys[key] = KeyState() }
        let m = found.revision
        guard let number = found.write else {
            fault(key, "a read at \(text(token.start)) saw, at revision \(m), a value that this workload never wrote")
            return false
        }
        if let newest = keys[key]!.newest, newest.write == number || newest.revision == m {
            if newest.write == number, newest.revision == m { return true }
            if newest.write == number {
                fault(key, "write \(number) happened at revision \(newest.revision), but a read at \(text(token.start)) saw it at revision \(m)")
                return false
            }
        }
        guard let index = index(number) else {
            if number >= firstWrite || number == 0 {
                fault(key, "a read at \(text(token.start)) saw, at revision \(m), write \(number), which was never made")
                return false
            }
            return true // Too old to be checked.
        }
        guard writes[index].key == key else {
            fault(key, "a read at \(text(token.start)) saw, at revision \(m), write \(number), which was made to \(name(writes[index].key))")
            return false
        }
        switch writes[index].state {
        case .happened(let revision):
            if revision != m { fault(key, "write \(number) happened at revision \(revision), but a read at \(text(token.start)) saw it at revision \(m)") }
            return revision == m
        case .refused:
            fault(key, "a read at \(text(token.start)) saw, at revision \(m), write \(number), which was refused before anyone looked at it")
            return false
        case .unknown:
            verdict.unknownWrites -= 1
            happened(number, index, at: m)
            return true
        case .pending:
            happened(number, index, at: m)
            return true
        }
    }

    /// Compares the version with the number of writes, including overwritten ones.
    private mutating func checkVersion(_ key: Int, _ found: Found, _ token: ReadToken) -> Bool {
        guard let version = found.version, let state = keys[key] else { return true }
        // Older than the remembered writes.
        if state.olderCount > 0, found.revision < state.recent.first ?? 0 { return true }
        let known = state.olderCount + Int64(state.recent.count { $0 <= found.revision })
        if version < known {
            let missing = known - version
            fault(key, "\(missing) of \(known) writes up to revision \(found.revision) \(missing == 1 ? "is" : "are") missing: the key says it was written \(version) times (read at \(text(token.start)))")
            return false
        }
        if version > known + Int64(state.open) {
            fault(key, "written \(version) times by revision \(found.revision), though no more than \(known + Int64(state.open)) of this workload's can have happened (read at \(text(token.start)))")
            return false
        }
        return true
    }

    private mutating func confirm(_ key: Int, upTo revision: Revision) {
        guard var state = keys[key] else { return }
        var done = 0
        while done < state.unconfirmed.count, state.unconfirmed[done].revision <= revision {
            verdict.confirmedWrites += state.unconfirmed[done].count
            done += 1
        }
        state.unconfirmed.removeFirst(done)
        state.confirmedUpTo = max(state.confirmedUpTo, revision)
        keys[key] = state
    }

    // MARK: Bookkeeping

    private func index(_ number: UInt64) -> Int? {
        number >= firstWrite && number < firstWrite + UInt64(writes.count) ? Int(number - firstWrite) : nil
    }

    /// Drops the oldest quarter of the writes. Those that are still waiting for their answer are not checked any more.
    private mutating func dropSettled() {
        guard writes.count > ConsistencyChecker.historyLimit * 5 / 4 else { return }
        let count = writes.count - ConsistencyChecker.historyLimit
        for write in writes[..<count] {
            if case .happened(let revision) = write.state { byRevision[revision] = nil }
        }
        writes.removeFirst(count)
        firstWrite += UInt64(count)
    }

    private func name(_ key: Int) -> String { prefix + String(key) }

    /// The time in seconds with three decimals.
    private func text(_ time: Int64) -> String {
        let milliseconds = time / 1_000
        let rest = String(milliseconds % 1_000)
        return "\(milliseconds / 1_000)." + String(repeating: "0", count: max(0, 3 - rest.utf8.count)) + rest + " s"
    }

    private mutating func fault(_ key: Int, _ words: String) {
        if keys[key] == nil { keys[key] = KeyState() }
        guard !keys[key]!.isFaulty else { return }
        keys[key]!.isFaulty = true
        violation(key, words)
    }

    private mutating func violation(_ key: Int, _ words: String) {
        if verdict.violations.count < ConsistencyChecker.violationLimit { verdict.violations.append("\(name(key)): \(words)") }
    }
}
