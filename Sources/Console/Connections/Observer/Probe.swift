import Base
import Client
import QuarterdeckModel

/// A request that an `Observer` sends. No probe changes a key.
package enum Probe: Hashable, Sendable {
    case login
    case status(Endpoint)
    /// Status again, after a timeout. It waits as long as the user's calls do, and no round waits for it.
    case statusRetry(Endpoint)
    /// A call that needs no disk, to a member that accepts connections and has not responded to Status.
    case liveness(Endpoint)
    /// The member's own list, which may be old.
    case members(Endpoint)
    /// The other members that a load balancer at the same endpoint leads to.
    case others(behind: EndpointIdentity)
    /// A linearizable read on a new connection.
    case read(Endpoint)
    /// The same on the existing connection.
    case reread(Endpoint)
    /// Times a call that the member serves locally, and at the same moment a linearizable read.
    case timing(Endpoint, withRead: Bool)
    /// The list of alarms. A member proposes that request, so its response proves a commit.
    case commit(Endpoint)
    /// The same, only for its duration.
    case timedCommit(Endpoint)
    /// Revision 0 is the newest.
    case hash(Endpoint, Revision, isLarge: Bool)
    case keyCount
    /// `/metrics`.
    case page(Endpoint)
    /// The certificates that a port presents, whether they are trusted or not.
    case certificates(Endpoint)
    /// The certificates in this client's files.
    case ownCertificates
    /// The state that `quarterdeck backup` keeps on this machine.
    case backup(ClusterID)
    /// The hash at a backup's revision.
    case backupHash(Endpoint, Revision)
    /// The processes of a playground's nodes.
    case processes
}

/// The result of a `Probe`. Only the probes of this machine cannot fail.
package indirect enum ProbeResponse: Sendable {
    case login(Outcome<Void>)
    case status(Outcome<MemberStatus>)
    case liveness(isLive: Bool)
    case members(Outcome<MemberList>)
    case others(BalancedMembers)
    /// The header is nil if the user may not read keys.
    case read(Outcome<ResponseHeader?>)
    /// Microseconds. nil: that call was not made, or has failed.
    case timing(local: Int?, read: Int?)
    case commit(Outcome<[Alarm]>)
    case hash(Outcome<KeyValueHash>)
    case keyCount(Outcome<Int64>)
    case page(Outcome<MemberPage>)
    case certificates(Outcome<PortCertificates>)
    case ownCertificates([CertificateDates])
    case backup([BackupState])
    case processes([NodeStatus])

    /// It is a duration or a timeout, and has no other fact.
    var isOnlyAboutTime: Bool {
        let silence: Silence?
        switch self {
        case .timing: return true
        case .status(let outcome): silence = outcome.silence
        case .members(let outcome): silence = outcome.silence
        case .read(let outcome): silence = outcome.silence
        case .commit(let outcome): silence = outcome.silence
        case .page(let outcome): silence = outcome.silence
        case .certificates(let outcome): silence = outcome.silence
        default: return false
        }
        return silence?.mayPass == true
    }

    /// nil: it was not a call that carries a token, or it was not refused.
    var refusal: Refusal? {
        switch self {
        case .status(let outcome): outcome.refusal
        case .members(let outcome): outcome.refusal
        case .read(let outcome): outcome.refusal
        case .commit(let outcome): outcome.refusal
        case .hash(let outcome): outcome.refusal
        case .keyCount(let outcome): outcome.refusal
        case .login, .liveness, .timing, .others, .page, .certificates, .ownCertificates, .backup, .processes: nil
        }
    }
}

extension Probe {
    /// Whether its response waits for messages between the members.
    var needsConsensus: Bool {
        switch self {
        case .read, .reread, .commit, .timedCommit, .keyCount: true
        default: false
        }
    }
}
