import Base
import QuarterdeckWire
import Raft
import Replica
import Synchronization

/// The page behind `/metrics`: Prometheus text format 0.0.4, with etcd's names. (etcd-http.md §7)
struct MetricsText {
    private var out = PrometheusText(capacityBytes: 128 << 10)

    static func render(identity: NodeIdentity, status: ReplicaStatus?, metrics: NodeMetrics, calls: CallCounters,
                       budget: MemoryBudget) -> String {
        var page = MetricsText()
        if let status {
            page.member(identity, status)
            page.store(status, calls)
        }
        page.server(identity, metrics)
        page.memory(budget)
        page.grpc(calls)
        page.process(calls)
        return page.out.text
    }

    private mutating func memory(_ budget: MemoryBudget) {
        gauge("quarterdeck_memory_budget_bytes", "The memory that the node's queues and buffers may take.",
              Int64(budget.totalBytes))
        let used = MemoryBudget.Use.allCases.map { max(0, budget.used($0)) }
        gauge("quarterdeck_memory_budget_used_bytes", "The memory that they take.", Int64(used.reduce(0, +)))
        out.describe("quarterdeck_memory_part_used_bytes", "The same for each use.", .gauge)
        for (use, bytes) in zip(MemoryBudget.Use.allCases, used) {
            out.line("quarterdeck_memory_part_used_bytes", "use=\"\(use.name)\"", "\(bytes)")
        }
        out.describe("quarterdeck_memory_part_limit_bytes",
                 "The size at which each use waits now. The clients' uses share one pool.", .gauge)
        for use in MemoryBudget.Use.allCases {
            out.line("quarterdeck_memory_part_limit_bytes", "use=\"\(use.name)\"", "\(budget.limit(use))")
        }
    }

    // MARK: The member

    private mutating func member(_ identity: NodeIdentity, _ status: ReplicaStatus) {
        let leads = status.raft.leader == identity.member
        let count = status.counters
        gauge("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.", status.raft.leader == .none ? 0 : 1)
        gauge("etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.", leads ? 1 : 0)
        gauge("etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.", status.isLearner ? 1 : 0)
        counter("etcd_server_leader_changes_seen_total", "The number of leader changes seen.", count.leaderChanges)
        gauge("etcd_server_proposals_committed_total", "The index of the last committed log entry.", status.raft.commit.rawValue)
        gauge("etcd_server_proposals_applied_total", "The index of the last applied log entry.", status.applied.rawValue)
        gauge("etcd_server_proposals_pending", "The current number of pending proposals to commit.", UInt64(max(0, count.proposalsPending)))
        counter("etcd_server_proposals_failed_total", "The total number of failed proposals seen.", count.proposalsFailed)
        gauge("etcd_server_quota_backend_bytes", "Current backend storage quota size in bytes.", identity.options.effectiveQuotaBytes)
        gauge("etcd_mvcc_db_total_size_in_bytes", "Total size of the underlying database physically allocated in bytes.", status.size.allocatedBytes)
        gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Total size of the underlying database logically in use in bytes.", status.size.usedBytes)
        gauge("etcd_debugging_auth_revision", "The current revision of auth store.", Int64(clamping: status.authRevision))
        gauge("etcd_debugging_mvcc_current_revision", "The current revision of store.", status.revision.rawValue)
        gauge("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store.", status.compactRevision)
        counter("etcd_debugging_lease_granted_total", "The total number of granted leases.", count.leasesGranted)
        counter("etcd_debugging_lease_revoked_total", "The total number of revoked leases.", count.leasesRevoked)
        counter("etcd_debugging_lease_renewed_total", "The number of renewed leases seen by the leader.", count.leasesRenewed)
        counter("etcd_debugging_server_lease_expired_total", "The total number of expired leases.", count.leasesExpired)
        leaseTTLs(count.leaseTTLs)
        counter("etcd_server_learner_promote_successes", "The total number of successful learner promotions while this member is leader.",
                count.learnersPromoted)
        counter("etcd_server_read_indexes_failed_total", "The total number of failed read indexes seen.", count.readIndexesFailed)
        counter("etcd_server_slow_read_indexes_total",
                "The total number of pending read indexes not in sync with leader's or timed out read index requests.", count.readIndexesLate)
        let peers = status.membership.members.filter { $0.id != identity.member }
        if !peers.isEmpty {
            out.describe("etcd_network_known_peers", "The current number of known peers.", .gauge)
            for peer in peers { out.line("etcd_network_known_peers", "Local=\"\(identity.member)\",Remote=\"\(peer.id)\"", "1") }
        }
        if !status.alarms.isEmpty {
            out.describe("etcd_debugging_server_alarms", "Alarms for every member in cluster. 1 for 'server_id' label with current ID.", .gauge)
            for alarm in status.alarms { out.line("etcd_debugging_server_alarms", "alarm_type=\"\(alarmName(alarm.kind))\",server_id=\"\(alarm.member)\"", "1") }
        }
    }

