import QuarterdeckModel

/// Decides when the observer logs in. Its other probes wait for that only briefly: a login needs a quorum and the
/// right password, and the observer has to work without both.
struct Login: Sendable {
    /// The longest time for which other probes wait.
    private static let timeoutMilliseconds: Int64 = 2_000
    /// A login costs a member a password hash, and the cluster an entry.
    private static let intervalMilliseconds: Int64 = 5 * 60_000
    /// The pause between logins doubles up to these limits. A cluster that has its quorum back should be seen soon.
    private static let longestPause: (refused: Int64, noResponse: Int64) = (60_000, 4_000)
    /// A member of etcd rejects a new token until it has applied that login. It gets this time for that.
    private static let applyMilliseconds: Int64 = 400

    /// False: a certificate names the user, or nothing does.
    let hasPassword: Bool
    /// nil: no login has ended yet.
    private(set) var last: (outcome: Outcome<Void>, at: Moment)?
    /// Probes up to this mark have carried an older token.
    private var mark = 0
    /// Logins since the members last accepted the token.
    private var tries = 0
    private var failures = 0
    private var isTokenStale = false
    /// The last rejection of a token that was still new.
    private var earlyRejection: Moment?

    init(hasPassword: Bool) { self.hasPassword = hasPassword }

    var hasFailed: Bool { failures > 0 }
    var refusedPassword: String? { last?.outcome.refusal.flatMap { $0.cause == .password ? $0.reason : nil } }
    /// Other probes would only be refused now.
    var isAwaited: Bool { hasPassword && (last == nil || isTokenStale) }

    private var pauseMilliseconds: Int64 {
        let limit = hasFailed && refusedPassword == nil ? Self.longestPause.noResponse : Self.longestPause.refused
        return tries == 0 ? 0 : min(limit, 500 << min(tries, 16))
    }

    mutating func sendIfDue(_ schedule: inout Schedule) {
        guard hasPassword else { return }
        let pause = hasFailed ? pauseMilliseconds : Self.intervalMilliseconds
        if !schedule.isOpen(.login), isTokenStale || schedule.hasPassed(pause, since: last?.at) {
            schedule.send(.login)
        }
        // It may still succeed.
        if isAwaited, !delays(&schedule) { take(.noResponse(Silence(.unknown, "no answer yet")), schedule) }
    }

    /// Whether a login is in progress, and other probes should wait for it.
    func delays(_ schedule: inout Schedule) -> Bool {
        schedule.isOpen(.login) && !schedule.hasPassed(Self.timeoutMilliseconds, since: schedule.sentAt(.login))
    }

    /// Whether probes should wait for a member that may not have applied the login. Each pause doubles the token's age.
    func pauses(_ schedule: inout Schedule) -> Bool {
        guard let last, let earlyRejection else { return false }
        let pause = earlyRejection.since(last.at).milliseconds.clamped(to: 10...Self.applyMilliseconds)
        return !schedule.hasPassed(pause, since: earlyRejection)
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

    /// Tokens expire, so the first rejection only leads to another login. A new token is only tried again.
    /// - Returns: whether the probe should be sent again.
    mutating func excuses(_ refusal: Refusal, of probe: Probe, _ schedule: Schedule) -> Bool {
        guard hasPassword, isTokenRejected(by: refusal) else { return false }
        if isAwaited || !schedule.wasSent(probe, after: mark) { return true }
        if let last, let sentAt = schedule.sentAt(probe),
            (0..<Self.applyMilliseconds).contains(sentAt.since(last.at).milliseconds)
        {
            earlyRejection = schedule.now
            return true
        }
        isTokenStale = last.map { !(0..<pauseMilliseconds).contains(schedule.now.since($0.at).milliseconds) } ?? false
        return isTokenStale
    }

    mutating func check(_ members: [ProbedMember], into checks: inout RoundChecks) {
        guard let last else { return }
        if let reason = refusedPassword { return checks.add(.login, .unchecked, [], reason, at: last.at) }
        if let reason = last.outcome.failure {
            return checks.add(.login, failures > 1 ? .fails : .open, [], "the login does not succeed (\(reason))")
        }
        // Its time is left out, because it would be the age of the whole claim.
        checks.add(.login, .holds, [], "the members accept the login")
        if !members.contains(where: { $0.endpointStatus?.read?.refusal.map(isTokenRejected) == true }) { tries = 0 }
    }
}
