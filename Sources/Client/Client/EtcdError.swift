import Base

/// What a call of the client library fails with, apart from `CancellationError` when its task was cancelled.
public enum EtcdError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The server answered with an error. `ServiceError` has a constant for each of etcd's texts.
    case service(ServiceError)
    /// No answer: the endpoint could not be reached or the connection broke. A write may or may not have happened, unless
    /// `wasSent` is false.
    case transport(endpoint: String, reason: String, wasSent: Bool)
    /// The time limit passed. `last` is what went wrong on the way, if anything did.
    case deadlineExceeded(last: String?)
    /// A watch needs revisions that have been compacted; the argument is the oldest one that can still be watched from.
    case compacted(Revision)
    /// The server ended a watch, with its reason.
    case watchCanceled(String)
    /// The lease ran out or was revoked.
    case leaseExpired(LeaseID)
    /// The client was closed.
    case closed
    /// The server's bytes make no sense.
    case malformedResponse(String)
    /// An endpoint or a TLS file cannot be used.
    case configuration(String)

    /// For people. Texts of the server are passed on as they are.
    public var description: String {
        switch self {
        case .service(let error): error.message
        case .transport(let endpoint, let reason, _): "\(endpoint): \(reason)"
        case .deadlineExceeded(let last): last.map { "time limit passed; last: \($0)" } ?? "time limit passed"
        case .compacted(let revision): "\(ServiceError.compacted.message) (oldest: \(revision.rawValue))"
        case .watchCanceled(let reason): reason.isEmpty ? "watch ended by the server" : reason
        case .leaseExpired(let id): "lease \(String(id.rawValue, radix: 16)) expired"
        case .closed: "client closed"
        case .malformedResponse(let detail): "malformed response: \(detail)"
        case .configuration(let detail): detail
        }
    }

    /// True when the server does not have the method that was called: another program, an older version.
    public var isUnimplemented: Bool {
        if case .service(let error) = self { error.code == .unimplemented } else { false }
    }

    /// False only if this error proves that a write was refused or never sent. After any other error the write may have
    /// been applied, or may still be. Read what is there before you write again.
    public var leavesWriteOpen: Bool {
        switch self {
        case .service(let error): !error.provesRefusal
        case .transport(_, _, let wasSent): wasSent
        case .deadlineExceeded, .malformedResponse: true
        case .compacted, .watchCanceled, .leaseExpired, .closed, .configuration: false
        }
    }

    /// True for a server's answer with exactly this error's text. (Clients of etcd compare texts, not codes.)
    public func isService(_ error: ServiceError) -> Bool {
        if case .service(let own) = self { own.message == error.message } else { false }
    }
}

extension ServiceError {
    /// Refusals whose code also occurs after a write was proposed. `noSpace` is not one of them: etcd applies the
    /// writes that are under way when its quota fills, and then returns that error.
    private static let refusalTexts: Set<String> = {
        let errors: [ServiceError] = [
            .noLeader, .notCapable, .unhealthy, .notSupportedForLearner, .clusterVersionUnavailable,
            .requestTooManyRequests, .corrupt, .electionNotLeader, .missingLeaderKey,
        ]
        return Set(errors.map(\.message) + ["raft proposal dropped"])
    }()

    fileprivate var provesRefusal: Bool {
        if Self.refusalTexts.contains(message) { return true }
        switch code {
        case .invalidArgument, .notFound, .alreadyExists, .permissionDenied, .failedPrecondition, .outOfRange,
            .unimplemented, .unauthenticated:
            return true
        case .resourceExhausted: return message.hasPrefix(Self.sizePrefix) && !message.hasSuffix(Self.responseSuffix)
        // etcd passes some errors of its auth store on without a code.
        case .unknown: return message.hasPrefix("auth: ") || message.hasPrefix("bcrypt: ")
        case .ok, .canceled, .deadlineExceeded, .aborted, .internal, .unavailable, .dataLoss: return false
        }
    }

    private static let sizePrefix = "grpc: received message larger than max ("
    private static let responseSuffix = " in the response"

    /// gRPC has one text for a request that the server refuses for its size, and for a response that the client or a
    /// proxy refuses. This marks the second case, in which the write was applied.
    func markingLargeResponse(requestBytes: Int, responseLimitBytes: Int) -> ServiceError {
        guard code == .resourceExhausted, message.hasPrefix(Self.sizePrefix) else { return self }
        let isRequest =
            message.hasPrefix("\(Self.sizePrefix)\(requestBytes) vs.") && !message.hasSuffix(" \(responseLimitBytes))")
        return isRequest ? self : ServiceError(code, message + Self.responseSuffix)
    }
}
