import Algorithms

/// One of the statements that make a cluster healthy, with its evidence.
package struct Claim: Hashable, Sendable {
    package enum Kind: String, CaseIterable, Hashable, Sendable {
        case identity, data, service, links, restart, room

        package var title: String {
            switch self {
            case .identity: "one cluster"
            case .data: "same data"
            case .service: "serving clients"
            case .links: "peers connected"
            case .restart: "can restart"
            case .room: "within limits"
            }
        }
    }

    package enum State: String, Hashable, Sendable { case holds, fails, notChecked }

    package var kind: Kind
    package var state: State
    /// Clauses, separated by semicolons. They show why it holds, fails or was not checked.
    package var evidence: String
    /// When its oldest evidence was read.
    package var at: Moment

    package init(kind: Kind, state: State, evidence: String, at: Moment) {
        (self.kind, self.state, self.evidence, self.at) = (kind, state, evidence, at)
    }
}

/// Something that a green verdict does not cover.
package struct Gap: Hashable, Sendable {
    package var claim: Claim.Kind
    /// `peer certificates`.
    package var noun: String
    package var reason: String
    /// The next seconds will decide it.
    package var isOpen: Bool
    /// The name of the only member that it concerns.
    package var member: String?

    package init(claim: Claim.Kind, noun: String, reason: String, isOpen: Bool, member: String? = nil) {
        (self.claim, self.noun, self.reason, self.isOpen, self.member) = (claim, noun, reason, isOpen, member)
    }
}

extension Gap {
    /// `hashes and links (m3's /metrics cannot be read)`, one for each reason.
    package static func clauses(_ gaps: [Gap]) -> [String] {
        byReason(gaps).map { "\(Format.list($0.nouns)) (\($0.reason))" }
    }

    package static func nouns(_ gaps: [Gap]) -> String { Format.list(Array(byReason(gaps).flatMap(\.nouns).uniqued())) }

    private static func byReason(_ gaps: [Gap]) -> [(reason: String, nouns: [String])] {
        gaps.map(\.reason).uniqued().map { reason in
            let group = gaps.filter { $0.reason == reason }
            let claims = Set(group.map(\.claim))
            // A list of nine topics would hide that they have one cause.
            if claims.isSuperset(of: [.identity, .data, .service]), let member = group[0].member {
                return (reason, ["the state of \(member)"])
            }
            let isAll = claims.isSuperset(of: [.identity, .data, .service])
            return (reason, isAll ? ["the cluster's state"] : Array(group.map(\.noun).uniqued()))
        }
    }
}
