import QuarterdeckLedger

// The reports of a ledger count microseconds, and write 0 for never. The console reads their times through these.

extension Moment {
    fileprivate init?(unlessNever microseconds: Int64) {
        guard microseconds > 0 else { return nil }
        self.init(microseconds: microseconds)
    }
}

extension LedgerReport {
    package var time: Moment { Moment(microseconds: at) }
    package var start: Moment { Moment(microseconds: since) }
}

extension ProgramReport {
    package var firstSeen: Moment { Moment(microseconds: firstAt) }
    package var lastSeen: Moment { Moment(microseconds: lastAt) }
    package var waitStart: Moment? { Moment(unlessNever: waitingSince) }
    package var disconnection: Moment? { Moment(unlessNever: disconnectedAt) }
    package var lastRefusedLogin: Moment { Moment(microseconds: refusedLoginAt) }
}

extension CallRecord {
    package var start: Moment { Moment(microseconds: at) }
    package var duration: TimeSpan { .microseconds(tookMicroseconds) }
    package var end: Moment { start.later(by: duration) }
}

extension SecondCount {
    package var start: Moment { Moment.epoch.later(by: .seconds(Int64(second))) }
    package var slowest: TimeSpan { .microseconds(slowestMicroseconds) }
}

extension LatencyBucket {
    package var upperBound: TimeSpan { .microseconds(upperMicroseconds) }
}

extension Stall {
    package var time: ClosedRange<Moment> { Moment(microseconds: from)...Moment(microseconds: max(from, to)) }
}

extension WatchReport {
    package var lagStart: Moment? { Moment(unlessNever: behindSince) }
    /// Only for a watch that has ended.
    package var end: Moment { Moment(microseconds: endedAt) }
}

extension LeaseReport {
    package var ttl: TimeSpan { .seconds(Int64(ttlSeconds)) }
    package var start: Moment { Moment(microseconds: grantedAt) }
    package var lastRenewal: Moment { Moment(microseconds: renewedAt) }
}

extension LockReport {
    package var start: Moment { Moment(microseconds: since) }
}

extension LockRelease {
    package var time: Moment { Moment(microseconds: at) }
}

extension Listing {
    package var start: Moment { Moment(microseconds: since) }
    package var lastRead: Moment { Moment(microseconds: lastAt) }
}
