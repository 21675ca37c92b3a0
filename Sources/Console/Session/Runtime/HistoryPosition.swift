import Base
import Client
import QuarterdeckModel

/// The counters of a cluster that never go back within one history. A term or index of 0 is not known.
struct HistoryPosition: Sendable {
    static let replaced = "the cluster was restored or replaced"

    var cluster: ClusterID?
    var revision = Revision.zero
    var term: Term = 0
    /// The leader's commit index.
    var index: UInt64 = 0

    /// Why this cannot be a later position of the same history. nil: it can.
    func regression(from earlier: HistoryPosition) -> String? {
        if cluster != earlier.cluster ?? cluster { return "another cluster answers" }
        if revision < earlier.revision {
            return "the cluster went back from rev \(Format.count(earlier.revision)) to \(Format.count(revision))"
        }
        // A restore begins a new log, also when it keeps or raises the revision.
        let hasNewLog = term != 0 && term < earlier.term || index != 0 && index < earlier.index
        return hasNewLog ? Self.replaced : nil
    }

    mutating func raise(to other: HistoryPosition) {
        cluster = other.cluster
        (revision, term, index) = (max(revision, other.revision), max(term, other.term), max(index, other.index))
    }
}

extension HistoryPosition {
    init(_ header: ResponseHeader, index: UInt64 = 0) {
        self.init(cluster: header.clusterID, revision: header.revision, term: header.raftTerm, index: index)
    }
}
