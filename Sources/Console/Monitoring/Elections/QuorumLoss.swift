import QuarterdeckModel

/// A time in which faults and absences left a leader without a majority.
struct QuorumLoss {
    struct Obstacle {
        var fault: Fault
        var since: Moment
        var until: Moment?
        /// The console's fault behind it.
        var mark: FaultMark?
        /// nil: only the fault is known, and it has the time of its request.
        var absence: ElectionEvidence.Absence?
    }

    /// A fault takes effect within this time of its request. A graceful stop is the slowest.
    private static let effectDelay: ClosedRange<TimeSpan> = .milliseconds(-300) ... .seconds(15)

    /// The obstacle that took the majority away.
    let trigger: Obstacle
    let since: Moment
    private(set) var until: Moment?
    /// The voters that did not run then.
    let stopped: [MemberID]

    /// The last such time that began by `limit`.
    /// - Parameter trustsConsole: also counts the members that only this console has missed.
    static func last(in term: TermEnd, by limit: Moment, trustsConsole: Bool) -> QuorumLoss? {
        let obstacles = obstacles(in: term).filter { trustsConsole || $0.absence?.isCertain != false }
        let times = Set(obstacles.flatMap { [max($0.since, term.start), $0.until ?? .distantFuture] }).subtracting([
            .distantFuture
        ])
        let voters = term.evidence.voters
        var loss: QuorumLoss?
        for time in times.sorted() {
            let active = obstacles.filter { $0.since <= time && time < $0.until ?? .distantFuture }
            var quorum = Quorum()
            quorum.working = Set(voters + [term.leader])
            quorum.apply(active.map(\.fault))
            let reached = voters.count {
                $0 == term.leader || quorum.working.contains($0) && !quorum.isCut(term.leader, $0)
            }
            let isOpen = loss.map { $0.until == nil } ?? false
            if quorum.working.contains(term.leader), reached > voters.count / 2 {
                if isOpen { loss?.until = time }
            } else if !isOpen, time <= limit {
                func rank(_ each: Obstacle) -> (Moment, Int) { (each.since, each.fault.touches(term.leader) ? 1 : 0) }
                guard let trigger = active.max(by: { rank($0) < rank($1) }) else { continue }
                loss = QuorumLoss(
                    trigger: trigger, since: time, stopped: voters.filter { !quorum.working.contains($0) })
            }
        }
        return loss
    }

    private static func obstacles(in term: TermEnd) -> [Obstacle] {
        var found: [Obstacle] = term.evidence.absences.map { absence in
            let node = absence.node
            let fault: Fault =
                absence.state == .down ? .kill(node) : absence.state == .cutOff ? .isolate(node) : .pause(node)
            return Obstacle(fault: fault, since: absence.since, until: absence.until, absence: absence)
        }
        // A leader with a bad disk or slow links may still commit.
        for (mark, until) in term.faults where mark.fault.separatesNodes {
            let effect = mark.fault.downNode.map(Fault.kill) ?? mark.fault
            let place = found.firstIndex {
                $0.mark == nil && $0.fault == effect && effectDelay.contains($0.since.since(mark.at))
            }
            if let place {
                found[place].mark = mark
            } else {
                found.append(Obstacle(fault: mark.fault, since: mark.at, until: until, mark: mark))
            }
        }
        return found.filter { $0.until ?? .distantFuture > term.start }
    }
}

extension TermEnd {
    /// The console's faults that were on during the term, oldest first.
    var faults: [(mark: FaultMark, until: Moment?)] {
        var ends: [Int: Moment] = [:]
        for mark in evidence.marks where !mark.isOn { ends[mark.id] = mark.at }
        return evidence.marks.filter { $0.isOn && $0.at <= end && ends[$0.id] ?? .distantFuture > start }
            .map { ($0, ends[$0.id]) }
    }
}

extension Fault {
    func touches(_ node: MemberID) -> Bool {
        if case .degraded(let from, let to, _) = effect, from == nil || to == nil { return true }
        return nodes.contains(node)
    }
}
