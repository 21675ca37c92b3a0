import Base
import QuarterdeckLedger
import QuarterdeckModel

/// A sign that a program does not work as its author meant. A program that has ended has none.
package struct ClientTrouble: Hashable, Sendable {
    /// The worst first.
    package enum Kind: String, CaseIterable, Hashable, Sendable {
        case lostConnection = "lost-connection"
        case v2API = "v2-api"
        case lostWatch = "lost-watch"
        case lostLease = "lost-lease"
        case silent
        case failing
        case laggingWatch = "lagging-watch"
        case refusedLogins = "refused-logins"
        case relisting
    }

    /// It stays the same while the trouble lasts, although its texts change.
    package struct ID: Hashable, Sendable {
        let kind: Kind
        let program: ProgramSource
        let subject: String
    }

    package var kind: Kind
    package var program: ProgramSource
    /// The range or the lease, if a program can have several troubles of its kind.
    var subject: String = ""
    /// From the longest to the shortest.
    package var texts: [String]
    /// The time in which it began. nil: the speed of the cluster cannot cause it.
    package var onset: ClosedRange<Moment>?

    package var id: ID { ID(kind: kind, program: program, subject: subject) }
    package var text: String { texts[0] }
    /// Its calls do not reach the cluster.
    package var isAbsence: Bool { kind == .lostConnection || kind == .silent }
}

extension ProgramReport {
    /// nil: it has not called the v2 API, or has made another call since and so has found the v3 API.
    package var lastV2Call: CallRecord? {
        calls.last.flatMap { $0.failure == LedgerConnection.Failure.noV2 ? $0 : nil }
    }
}

extension ClientProgram {
    /// etcd's Go client opens a watch again within this time, also during an election.
    private static let watchGrace = TimeSpan.seconds(5)
    private static let watchLag = TimeSpan.seconds(3)
    /// A lost watch or lease stays in the headline for this long.
    private static let memory = TimeSpan.minutes(10)

    package func troubles(at now: Moment, in cluster: ClientSurroundings = ClientSurroundings()) -> [ClientTrouble] {
        guard !isObserver else { return [] }
        let outage = absenceTrouble(at: now, in: cluster) ?? failureTrouble(at: now, in: cluster)
        var troubles = outage.map { [$0] } ?? []
        guard report.summedPrograms == 0, isPresent(at: now) else { return troubles }
        func add(
            _ kind: ClientTrouble.Kind, of subject: String = "", _ fact: String, _ detail: String,
            onset: ClosedRange<Moment>? = nil
        ) {
            let start = "\(label) \(fact)"
            let texts = [start + detail + ".", start + "."]
            troubles.append(ClientTrouble(kind: kind, program: id, subject: subject, texts: texts, onset: onset))
        }
        func age(_ start: Moment) -> String { Format.age(time.nodeTime(from: start, to: now)) }
        if let call = report.lastV2Call, now.since(call.start) < .minutes(1) {
            let texts = ClientText.v2Sentences(about: label)
            troubles.append(ClientTrouble(kind: .v2API, program: id, texts: texts, onset: nil))
        }
        let recent = Self.watchGrace...Self.memory
        for watch in lostWatches where recent.contains(time.nodeTime(from: watch.end, to: now)) {
            let range = ClientText.range(watch.key, watch.rangeEnd)
            add(
                .lostWatch, of: range, "has not watched \(range) for \(age(watch.end))",
                ": \(ClientText.safe(watch.endReason))", onset: watch.end...watch.end)
        }
        if let lease = lostLease(at: now) {
            let (name, ttl) = (Format.hex(lease.id), Format.period(lease.ttl))
            let keys = lease.keys.first.map { ", with \(Format.text($0.wrappedValue))" } ?? ""
            let life: TimeSpan = lease.ttl.clamped(to: .zero ... .seconds(86_400))
            let onset = lease.lastRenewal...max(lease.lastRenewal, time.moment(life, after: lease.lastRenewal))
            if lease.state == .gone {
                let deleted: String = lease.keys.first.map { "; \(Format.text($0.wrappedValue)) was deleted" } ?? ""
                add(
                    .lostLease, of: name, "lost its lease (TTL \(ttl)) and did not get a new one", deleted, onset: onset
                )
            } else {
                add(
                    .lostLease, of: name, "has not renewed its lease of \(ttl) for \(age(lease.lastRenewal))", keys,
                    onset: onset)
            }
        }
        for watch in openWatches {
            guard let start = watch.lagStart, time.nodeTime(from: start, to: now) >= Self.watchLag else { continue }
            let range = ClientText.range(watch.key, watch.rangeEnd)
            add(.laggingWatch, of: range, "is \(age(start)) behind on \(range)", ": its watch lacks \(watch.lagText)")
        }
        if report.refusedLogins >= 5, now.since(report.lastRefusedLogin) < .seconds(30) {
            add(
                .refusedLogins, "was refused \(Format.count(report.refusedLogins)) logins in a row",
                ": wrong user or password")
        }
        for listing in report.listings where listing.count >= 10 && now.since(listing.lastRead) < .seconds(10) {
            let range: String = ClientText.range(listing.key, listing.rangeEnd)
            let fact: String = "has listed \(range) \(Format.count(listing.count)) times"
            add(
                .relisting, of: range, "\(fact) in \(Format.age(now.since(listing.start)))",
                ", \(Format.bytes(listing.bytes)) each. A watch is cheaper")
        }
        return troubles
    }

