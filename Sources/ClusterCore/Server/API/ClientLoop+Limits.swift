import Logging
import NIOCore
import QuarterdeckWire

// Each limit that a client meets is logged.
extension ClientLoop {
    func logLimit(_ message: String, remote: @autoclosure () -> SocketAddress?, _ reason: @autoclosure () -> String) {
        func metadata() -> Logger.Metadata {
            ["reason": reason(), "remote": remote()?.description].compactMapValues { $0.map { .string($0) } }
        }
        warnings.warn(message, to: logger, metadata: metadata())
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
