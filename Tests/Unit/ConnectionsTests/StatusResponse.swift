import Base

@testable import Client

/// A response to Status, with the fields that `ClusterKnowledge` reads.
func statusResponse(
    member: MemberID, leader: MemberID, term: Term, raftIndex: UInt64, appliedIndex: UInt64, revision: Revision,
    version: String, databaseBytes: Int64, databaseInUseBytes: Int64, isLearner: Bool, latency: TimeSpan,
    quotaBytes: Int64 = 0
) -> MemberStatus {
    MemberStatus(
        header: ResponseHeader(memberID: member, revision: revision), version: version, dbSizeBytes: databaseBytes,
        dbSizeInUseBytes: databaseInUseBytes, dbQuotaBytes: quotaBytes, leader: leader, raftTerm: term,
        raftIndex: LogIndex(raftIndex), raftAppliedIndex: LogIndex(appliedIndex), errors: [], isLearner: isLearner,
        storageVersion: "", downgradeTarget: "", latency: latency)
}
