import Base
import Client
import QuarterdeckModel

/// A member at the end of a round, as the checks see it.
struct ProbedMember: Sendable {
    var known: KnownMember
    /// nil: it does not respond for this cluster.
    @Boxed var endpointStatus: EndpointStatus?
    /// The reason for that.
    var silence: Silence?
    /// Its newest page, which may be from before the round.
    var page: Outcome<MemberPage>?
    /// The endpoint at which it has responded last.
    var lastEndpoint: Endpoint?
    /// The user has named one of its addresses.
    var isGiven = false
    /// It has refused a read for a token that the cluster gave out.
    var rejectsToken = false
    /// From a recent page, which a silent member may still serve on its metrics port.
    var descriptors: (open: Int, limit: Int)?

    var id: MemberID { known.id }
    var name: String { known.name.isEmpty ? Format.hex(id) : known.name }
    var status: MemberStatus? { endpointStatus?.status }
    var metrics: MemberPage? { page?.value }

    /// A server checks the user only after a majority has confirmed the read.
    var hasServed: Bool {
        endpointStatus?.read?.value != nil || endpointStatus?.read?.refusal?.isAboutUser == true && !rejectsToken
    }

    /// Why it has no status.
    var absence: String {
        guard let probed = endpointStatus else { return "\(name) does not answer here" }
        return switch probed.response.refusal?.cause {
        case .notReady: "\(name) has not caught up since its start"
        case .rights: "\(name) shows its state only to root"
        default: "\(name) shows its state only after a login"
        }
    }

    /// Why it has no page.
    var metricsAbsence: String { endpointStatus == nil ? absence : "\(name)'s /metrics cannot be read" }
}

extension [ProbedMember] {
    var names: String { Format.list(map(\.name)) }
    var ids: [MemberID] { map(\.id) }

    /// `m1 has`, `m1 and m2 have`.
    func subject(_ singular: String, _ plural: String) -> String { "\(names) \(count == 1 ? singular : plural)" }
}
