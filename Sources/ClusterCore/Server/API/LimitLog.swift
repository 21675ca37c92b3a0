import Logging
import NIOCore
import QuarterdeckWire

/// The limits that the clients of one loop have met. Each message is logged at most once in `interval`.
struct LimitLog {
    static let interval = TimeAmount.seconds(10)
    fileprivate var messages: [String: (next: NIODeadline, skipped: Int)] = [:]
}

extension ClientLoop {
    func logLimit(_ message: String, remote: @autoclosure () -> SocketAddress?, _ reason: @autoclosure () -> String) {
        let (next, skipped) = limitLog.messages[message] ?? (.distantPast, 0)
        guard time >= next else { return limitLog.messages[message] = (next, skipped + 1) }
        limitLog.messages[message] = (time + LimitLog.interval, 0)
        var metadata: Logger.Metadata = ["reason": "\(reason())"]
        if let remote = remote() { metadata["remote"] = "\(remote)" }
        if skipped > 0 { metadata["others-not-logged"] = "\(skipped)" }
        logger.warning("\(message)", metadata: metadata)
    }

    /// Logs "too many requests", whether the budget or one of the member's queues was full.
    func logRefusal(of method: MethodID, on connection: GRPCConnection?) {
        let isPoolFull = budget.isFull(.requests) || budget.isFull(.watchers)
        logLimit(
            "client request refused", remote: connection?.remoteAddress,
            isPoolFull
                ? "the memory for clients is used up: \(ClientLoop.memoryAdvice)"
                : "too many calls of \(method.path) wait: send fewer at a time, and check the quorum and the disks")
    }
}
