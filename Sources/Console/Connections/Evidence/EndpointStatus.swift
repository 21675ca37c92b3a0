import Base
import Client
import QuarterdeckModel

/// The last responses from one endpoint.
package struct EndpointStatus: Sendable {
    package var endpoint: Endpoint
    /// The response to Status.
    var response: Outcome<MemberStatus>
    var sentAt: Moment?
    /// Another cluster responds there. That counts as silence.
    var isForeign = false
    /// The member that advertises the endpoint, or has responded there last.
    package var expected: MemberID?
    /// nil, here and below: that probe was not sent.
    var list: Outcome<MemberList>?
    var read: Outcome<ResponseHeader?>?
    /// Begun after the first reads of all members have ended, so it must not return a lower revision than any of them.
    var reread: Outcome<ResponseHeader?>?
    /// Only an `InspectionResult` has it.
    package var page: Outcome<MemberPage>?

    package var status: MemberStatus? { isForeign ? nil : response.value }
    package var silence: Silence? { isForeign ? .otherCluster : response.silence }
    /// Why the member does not report its state to this user.
    package var refusal: String? { response.refusal?.reason }

    /// The member that names itself there.
    var namedMember: MemberID? { status?.header.memberID ?? response.refusal?.member }
    /// Some releases do not even name their member without a login, and a proxy names any of those behind it.
    package var member: MemberID? { silence != nil ? nil : isProxy ? expected : namedMember ?? expected }
    /// `etcd grpc-proxy` lists only itself, without a header.
    var isProxy: Bool { list?.value?.header.clusterID.rawValue == 0 && list?.value?.header.memberID == MemberID.none }
    /// A learner refuses the list.
    var mayList: Bool { response.value?.isLearner == false || response.refusal?.member != nil }

    /// Also of another cluster.
    var identity: EndpointIdentity? {
        guard response.silence == nil else { return nil }
        return EndpointIdentity(endpoint, status: response.value, list: mayList ? list?.value : nil)
    }
}
