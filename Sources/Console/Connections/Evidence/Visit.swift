import Base
import Client
import QuarterdeckModel

/// Everything that one endpoint has answered in one round.
package struct Visit: Sendable {
    package var endpoint: Endpoint
    package var answer: Result<MemberProbe.Answer, MemberSilence>
    package var list: MemberList?
    /// nil: it was not read in this round.
    package var page: Result<MemberPage, MetricsProbe.Failure>?
    /// nil: it was not asked, as a learner is not.
    var read: ReadResult?
    /// Begun after the first reads of all members have ended, so it must not return a lower revision than any of them.
    var secondRead: ReadResult?

    package init(_ endpoint: Endpoint, _ answer: Result<MemberProbe.Answer, MemberSilence>) {
        self.endpoint = endpoint
        self.answer = answer
    }

    package var status: MemberStatus? { if case .success(.status(let status)) = answer { status } else { nil } }
    package var member: MemberID? { (try? answer.get())?.member }
    package var identity: EndpointIdentity? { EndpointIdentity(endpoint, status: status, list: list) }
    package var silence: MemberSilence? { if case .failure(let silence) = answer { silence } else { nil } }
    package var reply: ClusterSurvey.Reply { (endpoint, answer) }

    /// Why the member does not report its state to this user.
    package var refusal: String? { if case .success(.refusal(_, let reason, _)) = answer { reason } else { nil } }
}

/// A member's `/metrics`.
package struct MemberPage: Sendable {
    package var text: String
    var reading: MetricsReading
    /// Where it was found.
    package var endpoint: Endpoint
    var at: Moment
    /// By the member's own clock, if its answer has a date. nil: not reported.
    var uptimeMilliseconds: Int64?

    init(_ page: MetricsProbe.Page, from endpoint: Endpoint, at now: Moment) {
        (text, reading, self.endpoint, at) = (page.text, MetricsReading(page.text), endpoint, now)
        let serverNow = page.time.map { Moment(milliseconds: $0.seconds * 1_000 + 999) } ?? now
        uptimeMilliseconds = reading.startMoment.map { max(0, serverNow - $0) }
    }
}

/// A member in one round, as the checks see it.
struct Sighting: Sendable {
    var member: Member
    /// nil: it did not answer for this cluster.
    var visit: Visit?
    /// Its newest page, which may be from an earlier round.
    var page: Result<MemberPage, MetricsProbe.Failure>?

    var id: MemberID { member.id }
    var name: String { member.name.isEmpty ? Format.hex(id) : member.name }
    var status: MemberStatus? { visit?.status }
    var metrics: MemberPage? { try? page?.get() }

    /// Why it has no status.
    var absence: String { visit == nil ? "\(name) does not answer here" : "\(name) shows its state only to root" }
    /// Why it has no page.
    var metricsAbsence: String { visit == nil ? absence : "\(name)'s /metrics cannot be read" }
}

extension [Sighting] {
    var names: String { Format.list(map(\.name)) }
    var ids: [MemberID] { map(\.id) }

    /// `m1 has`, `m1 and m2 have`.
    func subject(_ singular: String, _ plural: String) -> String { "\(names) \(count == 1 ? singular : plural)" }
}
