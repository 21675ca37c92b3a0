import Base
import Client
import QuarterdeckModel

/// The outcome of a probe of a member. Each case is evidence.
package indirect enum Outcome<Value: Sendable>: Sendable {
    case success(Value)
    /// The server runs, and has declined.
    case refused(Refusal)
    case noResponse(Silence)

    package var value: Value? { if case .success(let value) = self { value } else { nil } }
    package var refusal: Refusal? { if case .refused(let refusal) = self { refusal } else { nil } }
    package var silence: Silence? { if case .noResponse(let silence) = self { silence } else { nil } }
    /// Why there is no value.
    package var failure: String? { refusal?.reason ?? silence?.reason }

    /// - Parameter timeout: that of the call that has failed.
    package init(_ error: any Error, timeout: TimeSpan) {
        guard let error = error as? EtcdError else {
            self = .noResponse(Silence(.unknown, error is CancellationError ? "cancelled" : "\(error)"))
            return
        }
        // All timeouts have one text, which does not change from second to second.
        let text = "no answer within \(timeout.nanoseconds / 1_000_000_000) s"
        switch error {
        case .transport(_, let reason, let wasSent):
            let cause: Silence.Cause =
                error.isConnectionRefused
                ? .notListening : error.isCertificateRefused ? .certificate : wasSent ? .unknown : .noConnection
            self = .noResponse(Silence(cause, error.isTimeout ? text : reason))
        case _ where error.isTimeout: self = .noResponse(Silence(.unknown, text))
        // At its deadline, etcd resets the stream of a call that still waits.
        case .service(let end) where end.code == .canceled: self = .noResponse(Silence(.unknown, text))
        case .service(let refusal): self = .refused(Refusal(refusal))
        default: self = .noResponse(Silence(.unknown, "\(error)"))
        }
    }
}

/// A server's reason for declining a probe.
package struct Refusal: Hashable, Sendable {
    package enum Cause: Hashable, Sendable {
        /// The call had no login, and needs one.
        case anonymous
        /// The member does not know the token, or the token is older than its users and roles.
        case token
        case password
        /// The user lacks a permission or the root role.
        case rights
        case noLeader
        /// The member has not caught up since its start, so no login would help.
        case notReady
        case compacted
        case other
    }

    package var cause: Cause
    /// The server's message.
    package var reason: String
    /// A member that refuses Status may show these in other calls. nil: it has not.
    var member: MemberID?
    var hasLeader: Bool?
    /// Only the nodes of a playground are asked for this.
    var consensus: ConsensusReport?

    init(_ cause: Cause, _ reason: String) {
        self.cause = cause
        self.reason = reason
    }

    init(_ error: ServiceError) {
        let cause: Cause =
            switch error.message {
            case ServiceError.userEmpty.message: .anonymous
            case ServiceError.invalidAuthToken.message, ServiceError.authOldRevision.message: .token
            // A certificate names a user that the cluster does not have.
            case ServiceError.userNotFound.message: .rights
            case ServiceError.authFailed.message: .password
            case ServiceError.noLeader.message: .noLeader
            case ServiceError.cannotCheckLogin.message: .notReady
            case ServiceError.compacted.message: .compacted
            default: [.permissionDenied, .unauthenticated].contains(error.code) ? .rights : .other
            }
        self.init(cause, error.message)
    }

    /// The probe might succeed with another login.
    package var isAboutUser: Bool { cause == .anonymous || cause == .token || cause == .rights }
}

/// The reason why a probe got no response.
package struct Silence: Hashable, Sendable {
    package enum Cause: Hashable, Sendable {
        /// The address refuses connections.
        case notListening
        /// One side of the handshake has rejected the other's certificate.
        case certificate
        /// The connection failed for another reason.
        case noConnection
        /// Another program responds there, or another member.
        case stranger
        /// The probe was sent.
        case unknown
    }

    package var cause: Cause
    /// One line, without the endpoint.
    package var reason: String

    static let otherCluster = Silence(.stranger, "its address belongs to another cluster")

    init(_ cause: Cause, _ reason: String) {
        self.cause = cause
        self.reason = reason
    }

    /// A retry within seconds may succeed.
    var mayPass: Bool { cause == .unknown || cause == .noConnection }
}
