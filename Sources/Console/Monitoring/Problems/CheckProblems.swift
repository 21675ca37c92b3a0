import QuarterdeckModel

/// Turns failed checks into problems, unless a problem of a member or of the quorum already explains them.
struct CheckProblems {
    private static let leakRemedy = "Stop the client that leaks connections, or raise the limit (LimitNOFILE)."

    let cluster: ClusterState
    let verdict: ClusterVerdict
    /// The problems that were found without the checks.
    let others: [Problem]
    let now: Moment

    var problems: [Problem] {
        guard let checks = cluster.checks else { return [] }
        let certificates = checks.certificates.compactMap { $0.alert(at: now) }.map(Problem.init)
        return checks.current(at: now).filter { $0.state == .fails && !isExplained($0) }.map(problem)
            + certificates
    }

    private func isExplained(_ check: Check) -> Bool {
        func has(_ kind: Problem.Kind) -> Bool { others.contains { $0.kind == kind && $0.severity > .note } }
        let isAway = check.members.contains { verdict[$0]?.works != true }
        let isLeaderless = has(.noQuorum) || has(.noLeader)
        let failures = cluster.checks?.failures ?? []
        func hasFailed(_ topics: Check.Topic...) -> Bool {
            failures.contains { other in
                let isRelated = check.members.isEmpty || check.members.contains(where: other.members.contains)
                return isRelated && topics.contains(other.topic)
            }
        }
        let isLoginLost = has(.loginRefused) || failures.contains { $0.topic == .login }
        return switch check.topic {
        case .connections:
            check.members.contains { verdict[$0]?.hasEnded == true || verdict[$0]?.state == .stopping }
                || hasFailed(.clientCertificates)
        case .login: isLeaderless || has(.loginRefused) || hasFailed(.commits)
        case .commits: isLeaderless || has(.corrupt) || check.members.allSatisfy { verdict[$0]?.works != true }
        case .answers:
            isAway || isLeaderless || isLoginLost || hasFailed(.connections, .reads, .clientCertificates, .clusters)
        case .users: has(.corrupt) || failures.contains { $0.topic == .revisions || $0.topic == .hashes }
        // A lag is only a warning, so it cannot stand for an outage.
        case .reads:
            isAway || isLeaderless || has(.corrupt) || severity == .warning && check.members.allSatisfy(isBehind)
        case .progress: isAway || isLeaderless || check.members.allSatisfy { has(.behind($0)) }
        case .links: isAway
        case .revisions: has(.corrupt)
        case .hashes: has(.corrupt) || cluster.checks?.failures.contains { $0.topic == .revisions } == true
        // Their dates are problems already.
        case .clientCertificates, .peerCertificates:
            cluster.checks?.certificates.contains { !$0.isValid(at: now) && check.text.hasPrefix($0.subject) } == true
        case .clusters, .endpoints, .restarts, .descriptors: false
        }
    }

    /// A slow disk, link or member that the metrics show. It is the likely cause of reads that time out.
    private var slowness: Problem? { others.first { $0.kind.rule?.isAboutSpeed == true && $0.kind.rule != .slowCalls } }

    private func isBehind(_ id: MemberID) -> Bool {
        cluster.checks?.failures.contains { $0.topic == .progress && $0.members == [id] } == true
    }

    /// Of a fault in the service: critical when fewer than a majority serve.
    private var severity: Problem.Severity {
        let serving = verdict.quorum.working.subtracting(verdict.quorum.proof?.failing ?? [])
        return serving.count < verdict.quorum.facts.needed ? .critical : .warning
    }

    private func problem(_ check: Check) -> Problem {
        let listed = Format.list(check.members.map { verdict[$0]?.name ?? Format.hex($0) })
        let names = listed.isEmpty ? "the members" : listed
        func problem(_ severity: Problem.Severity, _ effect: String? = nil, remedy: String = "") -> Problem {
            let kind = check.topic == .progress ? check.members.first.map(Problem.Kind.behind) : nil
            // A sentence keeps the spelling of a member's name or an address.
            let text = check.text.hasPrefix("the ") ? "T" + check.text.dropFirst() : check.text
            return Problem(
                kind ?? .check(check.topic, check.members), severity, subject: check.members.isEmpty ? nil : names,
                cause: "\(text)." + (effect.map { " \($0)" } ?? ""), remedy: remedy)
        }
        let isOutOfFiles =
            cluster.checks?.failures.contains { $0.topic == .descriptors && $0.members == check.members } == true
        switch check.topic {
        case .clusters:
            let remedy = Advice(cluster, verdict).reunion(displaced: check.members.isEmpty ? nil : names)
            return problem(.critical, "Clients get the data of different clusters.", remedy: remedy)
        case .endpoints:
            return problem(.warning, remedy: "Correct the endpoints, or find out why the cluster has lost that member.")
        case .revisions, .hashes:
            let remedy =
                check.members.isEmpty
                ? "No majority agrees. Save a snapshot of each member, and compare them."
                : "Save a snapshot of \(names), then remove it and add it again."
            return problem(.critical, "Clients get different answers from different members.", remedy: remedy)
        case .users:
            let remedy = "Compare the users and roles of each member, and replace the one that differs."
            return problem(.critical, "A client may be refused by one member and not by another.", remedy: remedy)
        case .connections: return problem(severity, remedy: isOutOfFiles ? Self.leakRemedy : "")
        case .login: return problem(.critical, "New clients cannot log in.")
        case .reads: return problem(severity, slowness?.cause, remedy: slowness?.remedy ?? "")
        case .commits: return problem(severity, "Writes wait.")
        case .descriptors:
            return problem(
                .warning, "At the limit no client can connect, and the member may end.", remedy: Self.leakRemedy)
        case .answers:
            let silent = check.members.compactMap { verdict[$0] }.first { !$0.isReached }
            let witness = silent?.report.map { "It runs: \($0)." }
            return problem(.warning, witness, remedy: isOutOfFiles ? Self.leakRemedy : "")
        case .progress, .restarts: return problem(.warning)
        case .links:
            let (advice, pair) = (Advice(cluster, verdict), check.members.compactMap { verdict[$0] })
            var result = problem(.warning, "The next election may fail.", remedy: advice.linkRepair(of: pair) ?? "")
            result.quote([advice.peerQuote(of: pair)].compactMap(\.self))
            return result
        case .clientCertificates:
            let remedy = "Issue it again from an authority that the clients trust, with its address and serverAuth."
            return problem(.warning, "The next connection of a client may fail.", remedy: remedy)
        case .peerCertificates:
            let remedy = "Issue it again from the peers' authority, with its address, serverAuth and clientAuth."
            return problem(.warning, "The next connection between the members may fail.", remedy: remedy)
        }
    }
}
