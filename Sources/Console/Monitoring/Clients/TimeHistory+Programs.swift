import Base
import QuarterdeckLedger
import QuarterdeckModel

// Ledgers record wall times. Programs are judged by the nodes' clocks, which slow motion sets behind.
extension TimeHistory {
    package func nodeTime(in time: ClosedRange<Moment>) -> TimeSpan {
        nodeTime(from: time.lowerBound, to: time.upperBound)
    }

    /// The wall time at which the nodes' clocks have advanced by `span` since `start`. After the newest report it
    /// assumes normal speed, so it is the earliest possible time.
    package func moment(_ span: TimeSpan, after start: Moment) -> Moment {
        let known: Moment = max(now.at, start)
        let passed: TimeSpan = nodeTime(from: start, to: known)
        return passed > span ? self.start(of: passed - span, endingAt: known) : known.later(by: span - passed)
    }

    /// An election gives all leases their full time again, so that an overdue lease may still exist.
    func isOverdue(_ lease: LeaseReport, at now: Moment) -> Bool {
        nodeTime(from: lease.lastRenewal, to: now).wholeSeconds > lease.ttl
    }

    /// The earliest time at which the lease can expire.
    func expiry(of lease: LeaseReport) -> Moment { moment(max(.zero, lease.ttl), after: lease.lastRenewal) }
}
