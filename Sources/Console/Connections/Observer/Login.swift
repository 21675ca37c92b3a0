import QuarterdeckModel

/// Decides when the observer logs in. Its other questions wait for that only briefly: a login needs a quorum and the
/// right password, and the observer has to work without both.
struct Login: Sendable {
    /// The longest time for which other questions wait.
    private static let patienceMilliseconds: Int64 = 2_000
    /// A login costs a member a password hash, and the cluster an entry.
    private static let periodMilliseconds: Int64 = 5 * 60_000
    /// The pause between logins doubles up to these limits. A cluster that has its quorum back should be seen soon.
    private static let longestPause: (refused: Int64, unanswered: Int64) = (60_000, 4_000)

    /// False: a certificate names the user, or nothing does.
    let hasPassword: Bool
    /// nil: no login has ended yet.
    private(set) var last: (outcome: Outcome<Void>, at: Moment)?
    /// Questions up to this mark have carried an older token.
    private var mark = 0
    /// Logins since the members last accepted the token.
    private var tries = 0
    private var failures = 0
    private var isTokenStale = false

    init(hasPassword: Bool) { self.hasPassword = hasPassword }

    var hasFailed: Bool { failures > 0 }
    var refusedPassword: String? { last?.outcome.refusal.flatMap { $0.cause == .password ? $0.reason : nil } }
    /// Other questions would only be refused now.
    var isAwaited: Bool { hasPassword && (last == nil || isTokenStale) }

    private var pauseMilliseconds: Int64 {
        let limit = hasFailed && refusedPassword == nil ? Self.longestPause.unanswered : Self.longestPause.refused
        return tries == 0 ? 0 : min(limit, 500 << min(tries, 16))
    }

    mutating func ask(_ schedule: inout Schedule) {
        guard hasPassword else { return }
        let pause = hasFailed ? pauseMilliseconds : Self.periodMilliseconds
        if !schedule.isOpen(.login), isTokenStale || schedule.hasPassed(pause, since: last?.at) { schedule.ask(.login) }
        // It may still succeed.
        if isAwaited, !delays(&schedule) { take(.unanswered(Silence(.unknown, "no answer yet")), schedule) }
    }

    /// Whether a login is under way that is worth waiting for.
    func delays(_ schedule: inout Schedule) -> Bool {
        schedule.isOpen(.login) && !schedule.hasPassed(Self.patienceMilliseconds, since: schedule.askedAt(.login))
    }

    mutating func take(_ outcome: Outcome<Void>, _ schedule: Schedule) {
        (last, mark, isTokenStale) = ((outcome, schedule.now), schedule.mark, false)
        tries += 1
        failures = outcome.failure == nil ? 0 : failures + 1
    }

    /// Whether the refusal is the member's fault: the call has carried a token that the cluster gave out.
    func isTokenRejected(by refusal: Refusal) -> Bool {
        !hasFailed && (refusal.cause == .token || refusal.cause == .anonymous && hasPassword)
    }

    /// Tokens expire, so the first rejection only leads to another login.
    /// - Returns: whether the question should be asked again with a newer token.
    mutating func excuses(_ refusal: Refusal, of question: Question, _ schedule: Schedule) -> Bool {
        guard hasPassword, isTokenRejected(by: refusal) else { return false }
        if isAwaited || !schedule.wasAsked(question, after: mark) { return true }
        isTokenStale = last.map { !(0..<pauseMilliseconds).contains(schedule.now - $0.at) } ?? false
        return isTokenStale
    }

    mutating func check(_ sightings: [Sighting], into checks: inout RoundChecks) {
        guard let last else { return }
        if let reason = refusedPassword { return checks.add(.login, .unchecked, [], reason, at: last.at) }
        if let reason = last.outcome.failure {
            return checks.add(.login, failures > 1 ? .fails : .open, [], "the login does not succeed (\(reason))")
        }
        // Its time is left out, because it would be the age of the whole claim.
        checks.add(.login, .holds, [], "the members accept the login")
        if !sightings.contains(where: { $0.visit?.read?.refusal.map(isTokenRejected) == true }) { tries = 0 }
    }
}
