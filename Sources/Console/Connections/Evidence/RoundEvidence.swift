import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring

/// The state that rounds keep about one cluster: one value for each kind of evidence.
struct RoundEvidence: Sendable {
    var commits = CommitChecks()
    var hashes: HashChecks
    var certificates = CertificateChecks()
    var backups = BackupEvidence()
    var restarts = RestartChecks()
    var excusedUntil: [MemberID: Moment] = [:]
    /// The members that did not respond in the last round.
    private(set) var absent: Set<MemberID> = []
    private var service = ServiceChecks()
    private var revisions = RevisionChecks()
    private var responses = ResponseChecks()
    private var suspicions = RoundChecks()

    init(at now: Moment) { hashes = HashChecks(at: now) }

    /// The next user may have other rights than the last one.
    mutating func forgetRights() {
        (responses, commits) = (ResponseChecks(), CommitChecks())
        hashes.forgetRights()
        backups.forgetHashes()
    }

    private func excused(at now: Moment) -> Set<MemberID> { Set(excusedUntil.filter { $0.value > now }.keys) }

    /// The probes that are due in this round, now that the members have responded and served.
    mutating func probes(
        about members: [ProbedMember], _ options: Observer.Options, given: [Endpoint], at now: Moment
    ) -> [Probe] {
        let excused = excused(at: now)
        let returned = members.filter { $0.endpointStatus != nil && absent.contains($0.id) }
        for id in restarts.take(members, excused: excused, at: now) + returned.ids {
            hashes.forget(id)
            certificates.forget(id)
            backups.forgetHashes()
        }
        hashes.beginIfDue(members, allowsLarge: options.polling.hashesLargeStores, at: now)
        return commits.probes(about: members.filter { $0.hasServed && !excused.contains($0.id) }, at: now)
            + certificates.probes(about: members, given: given, usesTLS: options.usesTLS, at: now)
    }

    mutating func beginChecks(at now: Moment) -> RoundChecks {
        excusedUntil = excusedUntil.filter { $0.value > now }
        suspicions.beginRound(at: now, excused: excused(at: now))
        return suspicions
    }

    /// A suspicion must be seen in each round. After a pause of the checks, it may have ended and begun again.
    mutating func forgetSuspicions() { suspicions = RoundChecks() }

    /// - Parameter isListed: false: there may be more members than these.
    mutating func check(
        _ members: [ProbedMember], _ verdict: ClusterVerdict, isListed: Bool, _ options: Observer.Options,
        into checks: inout RoundChecks
    ) -> ClusterChecks {
        service.checkService(members, into: &checks)
        commits.check(members, into: &checks)
        if isListed || members.count > 1 {
            revisions.check(members, into: &checks)
            hashes.check(members, into: &checks)
            PageChecks.checkUsers(members, into: &checks)
            PageChecks.checkLinks(members, into: &checks)
            certificates.check(members, into: &checks)
        } else {
            let isProxy = members.first?.endpointStatus?.isProxy == true
            let reason = isProxy ? MemberState.proxyRefusal : "the members are listed only after a login"
            for topic in [Check.Topic.endpoints, .revisions, .hashes, .links, .peerCertificates] {
                checks.add(topic, .unchecked, [], reason)
            }
        }
        if !options.ownsMembers, members.first?.endpointStatus?.isProxy != true {
            restarts.check(members, into: &checks)
            PageChecks.checkDescriptors(members, into: &checks)
            responses.check(members, verdict, into: &checks)
        }
        (suspicions, absent) = (checks, Set(members.filter { $0.endpointStatus == nil }.ids))
        return ClusterChecks(at: checks.now, list: checks.list, certificates: certificates.certificates)
    }
}
