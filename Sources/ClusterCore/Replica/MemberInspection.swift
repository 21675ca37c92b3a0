import Base
import Log
import Raft
import Store

/// What a look at a stopped member's files found, without changing any of them.
public struct MemberInspection: Sendable {
    /// What is wrong, where.
    public struct Problem: Hashable, Sendable {
        /// A file, or a table of the store.
        public var place: String
        public var text: String
        public init(place: String, text: String) {
            self.place = place
            self.text = text
        }
    }
    public var problems: [Problem] = []
    /// What looks odd and is none: the next start deals with it.
    public var remarks: [String] = []

    public var identity: LogIdentity?
    /// Where the log is; nil: below the data directory.
    public var logDirectory: String?
    public var segments = 0
    public var entries: ClosedRange<LogIndex>?
    public var hardState: HardState?
    public var applied: LogPosition?
    public var stateHash: StateHash?
    public var members: [Member] = []
    public var store: StoreInspection?
    /// The store that the next start would use.
    package var storeNumber: UInt64?

    public var isSound: Bool { problems.isEmpty }

    /// The advice for any damage. It must be safe for an only member: damaged files cannot prove that others exist.
    public static let remedy = "Keep this data directory: it may hold the only copy of the data. "
        + "If the other members have a quorum, remove this member from the cluster and add it again with a new "
        + "directory. Otherwise `quarterdeck snapshot rescue DATA-DIR FILE` saves its keys as a snapshot: restore "
        + "that, or the latest backup, into a new directory."
}

extension MemberFiles {
    /// Verifies every record of the log and of the store, and that they fit together.
    /// - Parameter progress: the part done, 0 to 1, of each of the two.
    /// - Throws: `Fault.unusable` when this is no member's directory, `.other` when it cannot be read.
    public func inspect(progress: (_ part: String, _ done: Double) -> Void = { _, _ in }) throws(Fault) -> MemberInspection {
        do {
            guard try disk.exists(dataDirectory) else { throw Fault.unusable("\(dataDirectory) does not exist") }
            try checkPlaces()
            guard try disk.exists(dataDirectory + "/member") else { throw Fault.unusable("\(dataDirectory) holds no member: there is no folder named member in it") }
            var found = MemberInspection()
            found.logDirectory = logDirectory == MemberFiles.logDirectory(in: dataDirectory) ? nil : logDirectory
            let log = try inspectLog(into: &found) { progress("log", $0) }
            let (state, followsSnapshot) = try inspectStores(hasLog: log != nil, into: &found) { progress("store", $0) }
            if let state {
                inspectState(state, into: &found)
                if let stored = log?.stored { inspectFit(stored, state, followsSnapshot: followsSnapshot, into: &found) }
                if log == nil, state.position.position != .zero {
                    found.problems.append(.init(place: logDirectory, text: "there is a store but no log"))
                }
            }
            if log == nil, state == nil, found.problems.isEmpty { throw Fault.unusable("\(dataDirectory) holds no member: it has neither a log nor a store") }
            return found
        } catch let fault as Fault {
            throw fault
        } catch {
            throw .other("\(dataDirectory) cannot be read: \(error)")
        }
    }

    // MARK: The log

