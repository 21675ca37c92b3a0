import Base

/// The one account of a fault, an election or a member's absence: what was done, and what the programs suffered.
public struct HarmAccount: Hashable, Codable, Sendable {
    /// A fault that was switched on, or a move of the leadership.
    package struct Act: Hashable, Codable, Sendable {
        package var text: String
        /// The step of a scenario that repeats it: `fault`, and `kill leader`.
        package var step: String
        package var phrase: String
        package var by: String
        package var since: Moment
        /// nil: it lasts. It equals `since` for one that happens once.
        package var until: Moment?

        package init(text: String, step: String, phrase: String, by: String, since: Moment, until: Moment? = nil) {
            (self.text, self.step, self.phrase, self.by) = (text, step, phrase, by)
            (self.since, self.until) = (since, until)
        }
    }

    package struct Note: Hashable, Codable, Sendable {
        package var at: Moment
        package var text: String

        package init(at: Moment, text: String) { (self.at, self.text) = (at, text) }
    }

    /// It identifies the account, which a later one of the same start replaces.
    package var start: Moment
    /// The harm that began until then counts, for as long as it lasts.
    package var end: Moment
    package var isFinal: Bool = false
    /// `n1 killed`.
    package var title: String
    package var acts: [Act] = []
    package var elections: [Note] = []
    /// The leader before it.
    package var leader: String?
    package var nodeCount: Int = 0
    /// The worst first.
    package var programs: [ProgramHarm] = []
    /// Not nil: the members keep no statistics of their clients.
    package var outside: OutsideHarm?
    /// The newest revisions before it, and at its end.
    package var firstRevision: Revision?
    package var lastRevision: Revision?
    /// A line for each key or directory that changed in these. nil: they were not read.
    package var keys: [String]?

    package init(_ title: String, at start: Moment) {
        (self.title, self.start, end) = (title, start.wholeMilliseconds, start.wholeMilliseconds)
    }

    /// Until its last fault was healed.
    package var span: ClosedRange<Moment> { start...acts.compactMap(\.until).reduce(max(start, end), max) }

    /// A line for each program that had errors or stalls, or one with the evidence from outside.
    package var lines: [String] {
        let facts: [String] = programs.filter { $0.outcome >= .harmed }.map(\.fact)
        return (facts + (outside?.hasHarm == true ? outside?.texts.prefix(1) ?? [] : [])).map { "\(title): \($0)" }
    }

    package var rows: [ProgramHarm.Row] { programs.map { $0.row(after: title) } }

    var bounded: HarmAccount {
        var result: HarmAccount = self
        (result.start, result.end) = (start.bounded, end.bounded)
        for index in acts.indices {
            result.acts[index].since = acts[index].since.bounded
            result.acts[index].until = acts[index].until.map { max($0, acts[index].since).bounded }
        }
        for index in elections.indices { result.elections[index].at = elections[index].at.bounded }
        for index in programs.indices {
            result.programs[index].failedCount = programs[index].failedCount.clamped(to: Bounds.count)
        }
        return result
    }
}

extension [HarmAccount] {
    /// Adds an account by its start, or replaces an earlier form of it.
    package mutating func update(_ account: HarmAccount) {
        let place: Int = lastIndex { $0.start <= account.start }.map { $0 + 1 } ?? 0
        guard place > 0, self[place - 1].start == account.start else { return insert(account, at: place) }
        self[place - 1] = account
    }
}
