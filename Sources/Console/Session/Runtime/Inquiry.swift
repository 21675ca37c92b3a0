import Client
import QuarterdeckConnections
import QuarterdeckTransfer

/// Finds the result of a write without an answer, by polling the cluster until it shows.
struct Inquiry: Sendable {
    enum Finding<Answer: Sendable>: Sendable {
        /// The write was carried out. `Answer` is the lost answer, as far as it can be reconstructed.
        case done(Answer)
        /// The cluster is in the same state as before the write.
        case unchanged
        /// Other clients have changed the data since, so that the result cannot be found.
        case hidden(String)
    }

    /// The pause between two polls.
    var pause = Duration.milliseconds(250)
    /// The time without a change after which the write counts as lost. When a leader's followers return, it commits the rest of its log, and may answer a read
    /// just before that.
    var settling = Duration.seconds(3)
    /// The minimum number of polls without a change, since a busy machine may not poll often in that time.
    private static let leastLooks = 5
    /// The limit for the cluster's absence.
    var patience = Duration.seconds(3_600)

    /// - Parameters:
    ///   - error: the error of the write.
    ///   - look: reads the state from the cluster. It may throw while the cluster cannot be reached.
    /// - Throws: `UnansweredWrite` if the write was not carried out, or if the result cannot be found.
    func answer<Answer: Sendable>(after error: EtcdError, _ look: () async throws -> Finding<Answer>) async throws -> Answer {
        let start = Clock.uptime
        var unchangedSince: Duration?
        var looks = 0
        while true {
            let began = Clock.uptime
            do {
                switch try await look() {
                case .done(let answer): return answer
                case .hidden(let reason): throw UnansweredWrite(isOpen: true, reason: "no answer (\(error)), and \(reason)")
                case .unchanged:
                    let since = unchangedSince ?? began
                    unchangedSince = since
                    looks += 1
                    if looks >= Inquiry.leastLooks, Clock.uptime - since >= settling {
                        throw UnansweredWrite(isOpen: false, reason: "no answer (\(error)), and nothing has changed")
                    }
                }
            } catch let failure as EtcdError {
                guard failure.isTemporary else { throw UnansweredWrite(isOpen: true, reason: "no answer (\(error)), and no way to look: \(failure)") }
                (unchangedSince, looks) = (nil, 0)
                if began - start >= patience { throw UnansweredWrite(isOpen: true, reason: "no answer (\(error)), and none since: \(failure)") }
            }
            try await Clock.sleep(for: pause)
        }
    }

    /// Finds the result of a write that ended with NOSPACE. etcd returns that error instead of a write or after it, but
    /// never before it, so one read decides.
    /// - Throws: `error` if the write was not applied. `UnansweredWrite` if the result cannot be found.
    static func answerOfFullCluster<Answer: Sendable>(
        _ error: EtcdError, _ look: () async throws -> Finding<Answer>
    ) async throws -> Answer {
        switch try? await look() {
        case .done(let answer)?: return answer
        case .unchanged?: throw error
        case .hidden?, nil: throw UnansweredWrite(isOpen: true, reason: errorText(error))
        }
    }
}

/// All that is known of a write whose answer never came.
struct UnansweredWrite: Error, CustomStringConvertible {
    /// It may have been carried out. False: the cluster shows nothing of it.
    var isOpen: Bool
    var reason: String

    var description: String { reason }
}
