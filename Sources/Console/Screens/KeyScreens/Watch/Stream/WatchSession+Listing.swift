import Base
import DequeModule
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckValues

/// Decides which lines are listed. The work is done in slices, newest first, so that no key press waits for a filter.
extension WatchSession {
    /// One slice takes a few milliseconds. The unit is that of `Filter.passes`.
    private static let sliceWork = 1 << 20
    private static let eventWork = 200

    mutating func relist() {
        list.removeAll()
        listingCount += 1
        unjudged = Deque(uncleared.lazy.map(\.number))
        (awaitingWriter, matchingFamilies, unfilteredCount, runs) = ([], [], 0, [])
    }

    private var uncleared: ArraySlice<StreamLine> { log.lines.drop { $0.number < selection.firstLine } }

    /// Judges one slice of the waiting lines.
    /// - Returns: the oldest line that has just arrived and is listed.
    mutating func judge() -> Int? {
        let (needsWriter, folds) = (selection.filter.needsWriter, selection.folds)
        let isFiltered = !selection.filter.terms.isEmpty
        var (work, arrival, oldest) = (0, Int?.none, Int.max)
        while work < Self.sliceWork, let number = unjudged.popLast() {
            guard let line = log[number], number >= selection.firstLine else { continue }
            work += Self.eventWork * line.changes.count
            if needsWriter, line.note == nil, line.writer.isOpen {
                awaitingWriter.append(number)
                continue
            }
            var (isListed, isAnyPassing) = (line.note != nil, false)
            for (index, change) in line.changes.enumerated() {
                let passes: Bool = passes(change, in: line, work: &work)
                if passes != change.isPassing { log.update(number) { $0.changes[index].isPassing = passes } }
                guard passes else { continue }
                if isFiltered { matchingFamilies.insert(change.family) }
                (isListed, isAnyPassing) = (isListed || !(folds && change.isFolded), true)
            }
            let hasRow: Bool = isListed || isAnyPassing && recent.numbers.contains(number)
            list.set(number, isListed: hasRow)
            log.update(number) { [listingCount] in ($0.listing, $0.isListed, $0.isNew) = (listingCount, hasRow, false) }
            oldest = min(oldest, number)
            if isListed, line.isNew, line.note == nil, !line.isPast { arrival = min(number, arrival ?? number) }
        }
        if oldest < .max { countFolds(from: oldest) }
        return arrival
    }

    /// Whether a change passes the selection, folded or not.
    /// - Parameter work: grows by the cost.
    func passes(_ change: KeptChange, in line: StreamLine, work: inout Int) -> Bool {
        let family: Bool? = selection.family.map {
            change.family == $0 && families[$0]?.covers(change.event.key) == true
        }
        return (family ?? !isHidden(change)) && selection.part?.contains(change.burst, in: line.number) != false
            && selection.filter.passes(change, in: line, work: &work)
    }

    /// The indexes of the changes that a line's row stands for.
    func listedChanges(of line: StreamLine) -> [Int] {
        let omitsFolded: Bool = selection.folds && line.hasRareChange
        return line.changes.indices.filter { line.changes[$0].isPassing && !(omitsFolded && line.changes[$0].isFolded) }
    }

    /// The kept events that pass the filter, folded or not, oldest first.
    var passingChanges: [KeptChange] {
        var work = 0
        return uncleared.flatMap { line in line.changes.filter { passes($0, in: line, work: &work) } }
    }

    /// - Parameter isFocused: the list has the keyboard. It then has all families, and keeps their order.
    mutating func showBusy(isFocused: Bool, at now: Moment) {
        let shown = families.all.values.filter { family in
            guard selection.showsOwn || !family.isOwn else { return false }
            if family.isMuted { return true }
            guard selection.filter.terms.isEmpty || matchingFamilies.contains(family.id) else { return false }
            return isFocused || family.isBusy(at: now)
        }
        busy.show(shown, mayMove: !isFocused, at: now)
        busyStamp = stamp(isFocused)
    }

