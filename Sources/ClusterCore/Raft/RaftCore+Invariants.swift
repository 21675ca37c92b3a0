import Base

extension RaftCore {
    /// The first invariant of `DESIGN.md` that does not hold. It walks the log in memory, so it is for the simulator
    /// and for tests. Call it after `flush`.
    package var brokenInvariant: String? {
        let order = [oldestPosition.index, log.start.index, applied, handedOut, min(commit, durable), log.last.index]
        guard zip(order, order.dropFirst()).allSatisfy(<=), max(commit, durable) <= log.last.index else {
            return "oldest, start, applied, handed out, committed and last entry are \(order.map(\.rawValue))"
        }
        if stored.last != log.start { return "the files' entries do not end where those in memory begin" }
        var accounts = [
            (name: "applied", counted: appliedBytes, from: log.firstIndex, through: applied),
            ("unapplied", unappliedBytes, applied.next, handedOut),
            ("backlog", backlogBytes, handedOut.next, commit),
            ("all", log.bytes, log.firstIndex, log.last.index),
        ]
        if role == .leader { accounts.append(("uncommitted", lead.uncommittedBytes, commit.next, log.last.index)) }
        for (name, counted, from, through) in accounts {
            let bytes = log.cost(from: from, through: through)
            if bytes != counted { return "\(name) entries have \(bytes) bytes, and \(counted) are counted" }
        }
        if unappliedBytes > options.maxUnappliedBytes, applied.next < handedOut {
            return "\(unappliedBytes) bytes are handed out, and the limit is \(options.maxUnappliedBytes)"
        }
        if term > .zero, electionSpan < options.electionTimeout {
            return "the election timeout is \(electionSpan.milliseconds) ms in term \(term.rawValue)"
        }
        return nil
    }
}
