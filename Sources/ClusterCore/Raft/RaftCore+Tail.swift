import Base

// The end of the log and the timer, for a console that draws them. Nothing here changes the core.
extension RaftCore {
    package var lastPosition: LogPosition { log.last }
    package var vote: MemberID { hardState.vote }

    /// nil for a leader and a learner.
    package var electionTimer: (deadline: Instant, length: TimeSpan)? {
        role != .leader && mayCampaign ? (electionDeadline, electionSpan) : nil
    }

    /// nil if the entry is not in memory.
    package func entry(at index: LogIndex) -> Entry? {
        index >= log.firstIndex && index <= log.last.index ? log.entry(at: index) : nil
    }

    /// Whether another entry has replaced this one, or the log has become shorter.
    package func hasLost(_ position: LogPosition) -> Bool {
        position.index >= log.start.index && !log.holds(position)
    }

    /// The first known entry of each of the last terms, ascending.
    package func termStarts(limit: Int) -> [LogPosition] {
        let oldest = max(log.start.index, LogIndex(1))
        var starts: [LogPosition] = []
        var index = log.last.index
        while index >= oldest, starts.count < limit, let term = log.term(at: index), term > .zero {
            let before = log.lastIndex(withTermAtMost: Term(term.rawValue - 1), upTo: index)
            let first = max(before.next, oldest)
            starts.append(LogPosition(index: first, term: term))
            index = first.previous
        }
        return starts.reversed()
    }
}
