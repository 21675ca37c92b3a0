import QuarterdeckModel

/// The questions that were asked, and the next time at which one is due. A question is open at most once.
///
/// Questions are numbered. A caller that needs an answer from after some event keeps the `mark` of that moment.
struct Schedule: Sendable {
    private struct Entry {
        var number: Int
        var askedAt: Moment
        var isOpen = true
        /// The number of its last asking that has ended.
        var ended: Int
    }

    /// No question is asked again by its last time after a longer pause than this.
    private static let memoryMilliseconds: Int64 = 10 * 60_000

    private var entries: [Question: Entry] = [:]
    private var outbox: [Question] = []
    private var deadline: Moment?
    /// The number of the last question.
    private(set) var mark = 0
    var now: Moment

    init(at now: Moment) { self.now = now }

    var isIdle: Bool { !entries.values.contains(where: \.isOpen) }
    func isOpen(_ question: Question) -> Bool { entries[question]?.isOpen == true }
    func askedAt(_ question: Question) -> Moment? { entries[question]?.askedAt }
    func wasAsked(_ question: Question, after mark: Int) -> Bool { entries[question]?.number ?? 0 > mark }
    func hasEnded(_ question: Question, after mark: Int) -> Bool { entries[question]?.ended ?? 0 > mark }

    // MARK: Asking

    mutating func ask(_ question: Question) {
        guard !isOpen(question) else { return }
        mark += 1
        entries[question] = Entry(number: mark, askedAt: now, ended: entries[question]?.ended ?? 0)
        outbox.append(question)
    }

    /// Asks once in each period. Periods begin at multiples of their length, so all members are asked at one moment.
    mutating func ask(_ question: Question, every period: Int64, delay: Int64 = 0) {
        guard !isOpen(question) else { return }
        let last = askedAt(question).map { Moment(milliseconds: $0.milliseconds / period * period) }
        if hasPassed(period + delay, since: last) { ask(question) }
    }

    /// Asks those that have not ended since `mark`.
    /// - Returns: whether all have.
    mutating func require(_ questions: [Question], after mark: Int) -> Bool {
        let missing = questions.filter { !hasEnded($0, after: mark) }
        for question in missing { ask(question) }
        return missing.isEmpty
    }

    /// If the time has not passed yet, its end becomes a deadline. After the clock was set back, it has passed.
    mutating func hasPassed(_ milliseconds: Int64, since start: Moment?) -> Bool {
        guard let start, (0..<milliseconds).contains(now - start) else { return true }
        let end = start.advanced(byMilliseconds: milliseconds)
        deadline = min(deadline ?? end, end)
        return false
    }

    /// The questions and the earliest deadline since the last call.
    mutating func take() -> (questions: [Question], deadline: Moment?) {
        (exchange(&outbox, with: []), deadline.take())
    }

    // MARK: Ending

    /// - Parameter counts: false: the answer is obsolete, so the question is required again.
    mutating func end(_ question: Question, counts: Bool) {
        guard var entry = entries[question] else { return }
        entry.isOpen = false
        if counts { entry.ended = entry.number }
        entries[question] = entry
    }

    mutating func forgetOldQuestions() {
        entries = entries.filter { [now] in $1.isOpen || now - $1.askedAt < Self.memoryMilliseconds }
    }
}
