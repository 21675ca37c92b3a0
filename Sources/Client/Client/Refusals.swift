import Base
import NIOCore
import QuarterdeckGRPC

/// What a client does about a server's refusal, other than to pass it on. After each of these nothing has been carried out, so writes may be
/// repeated as well.
enum Remedy: Hashable, Sendable {
    /// Log in again: the token is gone, or older than the cluster's users and roles.
    case newToken
    /// Ask again: users or roles changed while the call was under way, and a certificate says who asks.
    case again
    /// Ask another member: this one is a learner.
    case anotherMember
}

extension ClientCore {
    var hasPassword: Bool { login != nil }

    /// Certificates are refused, and nobody has ever been reached: the settings are wrong. Later a stream goes on trying, since certificates are renewed.
    func isRefusedFromTheStart(since start: NIODeadline) -> Bool { !pool.hasConnected && pool.refusesCertificates(since: start) }

    /// nil: the refusal is the answer.
    func remedy(for error: ServiceError) -> Remedy? {
        switch error.message {
        // UNAVAILABLE before 3.6, FAILED_PRECONDITION since.
        case ServiceError.notSupportedForLearner.message: pool.memberCount > 1 ? .anotherMember : nil
        case ServiceError.invalidAuthToken.message, ServiceError.userEmpty.message: hasPassword ? .newToken : nil
        case ServiceError.authOldRevision.message: hasPassword ? .newToken : .again
        default: nil
        }
    }
}

extension CallStatus {
    /// The member knows no leader. It says so before it does anything.
    var isNoLeader: Bool { code == .unavailable && message == ServiceError.noLeader.message }
}

extension ServiceError {
    /// An accident that another try may get over. A learner stays one: with nobody else to ask, its refusal is the answer, whatever its code.
    var isUnavailability: Bool { code == .unavailable && message != ServiceError.notSupportedForLearner.message }

    /// The same for a stream that stays open. Servers that stop and proxies that have waited long enough end it as cancelled or out of time, though nobody
    /// here gave up or set a limit.
    var isAccidentOfStream: Bool { isUnavailability || code == .internal || code == .canceled || code == .deadlineExceeded }

    /// What a call ended with, in the words and with the code of etcd's API.
    ///
    /// Maintenance calls of etcd 3.4 and 3.5 end with the authentication's own words and UNKNOWN ("auth: invalid auth token"), and so does a write
    /// that finds the users changed.
    init(_ status: CallStatus) {
        self.init(status.code, status.message)
        if code == .unknown, let known = ServiceError.rawAuthErrors[message] { self = known }
    }

    private static let rawAuthErrors: [String: ServiceError] = [
        "auth: root user does not exist": .rootUserNotExist,
        "auth: root user does not have root role": .rootRoleNotExist,
        "auth: user already exists": .userAlreadyExist,
        "auth: user name is empty": .userEmpty,
        "auth: user not found": .userNotFound,
        "auth: role already exists": .roleAlreadyExist,
        "auth: role not found": .roleNotFound,
        "auth: role name is empty": .roleEmpty,
        "auth: permission not given": .permissionNotGiven,
        "auth: authentication failed, invalid user ID or password": .authFailed,
        "auth: permission denied": .permissionDenied,
        "auth: role is not granted to the user": .roleNotGranted,
        "auth: permission is not granted to the role": .permissionNotGranted,
        "auth: authentication is not enabled": .authNotEnabled,
        "auth: revision in header is old": .authOldRevision,
        "auth: invalid auth token": .invalidAuthToken,
        "auth: invalid auth management": .invalidAuthMgmt,
    ]
}
