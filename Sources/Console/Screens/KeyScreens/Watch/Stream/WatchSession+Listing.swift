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
        (awaitingWriter, matchingFamilies, unfilteredCount) = ([], [], 0)
    }

    private var uncleared: ArraySlice<StreamLine> { log.lines.drop { $0.number < selection.firstLine } }

    /// The burst that a line stands for.
    func burst(in row: StreamList.Row?) -> Burst? { row.flatMap { log[$0.line]?.note?.burst } }

    /// Where all events are listed, their burst needs no row.
    private func isWanted(_ burst: Burst) -> Bool {
        selection.folds && (selection.showsOwn || !burst.isOwn) && families[burst.family]?.isMuted != true
            && selection.filter.passes(FilterRow(keys: [burst.name.bytes], kind: burst.kind))
    }

    /// Judges one slice of the waiting lines.
    /// - Returns: the oldest line that has just arrived and is listed.
    mutating func judge() -> Int? {
        let (needsWriter, folds) = (selection.filter.needsWriter, selection.folds)
        let isFiltered = !selection.filter.terms.isEmpty
        var (work, arrival) = (0, Int?.none)
        while work < Self.sliceWork, let number = unjudged.popLast() {
            guard let line = log[number], number >= selection.firstLine else { continue }
            work += Self.eventWork * line.changes.count
            if needsWriter, line.note == nil, line.writer.isOpen {
                awaitingWriter.append(number)
                continue
            }
            var isListed = line.note.map { note in note.burst.map { isWanted($0) } ?? true } ?? false
            for change in line.changes where isWanted(change) {
                let isRow = !(folds && change.isFolded)
                guard isRow && !isListed || isFiltered && !matchingFamilies.contains(change.family),
                    selection.filter.passes(change, in: line, work: &work)
                else { continue }
                if isFiltered { matchingFamilies.insert(change.family) }
                if isRow { isListed = true }
            }
            list.set(number, isListed: isListed || folds && recent.numbers.contains(number))
            guard line.isNew else { continue }
            log.update(number) { $0.isNew = false }
            if isListed, line.note == nil, !line.isPast { arrival = min(number, arrival ?? number) }
        }
        return arrival
    }

    /// Whether a change is neither hidden nor muted.
    func isWanted(_ change: KeptChange) -> Bool {
        if let burst = selection.burst { return change.burst == burst.id }
        if let id = selection.family { return change.family == id && families[id]?.covers(change.event.key) == true }
        return (selection.showsOwn || !change.isOwn) && !families.isMuted(change)
    }

    /// The indexes of the changes that a line's row stands for.
    func listedChanges(of line: StreamLine) -> [Int] {
        guard line.changes.count > 1 else { return Array(line.changes.indices) }
        var work = 0
        let passing = line.changes.indices.filter {
            isWanted(line.changes[$0]) && selection.filter.passes(line.changes[$0], in: line, work: &work)
        }
        let rare = passing.filter { !line.changes[$0].isFolded }
        return selection.folds && !rare.isEmpty ? rare : passing
    }

    /// The kept events that pass the filter, folded or not, oldest first.
    var passingChanges: [KeptChange] {
        var work = 0
        return uncleared.flatMap { line in
            line.changes.filter { isWanted($0) && selection.filter.passes($0, in: line, work: &work) }
        }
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
