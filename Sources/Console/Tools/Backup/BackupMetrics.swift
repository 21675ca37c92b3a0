import Base
import QuarterdeckConnections
import QuarterdeckHTTP
import QuarterdeckModel

/// The backup's figures as Prometheus reads them.
package enum BackupMetrics {
    static func text(_ figures: BackupBoard.Figures, at now: Moment) -> String {
        let state = figures.state
        var out = PrometheusText()
        func add(_ name: String, _ kind: PrometheusText.Kind, _ help: String, _ value: Double?) {
            guard let value else { return }
            out.describe("quarterdeck_backup_" + name, help, kind)
            out.line("quarterdeck_backup_" + name, "", PrometheusText.number(value))
        }
        func seconds(_ moment: Moment) -> Double { Double(moment.milliseconds) / 1_000 }
        let last = [state.full?.at, state.changes?.at].compactMap(\.self).max()
        add("last_success_timestamp_seconds", .gauge, "Up to when the cluster is backed up.", last.map(seconds))
        add("age_seconds", .gauge, "How long ago that was.", last.map { Double(max(0, now.since($0).milliseconds)) / 1_000 })
        add(
            "revision", .gauge, "Up to which revision the cluster is backed up.",
            [state.full?.revision, state.changes?.revision].compactMap(\.self).max().map { Double($0.rawValue) })
        add("full_timestamp_seconds", .gauge, "When the last full backup was made.", state.full.map { seconds($0.at) })
        add("full_bytes", .gauge, "Its size on the target.", state.full.map { Double($0.bytes) })
        add("full_revision", .gauge, "Its revision.", state.full.map { Double($0.revision.rawValue) })
        add("proven", .gauge, "1: the last full backup was read back, restored and equal to the cluster.", state.full.map { $0.proof == .proven ? 1 : 0 })
        add("proof_failed", .gauge, "1: it could not be restored, or was not equal.", state.full.map { $0.proof == .failed || state.deltasProof == .failed ? 1 : 0 })
        add("deltas_proven", .gauge, "1: the same was done with the deltas.", state.deltasProof.map { $0 == .proven ? 1 : 0 })
        add("failing", .gauge, "1: something does not work now, and is tried again.", state.failure == nil ? 0 : 1)
        add("failures_total", .counter, "Attempts that failed.", Double(figures.failures))
        add("written_bytes_total", .counter, "Written to the target.", Double(figures.writtenBytes))
        add("waiting_bytes", .gauge, "Changes that are not on the target yet.", Double(figures.waitingBytes))
        return out.text
    }

    /// Serves `/metrics` until the task is cancelled.
    /// - Parameter ready: receives the address, with the port that the system chose where 0 was asked for.
    package static func serve(
        _ board: BackupBoard, at address: HTTPListener.Address, patience: Duration = HTTPListener.patience, ready: @Sendable (String) -> Void = { _ in }
    ) async throws {
        let server = try await HTTPListener.start(address, nil, patience: patience) { question in
            guard question.path == "/metrics", ["GET", "HEAD"].contains(question.method) else { return HTTPAnswer(404, "only GET /metrics is here\n") }
            return HTTPAnswer(200, text(board.now, at: Clock.now()), type: PrometheusText.contentType)
        }
        ready(server.place)
        await server.serve()
    }
}
