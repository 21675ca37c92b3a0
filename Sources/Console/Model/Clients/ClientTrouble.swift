import Base
import QuarterdeckLedger

/// A sign that a program does not work as its author meant. Only programs that are still present have any.
package struct ClientTrouble: Hashable, Sendable {
    /// The worst first.
    package enum Kind: String, CaseIterable, Hashable, Sendable {
        case lostWatch = "lost-watch"
        case lostLease = "lost-lease"
        case laggingWatch = "lagging-watch"
        case refusedLogins = "refused-logins"
        case relisting
    }

    package var kind: Kind
    package var program: ProgramSource
    package var text: String
    /// For narrow windows.
    package var shortText: String
}

extension ClientProgram {
    /// etcd's Go client opens a watch again within this time, also during an election.
    private static let watchGraceMicroseconds: Int64 = 5_000_000
    private static let lagMicroseconds: Int64 = 3_000_000
    /// A lost watch or lease stays in the headline for this long.
    private static let memoryMicroseconds: Int64 = 600_000_000

    package func troubles(at now: Int64) -> [ClientTrouble] {
        guard !report.isConsole, report.summedPrograms == 0, isPresent(at: now) else { return [] }
        var troubles: [ClientTrouble] = []
        func add(_ kind: ClientTrouble.Kind, _ fact: String, _ detail: String) {
            let start = "\(label) \(fact)"
            troubles.append(ClientTrouble(kind: kind, program: id, text: start + detail + ".", shortText: start + "."))
        }
        func age(_ since: Int64) -> String { Format.age(milliseconds: (now - since) / 1_000) }
        let recent = Self.watchGraceMicroseconds...Self.memoryMicroseconds
        for watch in lostWatches where recent.contains(now - watch.endedAt) {
            let range = ClientText.range(watch.key, watch.rangeEnd)
            add(
                .lostWatch, "has not watched \(range) for \(age(watch.endedAt))",
                ": \(ClientText.safe(watch.endReason))")
        }
        if let lease = lostLease(at: now) {
            let ttl = Format.span(seconds: Int64(lease.ttlSeconds))
            let keys = lease.keys.first.map { ", with \(Format.text($0.wrappedValue))" } ?? ""
            if lease.state == .gone {
                add(.lostLease, "lost its lease of \(ttl) while it ran", keys + ", and has no other")
            } else {
                add(.lostLease, "has not renewed its lease of \(ttl) for \(age(lease.renewedAt))", keys)
            }
        }
        for watch in openWatches where watch.behindSince > 0 && now - watch.behindSince >= Self.lagMicroseconds {
            let range = ClientText.range(watch.key, watch.rangeEnd)
            let count = Format.plural(Int64(watch.behindRevisions), "revision")
            add(.laggingWatch, "is \(age(watch.behindSince)) behind on \(range)", ": its watch lags by \(count)")
        }
        if report.refusedLogins >= 5, now - report.refusedLoginAt < 30_000_000 {
            add(
                .refusedLogins, "was refused \(Format.count(report.refusedLogins)) logins in a row",
                ": wrong user or password")
        }
        for listing in report.listings where listing.count >= 10 && now - listing.lastAt < 10_000_000 {
            let fact =
                "has listed \(ClientText.range(listing.key, listing.rangeEnd)) \(Format.count(listing.count)) times"
            add(
                .relisting, "\(fact) in \(age(listing.since))",
                ", \(Format.bytes(listing.bytes)) each. A watch is cheaper")
        }
        return troubles
    }

    /// A lease that it kept alive, and that no later one has replaced. Leases that were never renewed only limit the
    /// life of a key.
    private func lostLease(at now: Int64) -> LeaseReport? {
        report.leases.last { lease in
            let isLost = lease.state == .gone || lease.state == .granted && lease.isOverdue(at: now - 1_000_000)
            guard isLost, lease.renewals > 0, now - lease.renewedAt < Self.memoryMicroseconds else { return false }
            return !report.leases.contains { other in
                other.grantedAt > lease.renewedAt && other.id != lease.id
                    && (other.renewals > 0 || !other.isOverdue(at: now))
            }
        }
    }
}

extension ClientBook {
    /// The worst first.
    package func troubles(at now: Int64) -> [ClientTrouble] {
        let all = programs.flatMap { $0.troubles(at: now) }
        return all.isEmpty ? [] : ClientTrouble.Kind.allCases.flatMap { kind in all.filter { $0.kind == kind } }
    }

    /// The locks of a program whose leases live. A queued key holds its lock if no other is before it.
    package func locks(of program: ClientProgram, at now: Int64) -> [(lock: LockReport, isHeld: Bool)] {
        func lives(_ lock: LockReport, _ owner: ClientProgram) -> Bool {
            let known = ([owner] + programs).lazy.flatMap(\.report.leases).first { $0.id == lock.lease }
            return known.map { $0.state == .granted && !$0.isOverdue(at: now) } ?? owner.isPresent(at: now)
        }
        return program.report.locks.filter { lives($0, program) }.map { lock in
            guard lock.state == .queued else { return (lock, lock.state == .holds) }
            let hasRival = programs.contains { other in
                other.report.locks.contains { rival in
                    let isBefore = rival.state == .queued ? rival.revision < lock.revision : rival.since < lock.since
                    return rival.name == lock.name && isBefore && lives(rival, other)
                }
            }
            return (lock, !hasRival)
        }
    }
}
