import QuarterdeckModel

/// Names a series of the `LatencyHistory`.
package struct LatencyKey: Hashable, Sendable {
    package enum What: Hashable, Sendable {
        /// Of all programs that the source knows.
        case calls(CallKind, CallSource)
        case program(String, CallKind)
        /// The wait of the workload's operations for a free client.
        case workloadQueue
        /// Pushed by our own nodes. `apply` may also be etcd's.
        case stage(StageLatency.Stage)
        /// The store's work for a read.
        case reading
        /// The round trips of our leader's heartbeats: to all its peers, and to the member of the key.
        case peers, trip
        case scraped(LatencySource)
        /// The two calls of a `MemberTiming`, and the difference between them.
        case localCall, ownRead, confirmation
        /// The observer's Status, and its call that goes through the log.
        case status, ownWrite
    }

    package var what: What
    /// 0: the workload, which calls any member.
    package var node: MemberID

    package init(_ what: What, node: MemberID = 0) { (self.what, self.node) = (what, node) }
}

/// Where the times of calls come from.
package enum CallSource: Hashable, Sendable {
    case ledger
    /// `grpc_server_handling_seconds`, or else `etcd_server_request_duration_seconds`.
    case server
    case workload
    /// etcd's times for applying and reading, which leave out consensus.
    case store

    /// How to get the times of whole calls from members of these versions. A sentence without its full stop.
    package static func advice(forVersions versions: [String]) -> String {
        let needsFlag = versions.contains { version in
            let numbers: [Int] = version.split(separator: ".").prefix(2).map { Int($0) ?? 0 }
            return numbers.lexicographicallyPrecedes([3, 7])
        }
        return needsFlag || versions.isEmpty
            ? "etcd's --metrics extensive times whole calls" : "Times of whole calls need access to /metrics"
    }
}

/// A metric that each member reports about itself.
package enum LatencySource: String, CaseIterable, Hashable, Sendable {
    case walFsync = "WAL fsync"
    case backendCommit = "Backend commit"
    case peerRoundTrip = "Peer round trip"

    package var title: String { rawValue }
}

/// The latencies that a chart and a diagnosis are about.
package struct LatencyScope: Hashable, Sendable {
    package enum Subject: Hashable, Sendable {
        case calls(CallKind)
        case ownReads
        case members(LatencySource)
    }

    package var subject: Subject
    /// nil: all.
    package var program: String?
    package var node: MemberID?

    package init(_ subject: Subject, program: String? = nil, node: MemberID? = nil) {
        (self.subject, self.program, self.node) = (subject, program, node)
    }
}
