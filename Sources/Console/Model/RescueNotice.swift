import Algorithms

/// How far the keys from a member's data directory can be trusted.
package struct RescueNotice: Hashable, Codable, Sendable {
    /// Records of these revisions may be missing.
    package struct Loss: Hashable, Codable, Sendable {
        package var from: Revision
        /// nil: the end of the log is lost, so the last revision is not known.
        package var to: Revision?

        package init(from: Revision, to: Revision?) {
            self.from = from
            self.to = to
        }

        package var text: String {
            guard let to else { return "any from \(Format.count(from)) on" }
            return to == from ? Format.count(from) : "\(Format.count(from)) to \(Format.count(to))"
        }
    }

    package var revision: Revision
    /// Whole sentences, the worst first. Without any, the keys are complete up to `revision`.
    package var problems: [String] = []
    package var lost: [Loss] = []
    package var doubts = KeyDoubts()
    package var doubtfulKeyCount = 0

    package init(revision: Revision) { self.revision = revision }

    package var isComplete: Bool { problems.isEmpty }

    package var lostText: String? {
        lost.first.map { "lost revisions: \($0.text)" + (lost.count > 1 ? " and more" : "") }
    }
}

/// The keys that may be old, wrong or deleted. Ranges of revisions stand for most of them, as there can be millions.
package struct KeyDoubts: Hashable, Codable, Sendable {
    /// Ascending and disjoint.
    package private(set) var revisions: [ClosedRange<Revision>] = []
    /// Doubtful at any revision, and also if they are absent.
    package var keys: Set<[UInt8]> = []

    package var isEmpty: Bool { revisions.isEmpty && keys.isEmpty }

    /// Adds the keys whose last change is in the range.
    package mutating func insert(_ range: ClosedRange<Revision>) {
        let first = revisions.partitioningIndex { $0.upperBound >= range.lowerBound }
        let end = revisions.partitioningIndex { $0.lowerBound > range.upperBound }
        let merged = revisions[first..<end].reduce(range) {
            min($0.lowerBound, $1.lowerBound)...max($0.upperBound, $1.upperBound)
        }
        revisions.replaceSubrange(first..<end, with: [merged])
    }

    package func contains(_ key: [UInt8], changedAt revision: Revision) -> Bool {
        let place = revisions.partitioningIndex { $0.upperBound >= revision }
        return place < revisions.count && revisions[place].contains(revision) || keys.contains(key)
    }
}