    /// Most programs are idle at times, so a silence counts only with a fault or a lost connection. Without a fault,
    /// the program may have ended on another machine, so it leaves the headline sooner.
    private func absenceTrouble(at now: Moment, in cluster: ClientSurroundings) -> ClientTrouble? {
        guard !report.hasEnded, let absence = absence(at: now) else { return nil }
        let usual = rhythm.usualPause ?? .zero
        let start = absence.time.lowerBound
        let isExplained: Bool = cluster.hasFault(of: self, by: time.moment(usual * 2 + .seconds(5), after: start))
        let longest: TimeSpan = isExplained ? Self.memory : .minutes(1)
        guard isExplained || absence.hasLostConnection, (.seconds(1)...longest).contains(absence.length) else {
            return nil
        }
        let kind: ClientTrouble.Kind = absence.hasLostConnection ? .lostConnection : .silent
        let onset = start...max(start, time.moment(usual * 2 + .seconds(1), after: start))
        return ClientTrouble(kind: kind, program: id, texts: sentences(about: absence, in: cluster), onset: onset)
    }

    /// Its calls still go to a node that has failed, and wait or fail there.
    private func failureTrouble(at now: Moment, in cluster: ClientSurroundings) -> ClientTrouble? {
        guard isPresent(at: now), cluster.hasFailedNode(of: self, by: now) else { return nil }
        let start = now.earlier(by: .seconds(5))
        let failed = report.failedCalls.filter { $0.end > start && cluster.failures[$0.member] != nil }
        let fact: String
        // The failure itself ends the calls that are open, so one moment of failures is not a trouble.
        if let last = failed.last, time.nodeTime(from: failed[0].end, to: last.end) > .milliseconds(500),
            let name = cluster.names[last.member], let state = cluster.failures[last.member]
        {
            fact = "Calls of \(label) still go to \(name), which \(state), and fail."
        } else if let wait = report.waitStart.map({ time.nodeTime(from: $0, to: now) }), wait >= .seconds(1) {
            fact = "A call of \(label) has waited \(Format.age(wait))."
        } else {
            return nil
        }
        let advised = cluster.advice(for: self).map { ["\(fact) \($0.remedy)"] } ?? []
        return ClientTrouble(kind: .failing, program: id, texts: advised + [fact], onset: start...now)
    }

    /// A lease that it kept alive, and that no later one has replaced, with keys if it had some. A lease that the
    /// program never tried to renew only limits the life of a key.
    func lostLease(at now: Moment) -> LeaseReport? {
        let hasRenewedLostLease = report.failures.contains { $0.message == LedgerConnection.Failure.leaseGone }
        return report.leases.last { lease in
            let isLost =
                lease.state == .gone
                || lease.state == .granted && time.isOverdue(lease, at: now.earlier(by: .seconds(1)))
            let isKept = lease.renewals > 0 || lease.state == .gone && hasRenewedLostLease
            guard isLost, isKept, time.nodeTime(from: lease.lastRenewal, to: now) < Self.memory else { return false }
            return !report.leases.contains { other in
                other.start > lease.lastRenewal && other.id != lease.id
                    && (other.renewals > 0 || !time.isOverdue(other, at: now))
                    && (lease.keys.isEmpty || !other.keys.isEmpty)
            }
        }
    }
}

extension ClientBook {
    /// The worst first.
    package func troubles(at now: Moment, in cluster: ClientSurroundings = ClientSurroundings()) -> [ClientTrouble] {
        let all = programs.flatMap { $0.troubles(at: now, in: cluster) }
        return all.isEmpty ? [] : ClientTrouble.Kind.allCases.flatMap { kind in all.filter { $0.kind == kind } }
    }
}
