import QuarterdeckModel

/// The newest lines of a watch are listed even if their keys are busy. They fold when newer ones take their rows.
struct RecentLines: Sendable {
    /// In a flood, the list moves at most so often.
    fileprivate static let interval: TimeSpan = .milliseconds(250)
    /// The search for lines that are not hidden ends after so many.
    fileprivate static let scanLimit = 2_000

    fileprivate(set) var numbers: Set<Int> = []
    /// The log, the room and the selection for which `numbers` are right.
    fileprivate var stamp: [Int] = []
    fileprivate var nextAt = Moment(milliseconds: 0)
    /// When newer lines will be listed. nil: none waits.
    fileprivate(set) var due: Moment?

    /// Lines from this number on have arrived since `numbers` were chosen.
    var end: Int { stamp.first ?? 0 }
}

extension WatchSession {
    /// Lists the newest lines. They get half of the rows, and all rows that the rare changes do not need.
    /// - Parameter rows: of the panel that shows the list.
    mutating func listRecent(rows: Int, isPreview: Bool, at now: Moment) {
        let listed: Int = isPreview ? previewRows(rows + recent.numbers.count).count : list.lines.count
        let others: Int = min(rows, listed - recent.numbers.count)
        let stamp: [Int] = [log.nextNumber, others, rows, listingCount, families.mutedCount]
        recent.due = nil
        guard stamp != recent.stamp, !list.isHeld || !selection.folds else { return }
        if now < recent.nextAt, recent.nextAt.since(now) <= RecentLines.interval,
            stamp.dropFirst(2) == recent.stamp.dropFirst(2)
        {
            return recent.due = recent.nextAt
        }
        (recent.nextAt, recent.stamp) = (now.later(by: RecentLines.interval), stamp)
        let newest = selection.folds ? newestLines(max((rows + 1) / 2, rows - max(0, others))) : []
        unjudged += recent.numbers.symmetricDifference(newest).sorted()
        recent.numbers = newest
        if selection.folds { list.showNewLines() }
    }

    private func newestLines(_ count: Int) -> Set<Int> {
        var work = 0
        var numbers: Set<Int> = []
        for line in log.lines.suffix(RecentLines.scanLimit).reversed() {
            guard numbers.count < count, line.number >= selection.firstLine else { break }
            if line.changes.contains(where: { passes($0, in: line, work: &work) }) { numbers.insert(line.number) }
        }
        return numbers
    }
}