    private func inspectLog(into found: inout MemberInspection, _ progress: (Double) -> Void) throws -> LogInspection? {
        guard try WriteAheadLog.exists(directory: logDirectory, disk: disk) else { return nil }
        var faults: [(position: LogPosition, fault: DecodingFault)] = []
        let log = try WriteAheadLog.inspect(directory: logDirectory, disk: disk) { entry in
            guard entry.kind == .command, let fault = MemberFiles.fault(inCommand: entry.payload) else { return }
            faults.append((LogPosition(index: entry.index, term: entry.term), fault))
        } progress: {
            progress($1 == 0 ? 1 : Double($0) / Double($1))
        }
        found.identity = log.identity
        found.segments = log.segments.count
        for damage in log.damage {
            switch damage {
            case .damaged(let segment, let offset, let detail): found.problems.append(.init(place: segment, text: "at offset \(offset): \(detail)"))
            case .foreign(let segment, let expected, let other): found.problems.append(.init(place: segment, text: "it belongs to \(other), the segments before it to \(expected)"))
            case .unsupported(let segment, let offset, let version):
                found.problems.append(.init(place: segment, text: "at offset \(offset): record format \(version), which this version cannot read"))
            default: found.problems.append(.init(place: logDirectory, text: damage.description))
            }
        }
        if let tail = log.unfinishedWrite {
            found.remarks.append("the log ends in an unfinished write of \(tail.bytesCut) bytes (\(tail.segment) at offset \(tail.offset)): it was never acknowledged, "
                + "and the next start cuts it off")
        }
        guard let content = log.content, let stored = log.stored else { return log }
        found.hardState = content.hardState
        if stored.last.index > stored.start.index { found.entries = stored.start.index.next...stored.last.index }
        if stored.last.term > content.hardState.term {
            found.problems.append(.init(place: logDirectory, text: "the last entry is of term \(stored.last.term.rawValue), but the member knows only of term "
                + "\(content.hardState.term.rawValue)"))
        }
        if content.hardState.vote != .none, content.hardState.term == .zero {
            found.problems.append(.init(place: logDirectory, text: "a vote for \(content.hardState.vote) in term 0"))
        }
        // Entries that were overwritten or compacted do not matter.
        for (entry, fault) in faults where entry.index > stored.start.index {
            guard stored.term(at: entry.index) == entry.term else { continue }
            found.problems.append(.init(place: logDirectory, text: "entry \(entry.index.rawValue) is no command: \(fault)"))
        }
        return log
    }

    private static func fault(inCommand payload: [UInt8]) -> DecodingFault? {
        payload.withUnsafeBytes { raw in
            do throws(DecodingFault) {
                _ = try Command.decodeHeader(raw)
                return nil
            } catch { return error }
        }
    }

    // MARK: The store

    private struct Loaded {
        var position: SnapshotMetadata
        var state: ReplicaState
        var place: String
        var hasStateHash: Bool
    }

    /// The store that the next start would take, and whether it superseded an older one.
    private func inspectStores(hasLog: Bool, into found: inout MemberInspection, _ progress: (Double) -> Void) throws -> (Loaded?, followsSnapshot: Bool) {
        progress(0)
        defer { progress(1) }
        let folder = StoreDirectory.directory(in: dataDirectory)
        let numbers = try disk.exists(folder) ? try stores.numbers() : []
        let survey: StoreSurvey
        do throws(StoreSurvey.Damage) {
            survey = try StoreSurvey(numbers, open: stores.openForReading)
        } catch {
            if let cause = error.cause as? BackendError, cause.isIncompatible { throw cause }
            found.problems.append(.init(place: "store \(error.number)", text: MemberFiles.text(error.cause)))
            return (nil, false)
        }
        guard let store = survey.current else {
            guard hasLog || survey.hasIncompleteData else { return (nil, false) }
            for number in survey.incomplete {
                let text = "it is cut off or incomplete, and there is no complete store beside it"
                found.problems.append(.init(place: "store \(number)", text: text))
            }
            if numbers.isEmpty { found.problems.append(.init(place: folder, text: "there is a log but no store")) }
            return (nil, false)
        }
        found.storeNumber = store.number
        found.remarks += MemberFiles.remarks(on: survey)
        let place = "store \(store.number)"
        var loaded: Loaded?
        do {
            let usedBytes = store.backend.size.usedBytes
            loaded = try inspectStore(store.reader, store.position, place, usedBytes: usedBytes, into: &found, progress)
        } catch {
            found.problems.append(.init(place: place, text: MemberFiles.text(error)))
        }
        return (loaded, survey.followsSnapshot)
    }

    private static func remarks(on survey: StoreSurvey) -> [String] {
        let incomplete = "is an incomplete copy, as an interrupted snapshot leaves it"
        var facts = survey.incomplete.map { "store \($0) \(incomplete)" }
        facts += survey.unreadable.map { "store \($0) cannot be read, but a newer one is there" }
        facts += survey.superseded.map { "another store, \($0), is left from a snapshot" }
        return facts.map { $0 + ": the next successful start removes it" }
    }

    /// Without the path, which the problem's place replaces.
    private static func text(_ error: any Error) -> String {
        if let error = error as? BackendError, error.isDamage { return error.message }
        return "\(error)"
    }

