import Base
import Client

/// What a member's answer to Status tells, under the names that etcd gives the same figures on its own page.
enum MemberFigures {
    static func add(_ status: MemberStatus, member: MemberID, _ labels: [Exposition.Label], to page: inout Exposition) {
        func gauge(_ name: String, _ help: String, _ value: Double, _ more: [Exposition.Label] = []) { page.add(name, .gauge, help, labels + more, value) }
        gauge("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.", status.leader == .none ? 0 : 1)
        gauge("etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.", status.leader == member ? 1 : 0)
        gauge("etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.", status.isLearner ? 1 : 0)
        gauge("etcd_server_id", "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.", 1, [("server_id", member.description)])
        gauge("etcd_server_version", "Which version is running. 1 for 'server_version' label with current version.", 1, [("server_version", status.version)])
        gauge("etcd_server_proposals_committed_total", "The total number of consensus proposals committed.", Double(status.raftIndex.rawValue))
        gauge("etcd_server_proposals_applied_total", "The total number of consensus proposals applied.", Double(status.raftAppliedIndex.rawValue))
        gauge("etcd_mvcc_db_total_size_in_bytes", "Total size of the underlying database physically allocated in bytes.", Double(status.dbSizeBytes))
        gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Total size of the underlying database logically in use in bytes.", Double(status.dbSizeInUseBytes))
        // Before 3.6 the answer does not have it.
        if status.dbQuotaBytes > 0 { gauge("etcd_server_quota_backend_bytes", "Current backend storage quota size in bytes.", Double(status.dbQuotaBytes)) }
    }

    static let alarmNames = ["nospace", "corrupt"]
}