    private mutating func leaseTTLs(_ lengths: LeaseTTLCounts) {
        let name = "etcd_debugging_lease_ttl_total"
        out.describe(name, "Bucketed histogram of lease TTLs.", .histogram)
        out.buckets(name, "", bounds: (0...LeaseTTLCounts.lastPower).map { "\(1 << $0)" }, lengths.counts, sum: Double(lengths.sumSeconds))
    }

    /// The store's own changes, and what the client loops read and send.
    private mutating func store(_ status: ReplicaStatus, _ calls: CallCounters) {
        let store = status.store, count = store.counters
        let ranges = count.ranges + calls.ranges
        counter("etcd_mvcc_range_total", "Total number of ranges seen by this member.", ranges)
        counter("etcd_debugging_mvcc_range_total", "Total number of ranges seen by this member.", ranges)
        counter("etcd_mvcc_put_total", "Total number of puts seen by this member.", count.puts)
        gauge("etcd_debugging_mvcc_total_put_size_in_bytes", "The total size of put kv pairs seen by this member.", count.putBytes)
        counter("etcd_mvcc_delete_total", "Total number of deletes seen by this member.", count.deletes)
        counter("etcd_mvcc_txn_total", "Total number of txns seen by this member.", count.transactions + calls.readTransactions)
        gauge("etcd_debugging_mvcc_keys_total", "Total number of keys.", UInt64(store.keys))
        gauge("etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.", UInt64(store.watchStreams))
        gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.", UInt64(max(0, status.watchers)))
        gauge("etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers.", UInt64(store.watchersBehind))
        counter("etcd_debugging_mvcc_events_total", "Total number of events sent by this member.", calls.watchEvents)
        gauge("etcd_debugging_mvcc_pending_events_total", "Total number of pending events to be sent.", UInt64(calls.pendingEvents))
        counter("etcd_debugging_mvcc_db_compaction_keys_total", "Total number of db keys compacted.", count.compactedRevisions)
    }

