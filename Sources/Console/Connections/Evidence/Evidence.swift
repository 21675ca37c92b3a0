import Base
import Client
import QuarterdeckModel

/// The rounds' memory of one cluster: one value for each kind of evidence.
struct Evidence: Sendable {
    var commits = CommitChecks()
    var hashes: HashChecks
    var certificates = CertificateChecks()
    var excusedUntil: [MemberID: Moment] = [:]
    /// The members that did not answer in the last round.
    private(set) var absent: Set<MemberID> = []
    private var service = ServiceChecks()
    private var revisions = RevisionChecks()
    private var restarts = RestartChecks()
    private var answers = AnswerChecks()
    private var suspicions = RoundChecks()

    init(at now: Moment) { hashes = HashChecks(at: now) }

    /// The next user may have other rights than the last one.
    mutating func forgetRights() {
        (answers, commits) = (AnswerChecks(), CommitChecks())
        hashes.forgetRights()
    }

    private func excused(at now: Moment) -> Set<MemberID> { Set(excusedUntil.filter { $0.value > now }.keys) }

    /// The questions that are due in this round, now that the members have answered and served.
    mutating func questions(
        about sightings: [Sighting], _ options: Observer.Options, given: [Endpoint], at now: Moment
    ) -> [Question] {
        let excused = excused(at: now)
        let returned = sightings.filter { $0.visit != nil && absent.contains($0.id) }
        for id in restarts.take(sightings, excused: excused, at: now) + returned.ids {
            hashes.forget(id)
            certificates.forget(id)
        }
        hashes.beginIfDue(sightings, allowsLarge: options.pace.hashesLargeStores, at: now)
        return commits.questions(about: sightings.filter { $0.hasServed && !excused.contains($0.id) }, at: now)
            + certificates.questions(about: sightings, given: given, usesTLS: options.usesTLS, at: now)
    }

    mutating func beginChecks(at now: Moment) -> RoundChecks {
        excusedUntil = excusedUntil.filter { $0.value > now }
        suspicions.beginRound(at: now, excused: excused(at: now))
        return suspicions
    }

    /// - Parameter isListed: false: there may be more members than these.
    mutating func check(
        _ sightings: [Sighting], _ verdict: ClusterVerdict, isListed: Bool, _ options: Observer.Options,
        into checks: inout RoundChecks
    ) -> ClusterChecks {
        service.checkService(sightings, into: &checks)
        commits.check(sightings, into: &checks)
        if isListed || sightings.count > 1 {
            revisions.check(sightings, into: &checks)
            hashes.check(sightings, into: &checks)
            PageChecks.checkUsers(sightings, into: &checks)
            PageChecks.checkLinks(sightings, into: &checks)
            certificates.check(sightings, into: &checks)
        } else {
            let isProxy = sightings.first?.visit?.isProxy == true
            let reason = isProxy ? MemberState.proxyRefusal : "the members are listed only after a login"
            for topic in [Check.Topic.endpoints, .revisions, .hashes, .links, .peerCertificates] {
                checks.add(topic, .unchecked, [], reason)
            }
        }
        if !options.ownsMembers, sightings.first?.visit?.isProxy != true {
            restarts.check(sightings, into: &checks)
            PageChecks.checkDescriptors(sightings, into: &checks)
            answers.check(sightings, verdict, into: &checks)
        }
        (suspicions, absent) = (checks, Set(sightings.filter { $0.visit == nil }.ids))
        return ClusterChecks(at: checks.now, list: checks.list, certificates: certificates.certificates)
    }
}
