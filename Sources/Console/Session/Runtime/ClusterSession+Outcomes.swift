import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem

/// All writes of this console are carried out here, so that each ends as written, refused or unknown.
extension ClusterSession {
    /// Carries out a write. If there is no answer, reports that it may still happen, and polls the cluster until it shows the result.
    /// - Parameter look: finds the effect of the write.
    /// - Throws: the original refusal, or `UnansweredWrite`.
    func write<Answer: Sendable>(_ id: RequestID, _ call: () async throws -> Answer, found look: () async throws -> Inquiry.Finding<Answer>) async throws -> Answer {
        do { return try await call() } catch let error as EtcdError where error.leavesWriteOpen {
            isUnanswered(id, error)
            return try await inquiry.answer(after: error, look)
        }
    }

    /// The outcome of a command that failed with this error.
    /// - Parameter more: appended to the message, such as the number of keys that were written before.
    static func outcome(of error: any Error, _ more: String = "") -> CommandResult.Outcome {
        let text = text(of: error) + more
        let isOpen =
            switch error {
            case let write as UnansweredWrite: write.isOpen
            case let failure as CommandFailure: failure.status == CommandFailure.unanswered
            default: false
            }
        return isOpen ? .unknown(text) : .failed(text)
    }
}