    private mutating func server(_ identity: NodeIdentity, _ metrics: NodeMetrics) {
        out.describe("etcd_server_id", "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.", .gauge)
        out.line("etcd_server_id", "server_id=\"\(identity.member)\"", "1")
        out.describe("etcd_server_version", "Which version is running. 1 for 'server_version' label with current version.", .gauge)
        out.line("etcd_server_version", "server_version=\"\(ServerVersion.etcd)\"", "1")
        out.describe("etcd_cluster_version", "Which version is running. 1 for 'cluster_version' label with current cluster version", .gauge)
        out.line("etcd_cluster_version", "cluster_version=\"\(ServerVersion.cluster.split(separator: ".").prefix(2).joined(separator: "."))\"", "1")
        out.describe("quarterdeck_build_info", "The version of this server's own software.", .gauge)
        out.line("quarterdeck_build_info", "version=\"\(ServerVersion.quarterdeck)\"", "1")
        counter("etcd_server_slow_apply_total", "The total number of slow apply requests.", metrics.slowApplies.load(ordering: .relaxed))
        counter("etcd_server_heartbeat_send_failures_total", "The total number of leader heartbeat send failures.", metrics.lateHeartbeats.load(ordering: .relaxed))
        gauge("etcd_mvcc_db_open_read_transactions", "The number of currently open read transactions", UInt64(metrics.openReadTransactions))
        histogram("etcd_disk_backend_defrag_duration_seconds", "The latency distribution of backend defragmentation.", metrics.defragmentation)
        histogram("etcd_disk_wal_fsync_duration_seconds", "The latency distributions of fsync called by WAL.", metrics.walFsync)
        histogram("etcd_disk_backend_commit_duration_seconds", "The latency distributions of commit called by backend.", metrics.backendCommit)
        histogram("etcd_disk_backend_snapshot_duration_seconds", "The latency distribution of backend snapshots.", metrics.backendSnapshot)
        histogram("etcd_mvcc_hash_duration_seconds", "The latency distribution of storage hash operation.", metrics.hash)
        histogram("etcd_mvcc_hash_rev_duration_seconds", "The latency distribution of storage hash by revision operation.", metrics.hashByRevision)
        gauge("etcd_debugging_mvcc_db_compaction_last", "The unix time of the last db compaction. Resets to 0 on start.",
              metrics.lastCompactionSeconds.load(ordering: .relaxed))
        gauge("etcd_disk_wal_write_bytes_total", "Total number of bytes written in WAL.", metrics.walWriteBytes.load(ordering: .relaxed))
        counter("etcd_network_client_grpc_received_bytes_total", "The total number of bytes received from grpc clients.",
                metrics.clientReceivedBytes.load(ordering: .relaxed))
        counter("etcd_network_client_grpc_sent_bytes_total", "The total number of bytes sent to grpc clients.",
                metrics.clientSentBytes.load(ordering: .relaxed))
        peers(identity, metrics)
        counter("etcd_server_health_success", "The total number of successful health checks", metrics.healthSuccesses.load(ordering: .relaxed))
        counter("etcd_server_health_failures", "The total number of failed health checks", metrics.healthFailures.load(ordering: .relaxed))
        healthChecks(metrics)
    }

    private mutating func peers(_ identity: NodeIdentity, _ metrics: NodeMetrics) {
        let peers = metrics.peers
        let known = peers.filter { $0.counters.isConnected.load(ordering: .relaxed) || $0.counters.disconnections.load(ordering: .relaxed) > 0 }
        if !known.isEmpty {
            out.describe("etcd_network_active_peers", "The current number of active peer connections.", .gauge)
            for peer in known {
                let isSilent = peer.counters.isSilent.load(ordering: .relaxed)
                let isActive = peer.counters.isConnected.load(ordering: .relaxed) && !isSilent
                out.line("etcd_network_active_peers", "Local=\"\(identity.member)\",Remote=\"\(peer.id)\"", isActive ? "1" : "0")
            }
        }
        let releases: [(id: MemberID, version: String)] = known.compactMap { peer in
            peer.counters.release.withLock { $0 }.map { (peer.id, $0) }
        }
        if !releases.isEmpty {
            out.describe("quarterdeck_peer_build_info", "The version that each peer ran when it connected.", .gauge)
            for peer in releases {
                out.line("quarterdeck_peer_build_info", "Remote=\"\(peer.id)\",version=\"\(peer.version)\"", "1")
            }
        }
        let lost = known.map { (id: $0.id, count: $0.counters.disconnections.load(ordering: .relaxed)) }.filter { $0.count > 0 }
        if !lost.isEmpty {
            out.describe("etcd_network_disconnected_peers_total", "The total number of disconnected peers.", .counter)
            for peer in lost { out.line("etcd_network_disconnected_peers_total", "Local=\"\(identity.member)\",Remote=\"\(peer.id)\"", "\(peer.count)") }
        }
        func perPeer(_ name: String, _ help: String, _ label: String, _ value: (PeerCounters) -> UInt64) {
            let values = peers.map { (label: "\(label)=\"\($0.id)\"", value: value($0.counters)) }.filter { $0.value > 0 }
            guard !values.isEmpty else { return }
            out.describe(name, help, .counter)
            for each in values { out.line(name, each.label, "\(each.value)") }
        }
        perPeer("etcd_network_peer_received_bytes_total", "The total number of bytes received from peers.", "From") { $0.receivedBytes.load(ordering: .relaxed) }
        perPeer("etcd_network_peer_sent_bytes_total", "The total number of bytes sent to peers.", "To") { $0.sentBytes.load(ordering: .relaxed) }
        perPeer("etcd_network_peer_sent_failures_total", "The total number of send failures from peers.", "To") { $0.sendFailures.load(ordering: .relaxed) }
        perPeer("etcd_network_snapshot_send_success", "Total number of successful snapshot sends", "To") { $0.snapshotsSent.load(ordering: .relaxed) }
        perPeer("etcd_network_snapshot_send_failures", "Total number of snapshot send failures", "To") { $0.snapshotsFailed.load(ordering: .relaxed) }
        let measured = peers.filter { $0.counters.roundTrip.read().counts.contains { $0 > 0 } }
        guard !measured.isEmpty else { return }
        out.describe("etcd_network_peer_round_trip_time_seconds", "Round-Trip-Time histogram between peers", .histogram)
        for peer in measured { buckets("etcd_network_peer_round_trip_time_seconds", "To=\"\(peer.id)\"", peer.counters.roundTrip) }
    }

