import Base
import Client
import QuarterdeckModel

/// Chooses, among the backup states with the cluster's ID, the one that is of this cluster.
struct BackupEvidence: Sendable {
    enum Choice {
        case decided(BackupState?)
        /// It needs the response to this probe, or else a newer Status.
        case open(Probe?)
    }

    /// The newest first.
    private var candidates: [BackupState] = []
    /// A new cluster may pass the backup's revision later and compact it, so a proven difference is kept.
    private var foreign: Set<ClusterFingerprint> = []
    /// The cluster's hashes at the revisions of the backups.
    private var hashes: [Revision: Outcome<KeyValueHash>] = [:]

    mutating func take(_ states: [BackupState]) {
        candidates = states
        foreign.formIntersection(states.map(\.fingerprint))
        hashes = hashes.filter { revision, _ in states.contains { $0.full?.revision == revision } }
    }

    mutating func take(_ hash: Outcome<KeyValueHash>, at revision: Revision) { hashes[revision] = hash }

    /// A member has restarted, perhaps on other data, or the user has other rights.
    mutating func forgetHashes() { hashes = [:] }

    mutating func choose(_ directory: Directory, at now: Moment) -> Choice {
        guard !candidates.isEmpty else { return .decided(nil) }
        let responding: [EndpointStatus] = directory.conclusive.filter { $0.silence == nil }
        guard !responding.isEmpty else { return .open(nil) }
        let urls: [String] = directory.members.flatMap { $0.clientURLs ?? [] }
        let addresses: Set<String> = ClusterFingerprint.addresses(given: directory.given, advertised: urls)
        let location = ClusterFingerprint(addresses: addresses)
        func index(_ probed: EndpointStatus) -> UInt64 { probed.status?.raftIndex.rawValue ?? 0 }
        let newest: EndpointStatus? = responding.max { index($0) < index($1) }
        for state in candidates {
            let source: ClusterFingerprint = state.fingerprint
            guard location.isSameCluster(as: source), !foreign.contains(source) else { continue }
            guard let full = state.full, let newest, let status = newest.status else { return .decided(state) }
            if let sentAt = newest.sentAt, sentAt <= full.at, full.at <= now { return .open(nil) }
            var found = ClusterFingerprint(status.header, index: status.raftIndex.rawValue)
            found.keyHash = hashes[full.revision]?.value.map {
                .init(revision: full.revision.rawValue, hash: $0.hash, compactRevision: $0.compactRevision.rawValue)
            }
            guard found.isSameCluster(as: source) else {
                // A member may only lag.
                let isCurrent: Bool = status.leader != .none && status.raftAppliedIndex == status.raftIndex
                if isCurrent, responding.count == directory.members.count { foreign.insert(source) }
                continue
            }
            let canHash: Bool = source.keyHash != nil && status.dbSizeInUseBytes <= HashChecks.smallBytes
            guard canHash, hashes[full.revision] == nil else { return .decided(state) }
            let voter: EndpointStatus = responding.first { $0.member == status.leader } ?? newest
            return .open(.backupHash(voter.endpoint, full.revision))
        }
        return .decided(nil)
    }
}

extension BackupState {
    fileprivate var fingerprint: ClusterFingerprint {
        var result: ClusterFingerprint = source ?? ClusterFingerprint()
        result.revision = full?.revision ?? 0
        return result
    }
}

extension Observer {
    /// - Returns: false while the choice waits for a probe.
    @discardableResult
    mutating func chooseBackup() -> Bool {
        switch evidence.backups.choose(directory, at: now) {
        case .decided(let state): knowledge.cluster.backup = state
        case .open(nil): break
        case .open(let probe?):
            schedule.send(probe)
            return false
        }
        return true
    }
}
