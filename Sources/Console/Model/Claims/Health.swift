/// The whole verdict on a cluster. The console, the commands, the exporter and the recorder all show this.
package struct Health: Hashable, Sendable {
    /// The worst first, with notes.
    package let problems: [Problem]
    package let claims: [Claim]
    package let gaps: [Gap]
    /// The voters of which each may fail alone, as far as that is proven.
    package let mayFail: [String]
    package let status: ClusterHealth.Status
    /// When it was judged.
    package let at: Moment
    /// Whether the cluster can write, and its quorum. nil: the worst problem states it, or it is not known.
    package var writes: String?
    /// Names the voters that do not respond. A cluster with such voters is never healthy.
    package var silence: String?

    package init(
        problems: [Problem], claims: [Claim], gaps: [Gap], mayFail: [String], status: ClusterHealth.Status, at: Moment
    ) {
        (self.problems, self.claims, self.gaps) = (problems, claims, gaps)
        (self.mayFail, self.status, self.at) = (mayFail, status, at)
    }

    /// Some check will be decided in the next seconds.
    package var isOpen: Bool { gaps.contains(where: \.isOpen) }

    /// `Not checked: peer certificates (…).`, from the longest form to the shortest. Empty: all was checked.
    package var gapTexts: [String] {
        guard !gaps.isEmpty else { return [] }
        let count = Set(gaps.map(\.claim)).count
        let share = "\(count) of \(Claim.Kind.allCases.count) claims"
        return [Gap.clauses(gaps).joined(separator: "; "), Gap.nouns(gaps), share].map { "Not checked: \($0)." }
    }

    /// The verdict in one line.
    package var sentence: String {
        if let fact = problems.first(where: { $0.severity > .note })?.cause ?? silence {
            return [writes, fact].compactMap(\.self).joined(separator: " ")
        }
        return status == .unknown ? "No answer yet." : (["Healthy."] + gapTexts.prefix(1)).joined(separator: " ")
    }

    /// A claim in the JSON of `--alerts`.
    package struct ClaimLine: Encodable {
        var claim: String
        var state: String
        var evidence: String
        var ageSeconds: Int64
    }

    package var claimLines: [ClaimLine] {
        claims.map {
            let age = max(0, at.since($0.at).milliseconds) / 1_000
            return ClaimLine(claim: $0.kind.rawValue, state: $0.state.rawValue, evidence: $0.evidence, ageSeconds: age)
        }
    }
}

extension ClusterState {
    /// Whether members answer, with or without a login.
    package var isSeen: Bool {
        switch connection {
        case .connected, .refused: !members.isEmpty
        case .connecting, .lost: false
        }
    }
}