    /// Only checks that ran have a series, as in etcd.
    private mutating func healthChecks(_ metrics: NodeMetrics) {
        let checks = metrics.healthChecks.map { count in
            (name: count.check.rawValue, type: count.root.rawValue, successes: count.successes.load(ordering: .relaxed),
             failures: count.failures.load(ordering: .relaxed), last: count.lastSucceeded.load(ordering: .relaxed))
        }.filter { $0.successes + $0.failures > 0 }
        guard !checks.isEmpty else { return }
        out.describe("etcd_server_healthcheck", "The result of each kind of healthcheck.", .gauge)
        for check in checks { out.line("etcd_server_healthcheck", "name=\"\(check.name)\",type=\"\(check.type)\"", check.last ? "1" : "0") }
        out.describe("etcd_server_healthchecks_total", "The total number of each kind of healthcheck.", .counter)
        for check in checks {
            for (status, count) in [("success", check.successes), ("error", check.failures)] where count > 0 {
                out.line("etcd_server_healthchecks_total", "name=\"\(check.name)\",status=\"\(status)\",type=\"\(check.type)\"", "\(count)")
            }
        }
    }

    // MARK: Calls

    private mutating func grpc(_ calls: CallCounters) {
        let labels = MethodID.allCases.map { method in
            let type = switch method.kind {
            case .unary: "unary"
            case .serverStream: "server_stream"
            case .bidirectional: "bidi_stream"
            }
            return "grpc_method=\"\(method.name)\",grpc_service=\"\(method.service)\",grpc_type=\"\(type)\""
        }
        out.describe("grpc_server_started_total", "Total number of RPCs started on the server.", .counter)
        for (at, label) in labels.enumerated() { out.line("grpc_server_started_total", label, "\(calls.started[at])") }
        out.describe("grpc_server_handled_total", "Total number of RPCs completed on the server, regardless of success or failure.", .counter)
        for (method, label) in zip(MethodID.allCases, labels) {
            for code in StatusCode.allCases {
                out.line("grpc_server_handled_total", "grpc_code=\"\(code.metricName)\",\(label)", "\(calls.handled(method, code))")
            }
        }
        out.describe("grpc_server_msg_received_total", "Total number of RPC stream messages received on the server.", .counter)
        for (at, label) in labels.enumerated() { out.line("grpc_server_msg_received_total", label, "\(calls.received[at])") }
        out.describe("grpc_server_msg_sent_total", "Total number of gRPC stream messages sent by the server.", .counter)
        for (at, label) in labels.enumerated() { out.line("grpc_server_msg_sent_total", label, "\(calls.sent[at])") }
        durations(calls.durations, labels)
        requestDurations(calls.durations)
        versions(calls.versions)
        gauge("quarterdeck_client_connections", "Client connections that are open.", UInt64(max(0, calls.connections)))
    }