    /// Between two ticks, only the person's actions change the busy rows.
    mutating func showBusyIfChanged(isFocused: Bool, at now: Moment) {
        if busyStamp != stamp(isFocused) { showBusy(isFocused: isFocused, at: now) }
    }

    private func stamp(_ isFocused: Bool) -> [Int] { [isFocused ? 1 : 0, listingCount, matchingFamilies.count] }

    // MARK: Rows

    /// The newest rows without passing notes, even if the list is held.
    func previewRows(_ count: Int) -> [StreamList.Row] {
        var rows: [StreamList.Row] = []
        for number in list.lines.reversed() {
            if rows.count >= count { break }
            if log[number]?.note?.isPassing != true { rows.append(StreamList.Row(line: number)) }
        }
        return rows
    }

    /// The samples of the busy rows in sight.
    var samplesInSight: [StreamList.Row] {
        busy.panel.rows.dropFirst(busy.panel.top).prefix(busy.panel.visible).compactMap(sampleRow)
    }

    private func sampleRow(of family: Int) -> StreamList.Row? {
        guard let (number, key) = samples[family] ?? families[family]?.newest else { return nil }
        return log[number]?.changes.lastIndex { $0.event.kv.key == key.bytes }.map { .init(line: number, change: $0) }
    }

    func sample(of family: Int) -> (line: StreamLine, change: KeptChange)? {
        guard let row = sampleRow(of: family), let line = log[row.line], let index = row.change else { return nil }
        return (line, line.changes[index])
    }

    /// Leaves out the keys without a kept change.
    func newestChanges(of keys: [Key]) -> [KeptChange] {
        var found: [Key: KeptChange] = [:]
        for change in log.lines.reversed().lazy.flatMap(\.changes) where keys.contains(change.event.key) {
            if found[change.event.key] == nil { found[change.event.key] = change }
            if found.count == keys.count { break }
        }
        return keys.compactMap { found[$0] }
    }

    // MARK: Writers

    /// The ledger answers for so many revisions at a time.
    private static let askedLimit = 512
    /// Enough for three questions.
    private static let responseTimeout: TimeSpan = .milliseconds(1_200)

    /// Takes the writers that have arrived, and chooses the next ones to ask for.
    /// - Parameter wanted: the lines in sight.
    /// - Returns: the revisions whose writers are missing.
    mutating func findWriters(of wanted: [Int], in clients: ClientBook, at now: Moment) -> [Revision] {
        let isFiltered = !selection.filter.terms.isEmpty
        for entry in exchange(&asked, with: []) {
            let author = clients.authors[entry.revision]
            guard author != nil || now.since(entry.at).magnitude >= Self.responseTimeout else {
                asked.append(entry)
                continue
            }
            let writer = author.map { author in
                let name = clients.name(of: author)
                return StreamLine.Writer.known(
                    name: name == ClientProgram.consoleName ? "you" : name, user: ClientText.safe(author.user),
                    at: Moment(microseconds: author.at))
            }
            log.update(entry.line) { line in
                line.writer = writer ?? .unknown
                for index in line.changes.indices where writer != nil { line.changes[index].noteCall() }
            }
            if let name = writer?.name, let family = log[entry.line]?.changes.first?.family {
                writers[family] = writers[family, default: []].filter { $0 != name }.suffix(2) + [name]
            }
            if isFiltered { unjudged.append(entry.line) }
        }
        for number in wanted where asked.count < Self.askedLimit { ask(for: number, at: now) }
        while asked.count < Self.askedLimit, let number = awaitingWriter.popLast() { ask(for: number, at: now) }
        return asked.map(\.revision)
    }

    private mutating func ask(for number: Int, at now: Moment) {
        guard let line = log[number], line.note == nil, case .unasked = line.writer else { return }
        log.update(number) { $0.writer = .asked }
        asked.append((number, line.revision, now))
    }
}