    private func inspectStore(_ reader: any BackendReader, _ position: SnapshotMetadata, _ place: String, usedBytes: Int64, into found: inout MemberInspection,
                              _ progress: (Double) -> Void) throws -> Loaded? {
        // Records are not counted in advance; a guess from the file's size is good enough for a progress line.
        let expected = max(1, Double(usedBytes) / 300)
        let inspection = try StoreInspection.run(reader) { progress(min(0.9, Double($0) / expected)) }
        found.store = inspection
        for problem in inspection.problems { found.problems.append(.init(place: place, text: problem)) }
        if inspection.problemCount > inspection.problems.count {
            found.problems.append(.init(place: place, text: "and \(inspection.problemCount - inspection.problems.count) more of the kind"))
        }
        // The tables that nobody walked so far; reading is verifying.
        for table in Table.allCases where table != .key && table != .lease { try reader.scan(table, from: []) { _, _ in true } }
        let hash = try reader.get(.meta, MetaKey.stateHash) { $0.count }
        let state: ReplicaState
        do {
            state = try ReplicaState.load(from: reader)
        } catch {
            // What is wrong with keys and leases is told above, in more words.
            if case .corrupt(let table, _) = error, table != .lease { throw error }
            guard inspection.problemCount > 0 else { throw error }
            return nil
        }
        return Loaded(position: position, state: state, place: place, hasStateHash: hash == 8)
    }

    /// What the small tables say of each other.
    private func inspectState(_ loaded: Loaded, into found: inout MemberInspection) {
        func problem(_ text: String) { found.problems.append(.init(place: loaded.place, text: text)) }
        let state = loaded.state
        found.applied = state.applied
        found.stateHash = state.stateHash
        found.members = state.membership.members
        if !loaded.hasStateHash { problem("table meta: the state hash is missing") }
        if (state.applied.index == .zero) != (state.applied.term == .zero) {
            problem("table meta: applied entry \(state.applied.index.rawValue) of term \(state.applied.term.rawValue)")
        }
        if let identity = found.identity, state.membership.isRemoved(identity.member) {
            return found.remarks.append("this member was removed from its cluster and cannot come back: its data is of no use any more")
        }
        let members = state.membership.members
        if state.applied == .zero, members.isEmpty, state.configuration.everyone.isEmpty {
            return found.remarks.append("this member has not joined its cluster yet")
        }
        // Who leaves, or comes, belongs to one of the two for a while.
        guard !state.configuration.isJoint else { return }
        let configured = state.configuration.everyone
        for member in members where !configured.contains(member.id) { problem("member \(member.id) is in the list of members but has no part in the consensus") }
        for id in configured {
            guard let member = members.first(where: { $0.id == id }) else {
                problem("member \(id) takes part in the consensus but is not in the list of members")
                continue
            }
            let learns = state.configuration.learners.contains(id)
            if member.isLearner != learns {
                problem("member \(id) is a \(member.isLearner ? "learner" : "voter") in the list of members and a \(learns ? "learner" : "voter") in the consensus")
            }
        }
        if state.configuration.voters.isEmpty { problem("the consensus has no voters") }
        if let identity = found.identity, !members.contains(where: { $0.id == identity.member }) {
            problem("the log is that of member \(identity.member), who is not in the list of members")
        }
    }

    // MARK: Both together

    private func inspectFit(_ log: StoredLog, _ loaded: Loaded, followsSnapshot: Bool, into found: inout MemberInspection) {
        let applied = loaded.state.applied
        func problem(_ text: String) { found.problems.append(.init(place: logDirectory, text: text)) }
        if applied.index < log.start.index {
            return problem("the log begins behind entry \(log.start.index.rawValue), but the store holds only what was applied up to entry \(applied.index.rawValue)")
        }
        if log.term(at: applied.index) == applied.term { return }
        if followsSnapshot, applied.index > log.start.index {
            return found.remarks.append("the store comes from a snapshot that the log has not followed yet: the next start does that")
        }
        if let term = log.term(at: applied.index) {
            problem("entry \(applied.index.rawValue) is of term \(term.rawValue), but the store has applied one of term \(applied.term.rawValue)")
        } else {
            problem("the log ends at entry \(log.last.index.rawValue), but the store has applied entry \(applied.index.rawValue): the log has lost what it had acknowledged")
        }
    }
}

extension RecoveredLog {
    /// Nil for entries that are not there.
    func term(at index: LogIndex) -> Term? {
        if index == start.index { return start.term }
        guard index > start.index, let first = entries.first?.index, index >= first, index <= entries[entries.count - 1].index else { return nil }
        return entries[Int(index.rawValue - first.rawValue)].term
    }
}