    /// Only methods that were called: the others would double the page.
    private mutating func durations(_ durations: CallDurations, _ labels: [String]) {
        let name = "grpc_server_handling_seconds"
        out.describe(name, "Histogram of response latency (seconds) of gRPC that had been application-level handled by the server.", .histogram)
        let bounds = CallDurations.grpcBoundsMilliseconds
        for (method, label) in zip(MethodID.allCases, labels) {
            guard let found = durations.histogram(method, successes: [true, false], bounds: bounds) else { continue }
            out.buckets(name, label, bounds: bounds.map(Self.seconds), found.counts, sum: found.sumSeconds)
        }
    }

    /// The same calls under the names of etcd 3.7.
    private mutating func requestDurations(_ durations: CallDurations) {
        let name = "etcd_server_request_duration_seconds"
        out.describe(name, "Response latency distribution in seconds for each type.", .histogram)
        let bounds = CallDurations.requestBoundsMilliseconds
        for method in MethodID.allCases {
            guard let type = Self.requestType(of: method) else { continue }
            for success in [false, true] {
                guard let found = durations.histogram(method, successes: [success], bounds: bounds) else { continue }
                let labels = "success=\"\(success)\",type=\"\(type)\""
                out.buckets(name, labels, bounds: bounds.map(Self.seconds), found.counts, sum: found.sumSeconds)
            }
        }
    }

    /// etcd times ranges, and the requests that pass through its log. nil for other methods.
    private static func requestType(of method: MethodID) -> String? {
        switch method {
        case .range, .put, .deleteRange, .txn, .leaseGrant, .leaseRevoke, .alarm: method.name
        case .authenticate, .authEnable, .authDisable, .authStatus: method.name
        case .compact: "Compaction"
        default: method.service == MethodID.userAdd.service ? "Auth\(method.name)" : nil
        }
    }

    private static func seconds(_ milliseconds: Int64) -> String {
        milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000)" : "\(Double(milliseconds) / 1_000)"
    }

    private mutating func versions(_ versions: ClientVersions) {
        guard !versions.counts.isEmpty else { return }
        out.describe("etcd_server_client_requests_total", "The total number of client requests per client version.", .counter)
        for count in versions.counts {
            let version = count.version.isEmpty ? "unknown" : PrometheusText.escaped(count.version)
            for (type, calls) in [("unary", count.calls), ("stream", count.streams)] where calls > 0 {
                out.line("etcd_server_client_requests_total", "client_api_version=\"\(version)\",type=\"\(type)\"", "\(calls)")
            }
        }
    }

    // MARK: The process

    private mutating func process(_ calls: CallCounters) {
        let process = ProcessFigures.read()
        out.describe("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.", .counter)
        out.line("process_cpu_seconds_total", "", "\(process.cpuSeconds)")
        gauge("process_resident_memory_bytes", "Resident memory size in bytes.", process.residentBytes)
        gauge("process_virtual_memory_bytes", "Virtual memory size in bytes.", process.virtualBytes)
        gauge("process_virtual_memory_max_bytes", "Maximum amount of virtual memory available in bytes.", process.maxVirtualBytes)
        gauge("process_open_fds", "Number of open file descriptors.", process.openDescriptors)
        gauge("process_max_fds", "Maximum number of open file descriptors.", process.maxDescriptors)
        out.describe("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", .gauge)
        out.line("process_start_time_seconds", "", "\(process.startSeconds)")
        gauge("os_fd_used", "The number of used file descriptors.", process.openDescriptors)
        gauge("os_fd_limit", "The file descriptor limit.", process.maxDescriptors)
    }

    // MARK: Lines

    private mutating func gauge(_ name: String, _ help: String, _ value: some BinaryInteger) {
        out.describe(name, help, .gauge)
        out.line(name, "", "\(value)")
    }
    private mutating func counter(_ name: String, _ help: String, _ value: UInt64) {
        out.describe(name, help, .counter)
        out.line(name, "", "\(value)")
    }
    private mutating func histogram(_ name: String, _ help: String, _ histogram: BucketHistogram) {
        out.describe(name, help, .histogram)
        buckets(name, "", histogram)
    }
    private mutating func buckets(_ name: String, _ labels: String, _ histogram: BucketHistogram) {
        let (counts, sum) = histogram.read()
        out.buckets(name, labels, bounds: histogram.bounds.map { "\($0)" }, counts, sum: sum)
    }
}
