import QuarterdeckLedger

extension ObservedConnection {
    /// The answer to the next write of its program is lost. `quarterdeck test` calls this when it sees the request, and
    /// so chooses the write.
    package func loseNextAnswer() {
        guard let program else { return }
        monitor.withLedger { ledger, _ in _ = ledger.setLosesNextAnswer(true, program: program) }
    }
}
