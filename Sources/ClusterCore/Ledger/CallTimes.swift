import Base
import DequeModule
import QuarterdeckWire

/// The durations of a program's calls of one kind, at one member, that ended in one second.
public struct CallTimes: Hashable, Codable, Sendable {
    /// The upper bounds of `buckets` in microseconds, four to a doubling. The Observer service has the same ones.
    public static let bounds: [Int] = (0..<76).map { (index: Int) -> Int in
        let steps: [Double] = [1.0, 1.189207, 1.414214, 1.681793]
        return Int(62.5 * Double(1 << (index / 4)) * steps[index % 4])
    }

    /// Seconds since 1970.
    @Coded public var second = 0
    /// `put`, `get`, `txn`, `del`, `lease` or `other`.
    public var kind: String
    /// Pairs of a bucket and its count. The bucket after the last bound has all longer times.
    public var buckets: [Coded<Int>] = []
    @Coded public var sumMicroseconds: Int64 = 0
    @Coded public var failed = 0
    /// Of requests and answers.
    @Coded public var bytes = 0
    /// Its member is that of all these calls.
    public var slowest: CallRecord
    /// The ledger's sequence number when the second was complete. A reader gets each second once.
    @Coded public var sequence = 0
}

/// Collects the `CallTimes` of one program.
struct CallTimer {
    /// A minute of two kinds of calls.
    static let limit = 128

    private enum Kind: String { case put, get, txn, del, lease, other }

    /// A class, so that a call changes it in place.
    private final class Tally {
        let kind: Kind
        let member: MemberID
        var counts = [UInt32](repeating: 0, count: CallTimes.bounds.count + 1)
        var sumMicroseconds: Int64 = 0
        var failed = 0
        var bytes = 0
        var slowest: CallRecord
        /// The last bucket and its durations. Most calls take as long as the one before.
        var bucket = 0
        var range: Range<Int64> = 0..<0

        init(_ kind: Kind, _ member: MemberID, slowest: CallRecord) {
            (self.kind, self.member, self.slowest) = (kind, member, slowest)
        }

        func choose(for took: Int64) {
            let bounds = CallTimes.bounds
            var (low, high) = (0, bounds.count)
            while low < high {
                let middle = (low + high) / 2
                if bounds[middle] < took { low = middle + 1 } else { high = middle }
            }
            bucket = low
            range = (low == 0 ? 0 : Int64(bounds[low - 1]) + 1)..<(low == bounds.count ? .max : Int64(bounds[low]) + 1)
        }
    }

    private var second = 0
    private var open: [Tally] = []
    private var complete = Deque<CallTimes>()

    /// - Parameter record: called only for the slowest call so far.
    @inline(__always)
    mutating func add(
        _ method: MethodID, at member: MemberID, took: Int64, bytes: Int, hasFailed: Bool, _ sequence: Int,
        at now: Int64, record: () -> CallRecord
    ) {
        close(sequence, at: now)
        let kind = Self.kind(of: method)
        let tally = open.first { $0.kind == kind && $0.member == member } ?? begin(kind, member, record())
        if !tally.range.contains(took) { tally.choose(for: took) }
        tally.counts[tally.bucket] &+= 1
        tally.sumMicroseconds &+= took
        tally.bytes &+= bytes
        if hasFailed { tally.failed += 1 }
        // A failure matters more than a success, however quick it was.
        let isFailure = tally.slowest.failure != nil
        if hasFailed == isFailure ? took > tally.slowest.tookMicroseconds : hasFailed { tally.slowest = record() }
    }

    private mutating func begin(_ kind: Kind, _ member: MemberID, _ first: CallRecord) -> Tally {
        open.append(Tally(kind, member, slowest: first))
        return open[open.count - 1]
    }

    /// Completes the open second if it is over.
    /// - Returns: whether it had calls.
    @discardableResult
    mutating func close(_ sequence: Int, at now: Int64) -> Bool {
        let current = Int(now / 1_000_000)
        // Another thread may have read the clock later, and have been here first.
        if second == current || second == current + 1 { return false }
        for tally in open {
            let pairs = tally.counts.enumerated().filter { $0.element > 0 }.flatMap { [$0.offset, Int($0.element)] }
            if complete.count == Self.limit { complete.removeFirst() }
            complete.append(
                CallTimes(
                    second: second, kind: tally.kind.rawValue, buckets: pairs.map { Coded(wrappedValue: $0) },
                    sumMicroseconds: tally.sumMicroseconds, failed: tally.failed, bytes: tally.bytes,
                    slowest: tally.slowest, sequence: sequence))
        }
        second = current
        return !exchange(&open, with: []).isEmpty
    }

    func times(after sequence: Int) -> [CallTimes] { complete.filter { $0.sequence > sequence } }

    private static func kind(of method: MethodID) -> Kind {
        switch method {
        case .put: .put
        case .range: .get
        case .txn: .txn
        case .deleteRange: .del
        case .leaseGrant, .leaseRevoke: .lease
        default: .other
        }
    }
}
