import QuarterdeckSimulation

/// A whole record at once, for histories that are complete.
public func checkWatch(
    _ record: WatchRecord, truth: TrueHistory, mustBeComplete: Bool = false, trustsMoments: Bool = true
) -> [Violation] {
    var checker = WatchChecker(record, trustsMoments: trustsMoments)
    var violations: [Violation] = []
    for (at, message) in record.messages { violations += checker.receive(message, at: at, truth: truth) }
    return violations + checker.finish(truth: truth, mustBeComplete: mustBeComplete)
}
