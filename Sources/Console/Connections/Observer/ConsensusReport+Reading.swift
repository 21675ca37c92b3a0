import Base
import QuarterdeckModel
import QuarterdeckPlatform

extension ConsensusReport {
    static let path = "/debug/vars"

    private struct Variables: Decodable {
        struct Raft: Decodable {
            var id: String
            var lead: String
            var term: UInt64
            var commit: UInt64
            var applied: UInt64
        }

        enum CodingKeys: String, CodingKey { case raft = "raft.status" }

        var raft: Raft
    }

    /// Reads the page at `path`. nil: it does not have the state of a member.
    init?(variables page: String) {
        guard let raft = try? JSONDecoder().decode(Variables.self, from: Data(page.utf8)).raft,
            let member = UInt64(raft.id, radix: 16), let leader = UInt64(raft.lead, radix: 16)
        else { return nil }
        self.init(
            member: MemberID(member), leader: MemberID(leader), term: Term(raft.term), commit: raft.commit,
            applied: raft.applied)
    }
}
