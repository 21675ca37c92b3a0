import QuarterdeckModel

/// Findings in the order in which they were added. One that continues an earlier one of the same kind and member becomes part of it.
struct FindingList {
    private struct Subject: Hashable {
        var kind: Finding.Kind
        var member: String?
    }

    private(set) var all: [Finding] = []
    /// The place of the newest finding of each subject.
    private var newest: [Subject: Int] = [:]

    /// - Returns: its place in `all`.
    @discardableResult
    mutating func add(_ finding: Finding) -> Int {
        let subject = Subject(kind: finding.kind, member: finding.member)
        guard let place = newest[subject], FindingList.continues(finding, all[place]) else {
            all.append(finding)
            newest[subject] = all.count - 1
            return all.count - 1
        }
        all[place].extend(by: finding)
        return place
    }

    func newest(_ kind: Finding.Kind, of member: String?) -> Finding? {
        newest[Subject(kind: kind, member: member)].map { all[$0] }
    }

    mutating func end(_ place: Int, at moment: Moment) {
        (all[place].until, all[place].isOver) = (max(moment, all[place].from), true)
    }

    private static func continues(_ next: Finding, _ last: Finding) -> Bool {
        switch next.kind {
        case .election, .transfer, .change, .omission, .stopSignal: false
        // Two files may report one start.
        case .restart: next.from.since(last.from).magnitude <= .seconds(1)
        case .gap, .noPath, .defragmentation, .snapshot: next.from.since(last.until) <= .milliseconds(1_500)
        case .slowReads, .slowCalls: next.from.since(last.until) <= .seconds(2) && last.from.since(next.until) <= .seconds(2)
        case .slowWrites, .failedCalls, .diskFull: next.from.since(last.until) <= .seconds(6)
        // A harmless fsync must not lengthen the time of a stall.
        case .slowFsync: next.isHarm == last.isHarm && next.from.since(last.until) <= .seconds(6)
        // Measurements come every five seconds, and one may be good between two bad ones.
        case .slowCommit, .slowLinks, .slowApplies, .lateHeartbeats, .compaction, .logError, .failedWrites,
            .refusedCalls:
            next.from.since(last.until) <= .seconds(12)
        case .stalledReads: next.from.since(last.until).milliseconds <= StalledRead.limitMilliseconds + 500
        // A state continues in the next file, or after a poll that saw something else.
        case .noAnswer, .down, .silent, .unseen, .cutOff, .noLeader, .noSpace, .corrupt, .nearlyFull, .clocks,
            .unreached, .failedCheck, .loginRefused:
            next.from.since(last.until).milliseconds <= (last.isOver ? 1_000 : 12_000)
        }
    }
}

extension Finding {
    fileprivate mutating func extend(by next: Finding) {
        (from, until, isOver) = (min(from, next.from), max(until, next.until), next.isOver)
        if let counted = Finding.counted(kind, member, figure + next.figure) {
            (figure, text) = (figure + next.figure, counted)
        } else if next.figure > figure {
            (figure, text) = (next.figure, next.text)
        }
    }

    /// The text of a finding whose figure is a count. nil: its figure is a measurement.
    static func counted(_ kind: Kind, _ member: String?, _ count: Int64) -> String? {
        let name = member ?? "a member"
        return switch kind {
        case .slowApplies: "\(name) took too long for \(Format.plural(count, "request"))"
        case .lateHeartbeats: "\(name) sent \(Format.plural(count, "heartbeat")) too late"
        case .failedCalls: "\(name) answered \(Format.plural(count, "call")) with an error"
        case .failedWrites: "\(Format.plural(count, "proposal")) failed: writes were not committed in time"
        case .refusedCalls: "the members refused \(Format.plural(count, "call")), far more than usual"
        case .compaction:
            count == 1 ? "the history was compacted" : "the history was compacted at least \(count) times in a row"
        default: nil
        }
    }

    /// Whether it held at some time of this span.
    func touches(_ span: ClosedRange<Moment>) -> Bool { from <= span.upperBound && until >= span.lowerBound }
}

extension [Finding] {
    func of(_ kinds: Finding.Kind...) -> [Finding] { filter { kinds.contains($0.kind) } }

    /// Findings with the same start keep their order.
    var byStart: [Finding] { sorted { $0.from < $1.from } }
}
