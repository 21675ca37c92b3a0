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

    func txn(_ id: RequestID, _ transaction: Transaction) async throws -> TransactionResult {
        let trace = TransactionTrace(client: client, transaction: transaction, since: monitor.revision(at: Clock.now()).revision ?? 0)
        return try await write(id, { try await client.txn(transaction) }, found: { try await trace.look() })
    }

    /// Deletes a range without conditions.
    /// - Parameters:
    ///   - revision: the revision at which the range was read before.
    ///   - count: the number of keys that it had then.
    func delete(_ id: RequestID, _ command: DeleteCommand, seenAt revision: Revision, count: Int64) async throws -> DeleteResult {
        var left = RangeQuery(command.range, limit: 1, keysOnly: true)
        left.maxCreateRevision = revision
        return try await write(id, { try await client.delete(command) }) {
            if count > 0, try await !client.range(left).kvs.isEmpty { return .unchanged }
            var result = DeleteResult()
            result.deleted = count
            if command.wantsPrevious { result.previous = try await client.range(RangeQuery(command.range, revision: revision)).kvs }
            return .done(result)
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
