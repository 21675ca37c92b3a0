import Base
import Client
import QuarterdeckModel

/// The last answers at one endpoint.
package struct Visit: Sendable {
    package var endpoint: Endpoint
    /// To Status.
    var answer: Outcome<MemberStatus>
    var askedAt: Moment?
    /// Another cluster answers there. That counts as silence.
    var isForeign = false
    /// The member that advertises the endpoint, or has answered there last.
    package var expected: MemberID?
    /// nil, here and below: it was not asked.
    var list: Outcome<MemberList>?
    var read: Outcome<ResponseHeader?>?
    /// Begun after the first reads of all members have ended, so it must not return a lower revision than any of them.
    var reread: Outcome<ResponseHeader?>?
    /// Only a `Look` has it.
    package var page: Outcome<MemberPage>?

    package var status: MemberStatus? { isForeign ? nil : answer.value }
    package var silence: Silence? { isForeign ? .otherCluster : answer.silence }
    /// Why the member does not report its state to this user.
    package var refusal: String? { answer.refusal?.reason }

    /// The member that names itself there.
    var namedMember: MemberID? { status?.header.memberID ?? answer.refusal?.member }
    /// Some releases do not even name their member without a login, and a proxy names any of those behind it.
    package var member: MemberID? { silence != nil ? nil : isProxy ? expected : namedMember ?? expected }
    /// `etcd grpc-proxy` lists only itself, without a header.
    var isProxy: Bool { list?.value?.header.clusterID.rawValue == 0 && list?.value?.header.memberID == MemberID.none }
    /// A learner refuses the list.
    var mayList: Bool { answer.value?.isLearner == false || answer.refusal?.member != nil }

    /// Also of another cluster.
    var identity: EndpointIdentity? {
        guard answer.silence == nil else { return nil }
        return EndpointIdentity(endpoint, status: answer.value, list: mayList ? list?.value : nil)
    }
}

/// A member at the end of a round, as the checks see it.
struct Sighting: Sendable {
    var member: KnownMember
    /// nil: it does not answer for this cluster.
    var visit: Visit?
    /// Why it does not.
    var silence: Silence?
    /// Its newest page, which may be from before the round.
    var page: Outcome<MemberPage>?
    /// Where it has answered last.
    var place: Endpoint?
    /// The user has named one of its addresses.
    var isGiven = false
    /// It has refused a read for a token that the cluster gave out.
    var rejectsToken = false

    var id: MemberID { member.id }
    var name: String { member.name.isEmpty ? Format.hex(id) : member.name }
    var status: MemberStatus? { visit?.status }
    var metrics: MemberPage? { page?.value }

    /// A server looks at the user only after a majority has confirmed the read.
    var hasServed: Bool { visit?.read?.value != nil || visit?.read?.refusal?.isAboutUser == true && !rejectsToken }

    /// Why it has no status.
    var absence: String {
        guard let visit else { return "\(name) does not answer here" }
        return "\(name) shows its state only \(visit.answer.refusal?.cause == .rights ? "to root" : "after a login")"
    }

    /// Why it has no page.
    var metricsAbsence: String { visit == nil ? absence : "\(name)'s /metrics cannot be read" }
}

extension [Sighting] {
    var names: String { Format.list(map(\.name)) }
    var ids: [MemberID] { map(\.id) }

    /// `m1 has`, `m1 and m2 have`.
    func subject(_ singular: String, _ plural: String) -> String { "\(names) \(count == 1 ? singular : plural)" }
}
