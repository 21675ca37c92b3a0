import QuarterdeckLedger

/// The effect of a failover on one program. Nodes see only the calls that reach them: a call that waits inside the
/// program for a connection shows as time without a connection.
package struct ClientImpact: Sendable {
    package var program: ClientProgram
    /// Its longest time with a call that had no answer, or without a connection.
    package var waitedMicroseconds: Int64 = 0
    /// That time has not ended.
    package var isWaiting = false
    package var failedCount = 0
    /// The ones that are still known.
    package var failedCalls: [CallRecord] = []

    /// - Parameter window: from the loss of the leader until programs should have recovered, in microseconds.
    package init(_ program: ClientProgram, during window: ClosedRange<Int64>, now: Int64) {
        self.program = program
        for wait in program.waits(at: now) where wait.overlaps(window) {
            guard wait.upperBound - wait.lowerBound > waitedMicroseconds else { continue }
            waitedMicroseconds = wait.upperBound - wait.lowerBound
            isWaiting = wait.upperBound >= now
        }
        failedCalls = program.report.failedCalls.filter { $0.at <= window.upperBound && $0.end >= window.lowerBound }
        // A report lists only the newest failed calls.
        let seconds = program.report.seconds.filter {
            $0.second > window.lowerBound / 1_000_000 && $0.second < window.upperBound / 1_000_000
        }
        failedCount = max(failedCalls.count, seconds.reduce(0) { $0 + $1.failed })
    }

    package var isHarmed: Bool { waitedMicroseconds > 0 || failedCount > 0 }

    /// For the side of a lane: `1,310 ms, 1 failed`.
    package var figures: String {
        guard isHarmed else { return "no call waited" }
        let wait = waitedMicroseconds > 0 ? [Format.span(milliseconds: waitedMicroseconds / 1_000)] : []
        return (wait + (failedCount > 0 ? ["\(Format.count(failedCount)) failed"] : [])).joined(separator: ", ")
    }

    /// `orders-api waited 1,310 ms, and its put failed.`
    package var sentence: String {
        guard isHarmed else { return "No call of \(program.label) waited or failed." }
        let operations = Set(failedCalls.map { ClientText.safe($0.operation) })
        let kind = operations.count == 1 && failedCalls.count == failedCount ? operations.first ?? "call" : "call"
        let failed = failedCount == 1 ? "a \(kind)" : Format.plural(Int64(failedCount), kind == "watch" ? "call" : kind)
        guard waitedMicroseconds > 0 else { return "\(program.label) did not wait, but \(failed) failed." }
        let time = Format.span(milliseconds: waitedMicroseconds / 1_000)
        let wait = isWaiting ? "\(program.label) has waited \(time) so far" : "\(program.label) waited \(time)"
        return wait + (failedCount > 0 ? ", and \(failed) failed." : ".")
    }
}

extension ClientProgram {
    /// The times in which it had a slow call or no connection, in order and without overlaps.
    package func waits(at now: Int64) -> [ClosedRange<Int64>] {
        var times = report.stalls.map { $0.from...max($0.from, $0.to) }
        if report.waitingSince > 0, report.waitingSince < now { times.append(report.waitingSince...now) }
        var joined: [ClosedRange<Int64>] = []
        for time in times.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            guard let last = joined.last, time.lowerBound <= last.upperBound else {
                joined.append(time)
                continue
            }
            joined[joined.count - 1] = last.lowerBound...max(last.upperBound, time.upperBound)
        }
        return joined
    }

    package func existed(during window: ClosedRange<Int64>, now: Int64) -> Bool {
        report.firstAt <= window.upperBound && (isPresent(at: now) || report.lastAt >= window.lowerBound)
    }
}
