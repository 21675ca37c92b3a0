import Base
import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring

/// Turns the reports of one ledger of clients into the heavy loads and the stalls since the report before.
/// A value without clock or I/O.
struct LedgerDifference {
    private struct Row: Hashable {
        var operation: String
        var prefix: String
    }

    private struct Count {
        var calls = 0
        var bytes = 0
    }

    /// Smaller loads are not recorded.
    private static let leastCalls = 100
    private static let leastBytes = 500_000
    private static let rowLimit = 8
    private static let stallMicroseconds = Thresholds.Findings.clientStall.microseconds

    private(set) var query = LedgerQuery()
    /// By the number of the program.
    private var counts: [Int: [Row: Count]] = [:]
    private var readAt: Moment?
    /// The programs that have asked for many leases. Those may end long afterwards, so each minute repeats them.
    private var holders: [Int: CallerLoad] = [:]
    private var holdersAt: Moment?

    mutating func read(_ report: LedgerReport, of member: MemberID, at now: Moment) -> Measurements {
        if report.life != query.life {
            counts = [:]
            holders = [:]
        }
        query.life = report.life
        query.sequence = report.sequence
        let before = exchange(&readAt, with: now).map { min($0, now) }
        // The answer may have been under way for a second, so a smaller difference is not the member's clock.
        let offset = now.milliseconds - report.at / 1_000
        let shift = abs(offset) > 2_000 ? offset : 0
        var loads: [CallerLoad] = []
        var waits: [Stall] = []
        for program in report.programs where !program.isConsole && !LedgerReader.isConsole(program.identity.library) {
            let fresh = Self.counts(of: program)
            let old = counts.updateValue(fresh, forKey: program.number) ?? [:]
            holders[program.number] = Self.leases(of: program, at: now)
            guard let before else { continue }
            for (row, count) in fresh where row.operation != "grant" {
                // Open watches are a state, and the others are counters.
                let calls = row.operation == "watch" ? count.calls : count.calls - (old[row]?.calls ?? 0)
                let bytes = count.bytes - (old[row]?.bytes ?? 0)
                guard bytes >= Self.leastBytes || calls >= Self.leastCalls && bytes > 0 else { continue }
                loads.append(
                    CallerLoad(
                        .ledger, during: before...now, operation: row.operation, prefix: row.prefix,
                        caller: Self.caller(program.identity), calls: Int64(calls), bytes: Int64(bytes)))
            }
            // A defragmentation or a compaction is slow by its nature.
            if program.usage.contains(where: { ["get", "put", "txn", "del"].contains($0.operation) }) {
                waits += program.stalls.filter { $0.calls > 0 && $0.to - $0.from >= Self.stallMicroseconds }
            }
        }
        let known = Set(report.numbers)
        counts = counts.filter { known.contains($0.key) }
        holders = holders.filter { known.contains($0.key) }
        loads = loads.heaviest(Self.rowLimit)
        if !holders.isEmpty, holdersAt.map({ now.since($0) >= .minutes(1) }) ?? true {
            holdersAt = now
            loads += Array(holders.values).heaviest(Self.rowLimit / 2)
        }
        let stalls = waits.sorted { $0.from - $0.to < $1.from - $1.to }.prefix(Self.rowLimit).map {
            ClientStall(
                node: member, from: Moment(milliseconds: $0.from / 1_000 + shift),
                until: Moment(milliseconds: $0.to / 1_000 + shift))
        }
        return Measurements(stalls: stalls.sorted { $0.from < $1.from }, loads: loads)
    }

    /// All its grants, with the prefix that it writes most. nil: they are few.
    private static func leases(of program: ProgramReport, at now: Moment) -> CallerLoad? {
        guard let grants = program.usage.first(where: { $0.operation == "grant" }), grants.count >= leastCalls
        else { return nil }
        let writes = program.usage.filter { $0.operation == "put" || $0.operation == "txn" }
        let prefix = writes.max { $0.count < $1.count }?.prefix.bytes ?? []
        return CallerLoad(
            .ledger, during: now...now, operation: "grant", prefix: KeyNotation.write(prefix),
            caller: caller(program.identity), calls: Int64(grants.count), bytes: Int64(grants.bytes))
    }

    private static func counts(of program: ProgramReport) -> [Row: Count] {
        var counts: [Row: Count] = [:]
        for usage in program.usage where usage.operation != "watch" {
            let row = Row(operation: usage.operation, prefix: KeyNotation.write(usage.prefix.bytes))
            counts[row, default: Count()].calls += usage.count
            counts[row, default: Count()].bytes += usage.bytes
        }
        // The events of watches are the traffic that no call accounts for.
        if let most = program.usage.filter({ $0.operation == "watch" }).max(by: { $0.count < $1.count }) {
            let bytes = program.sentBytes + program.receivedBytes - counts.values.reduce(0) { $0 + $1.bytes }
            let row = Row(operation: "watch", prefix: KeyNotation.write(most.prefix.bytes))
            counts[row] = Count(calls: program.watchCount, bytes: bytes)
        }
        return counts
    }

    private static func caller(_ identity: ProgramIdentity) -> String {
        let address = Format.text(identity.address.utf8)
        return address.isEmpty || identity.title == address ? identity.title : "\(identity.title) at \(address)"
    }
}

extension [CallerLoad] {
    /// Those with the most bytes and those with the most calls, half of `limit` each.
    func heaviest(_ limit: Int) -> [CallerLoad] {
        let sorted = sorted { ($1.bytes, $0.prefix, $0.operation) < ($0.bytes, $1.prefix, $1.operation) }
        let busiest = sorted.dropFirst(limit / 2).sorted { $0.calls > $1.calls }
        return Array(sorted.prefix(limit / 2) + busiest.prefix(limit / 2))
    }
}
