import QuarterdeckModel

/// The newest lines of a watch are listed even if their keys are busy. They fold when newer ones take their rows.
struct RecentLines: Sendable {
    /// The list moves at most so often: for each event of a readable stream, and less often in a flood.
    fileprivate static let intervalMilliseconds: (readable: Int64, flood: Int64) = (90, 250)
    /// Events a second that a person can still follow.
    static let readableRate = 10.0
    /// The search for lines that are not hidden ends after so many.
    fileprivate static let scanLimit = 2_000

    fileprivate(set) var numbers: Set<Int> = []
    /// The log, the room and the selection for which `numbers` are right.
    fileprivate var stamp: [Int] = []
    fileprivate var nextAt = Moment(milliseconds: 0)
    /// When newer lines will be listed. nil: none waits.
    fileprivate(set) var due: Moment?
}

extension WatchSession {
    /// Lists the newest lines. They get half of the rows, and all rows that the rare changes do not need.
    /// - Parameter rows: of the panel that shows the list.
    mutating func listRecent(rows: Int, isPreview: Bool, at now: Moment) {
        let stamp = [log.nextNumber, rows, listingCount, families.mutedCount]
        recent.due = nil
        guard stamp != recent.stamp, !list.isHeld || !selection.folds else { return }
        let intervals = RecentLines.intervalMilliseconds
        if now < recent.nextAt, recent.nextAt.since(now).milliseconds <= intervals.flood,
            stamp.dropFirst() == recent.stamp.dropFirst()
        {
            return recent.due = recent.nextAt
        }
        let isFlood = traffic.rates(at: now).events > 2 * RecentLines.readableRate
        recent.nextAt = now.later(by: .milliseconds(isFlood ? intervals.flood : intervals.readable))
        recent.stamp = stamp
        let listed = isPreview ? previewRows(rows + recent.numbers.count).count : list.lines.count
        let others = listed - recent.numbers.count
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
            let isShown = line.changes.contains { isWanted($0) && selection.filter.passes($0, in: line, work: &work) }
            if isShown { numbers.insert(line.number) }
        }
        return numbers
    }
}
