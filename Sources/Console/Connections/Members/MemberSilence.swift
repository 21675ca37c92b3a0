import Base
import Client

/// The reason why a member did not answer.
package struct MemberSilence: Error, Hashable, Sendable {
    package enum Cause: Hashable, Sendable {
        /// No process listens at the endpoint.
        case refused
        /// The cluster does not accept this client's login, so that no call reaches the member.
        case login
        /// Another program answers there, or another member.
        case stranger
        /// Whether the member runs is not known.
        case unanswered
    }

    package var cause: Cause
    /// One line, without the endpoint.
    package var reason: String

    package static let otherCluster = MemberSilence(.stranger, "its address belongs to another cluster")

    package init(_ cause: Cause, _ reason: String) {
        self.cause = cause
        self.reason = reason
    }

    /// - Parameter limit: the time limit of the call that failed.
    package init(_ error: any Error, limit: TimeSpan) {
        self =
            switch error {
            case let silence as MemberSilence: silence
            case let error as EtcdError where error.isConnectionRefused: MemberSilence(.refused, MemberSilence.text(error))
            case let error as EtcdError where error.isService(.authFailed): MemberSilence(.login, MemberSilence.text(error))
            // The same text for all timeouts. Otherwise it would change every second.
            case let error as EtcdError where error.isTimeout: MemberSilence(.unanswered, "no answer within \(limit.nanoseconds / 1_000_000_000) s")
            default: MemberSilence(.unanswered, MemberSilence.text(error))
            }
    }

    private static func text(_ error: any Error) -> String {
        switch error {
        case EtcdError.transport(_, let reason, _): reason
        case is CancellationError: "cancelled"
        default: "\(error)"
        }
    }
}
