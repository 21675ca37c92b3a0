import Base
import Client
import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckModel

/// Reads the ledgers of clients every five seconds. etcd has none.
struct LedgerSampler: Sendable {
    private static let periodMilliseconds: Int64 = 5_000
    /// A report costs about a millisecond for each program.
    private static let millisecondsPerProgram: Int64 = 100
    /// A member may be replaced, and a permission may be granted.
    private static let retryMilliseconds: Int64 = 600_000

    let reader: LedgerReader
    let members: @Sendable () -> [MemberID: Endpoint]
    let post: @Sendable (Measurements) -> Void

    func run() async {
        var ledgers: [MemberID: LedgerDifference] = [:]
        var due: [MemberID: Moment] = [:]
        while !Task.isCancelled {
            for (member, endpoint) in members() where due[member] ?? Clock.now() <= Clock.now() {
                var wait = Self.periodMilliseconds
                do throws(LedgerReader.Failure) {
                    let report = try await reader.report(at: endpoint, ledgers[member]?.query ?? LedgerQuery())
                    // All members of a playground return the same ledger.
                    let isCopy = ledgers.contains { $0.key != member && $0.value.query.life == report.life }
                    if !isCopy {
                        post(ledgers[member, default: LedgerDifference()].read(report, of: member, at: Clock.now()))
                    }
                    wait = max(wait, Int64(report.programs.count) * Self.millisecondsPerProgram)
                } catch {
                    if error == .noLedger || error == .refused { wait = Self.retryMilliseconds }
                }
                due[member] = Clock.now().later(by: .milliseconds(wait - 500))
            }
            await Beat.wait(periodMilliseconds: 1_000)
        }
    }
}
