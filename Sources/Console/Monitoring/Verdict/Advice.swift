import Algorithms
import QuarterdeckModel

/// Puts the repairs of members into words. Problems, alerts, the panel of repairs and its pages all print these.
package struct Advice {
    private let cluster: ClusterState
    private let verdict: ClusterVerdict
    /// The end of a sentence whose steps are on a page of their own.
    private let pointer: String

    /// - Parameter isOnPage: the steps follow the text.
    package init(_ cluster: ClusterState, _ verdict: ClusterVerdict, isOnPage: Bool = false) {
        pointer = isOnPage ? ", as shown below." : ": Enter in Members has the steps."
        self.cluster = cluster
        self.verdict = verdict
    }

    /// The listed members, or else the expected ones.
    package var members: [MemberVerdict] { verdict.members + verdict.expected }
    private var voters: [MemberVerdict] { members.filter(\.isVoter) }
    private var hasQuorum: Bool { cluster.connection == .connected && verdict.quorum.facts.holds }

    /// Too few members have their data for a quorum.
    package var needsRecovery: Bool {
        !voters.isEmpty && voters.count { !$0.hasLostData } <= voters.count / 2
    }

    /// Whether the evidence allows the advice to replace a member. Its process has ended, so neither our network nor a
    /// firewall in front of us hides it. And the peer certificates are valid, so a new member could join.
    package func mayReplace(_ id: MemberID, at now: Moment) -> Bool {
        let doubts = cluster.checks?.current(at: now).filter { $0.topic == .peerCertificates && $0.state != .holds }
        guard let member = verdict[id], member.hasEnded || member.hasLostData else { return false }
        return (doubts ?? []).allSatisfy { $0.state != .fails && $0.members == [id] }
    }

    /// One or two sentences for the members of each repair. Members that must only be started come last.
    package func text(for away: [MemberVerdict]) -> String {
        let repairs = away.compactMap(\.repair).uniqued().sorted { $0 != .start && $1 == .start }
        let steps: [String] = repairs.compactMap { repair in text(of: repair, for: away.filter { $0.repair == repair })
        }
        return (steps + [inquiry(into: away)?.text].compactMap(\.self)).joined(separator: " ")
    }

    /// About those of the members whose trouble has no proven cause. nil: there are none.
    func inquiry(into away: [MemberVerdict]) -> Inquiry? {
        let open = away.filter { member in
            switch member.repair {
            case nil: false
            case _ where member.isSeenOnlyFromPeers: true
            case .inspect: !member.failsHandshake
            case .reconnect: linkRepair(of: away) == nil && !awaitsOthers([member]) && cluster.kind == .attached
            case .start: !member.isProbedLocally
            case .findMachine: true
            default: false
            }
        }
        return open.isEmpty ? nil : Inquiry(cluster: cluster, members: open)
    }

    private func awaitsOthers(_ group: [MemberVerdict]) -> Bool {
        group.allSatisfy { $0.state == .noLeader } && members.contains { $0.state == .down }
    }

    /// The most exact of these members' lines about their peers. A peer that is down explains a failed connection.
    private func peerError(of group: [MemberVerdict]) -> (member: MemberVerdict, error: PeerError)? {
        let isExplained = members.contains { $0.state == .down && !$0.basis.isInferred || !$0.hasJoined }
        let all = group.compactMap { member in member.peerError.map { (member: member, error: $0) } }
        return all.filter { !isExplained || $0.error.cause > .network }.max { $0.error.cause < $1.error.cause }
    }

    /// nil: their logs show no error that needs its own step.
    package func peerQuote(of group: [MemberVerdict]) -> String? {
        peerError(of: group).map { "\($0.member.name) logs about a peer: \"\($0.error.text)\"." }
    }

    /// The step for members that run and do not reach each other. nil: nothing shows the cause.
    func linkRepair(of group: [MemberVerdict]) -> String? {
        if let moved = group.lazy.compactMap(urlUpdate).first { return moved }
        return switch peerError(of: group)?.error.cause {
        case .certificate:
            "Issue each member's peer certificate from the peers' CA, with the member's own address, serverAuth and "
                + "clientAuth. Then restart the members that do not serve."
        case .proxy: "The members dial each other through a proxy. Unset HTTPS_PROXY for etcd, or add them to NO_PROXY."
        case .name: "Repair the name resolution on the nodes: the hosts of all peer URLs must resolve."
        case .network:
            "Open the peer port between the members: look at the firewalls, the routes and --listen-peer-urls."
        case .clusterID:
            "A member has the data of another cluster. Stop it, and add it again with an empty data directory."
        case .other, nil: nil
        }
    }

    /// A name and an address may be the same host, so this is only a cause for trouble that is known otherwise.
    private func urlUpdate(of member: MemberVerdict) -> String? {
        guard let listed = cluster.members.first(where: { $0.id == member.id })?.peerURLs,
            let own = cluster.survey?.members.first(where: { $0.hasNode && $0.name == member.name })?.peerURLs,
            !own.isEmpty, Set(own).isDisjoint(with: listed)
        else { return nil }
        let fact = "The peers dial \(member.name) at \(Format.list(listed)), and its settings have another peer URL."
        guard hasQuorum else { return "\(fact) Give it the old one back, since a change needs a quorum." }
        return "\(fact) Run: etcdctl member update \(Format.hex(member.id)) --peer-urls \(own.joined(separator: ","))"
    }

    private func isPod(_ member: MemberVerdict) -> Bool {
        cluster.survey?.members.contains { $0.name == member.name && $0.isPod } == true
    }

    /// For a quorum that is missing only as seen from one side.
    package var secondView: String {
        let hidden = voters.filter(\.isSeenOnlyFromPeers)
        let names = Format.list(hidden.map(\.name))
        guard let command = Inquiry(cluster: cluster, members: hidden).command else {
            return "Attach to \(names) from another machine. If they work, repair the network of this node."
        }
        return "To see more: \(command)"
    }

    private func text(of repair: Repair, for group: [MemberVerdict]) -> String? {
        let names = Format.list(group.map(\.name))
        let isOne = group.count == 1
        let them = isOne ? "it" : "them"
        switch repair {
        case .resume: return "Resume \(names)."
        case .wait: return "Wait until the shutdown of \(names) has ended. etcd takes up to 15 s."
        case .join: return joining(group)
        case .start:
            guard cluster.kind == .attached else { return "Start \(names) again." }
            guard group.allSatisfy(\.isProbedLocally) else {
                return "If \(names) \(isOne ? "is" : "are") down without an error, start \(them) again."
            }
            if group.allSatisfy(isPod) {
                return "kubelet has not started \(names) again. Make sure that it runs there and has etcd's manifest: "
                    + "systemctl status kubelet, journalctl -u kubelet."
            }
            return "Start \(names) again. If \(isOne ? "it does" : "one does") not start, its log says why."
        case .fixError: return "Fix the error in the log of \(names), then start \(them) again."
        case .freeDisk: return "Free space on the disk of \(names), then start \(them) again."
        case .raiseMemory:
            return "Raise the memory limit of \(names), or stop the client that fills it. Then start \(them) again."
        case .changeAddress:
            let id = isOne && group[0].id != .none ? Format.hex(group[0].id) : "ID"
            let fix = "The node of \(names) lacks the address in its settings. Give it back."
            guard hasQuorum else { return fix }
            return "\(fix) Or put the new one into the settings and the certificates, and run: "
                + "etcdctl member update \(id) --peer-urls NEW_URL"
        case .findKiller:
            let starts = group.map(\.starts).max() ?? 0
            guard starts < 2, let run = group.lazy.compactMap(\.trouble?.shortRun).first else {
                return
                    "The log of \(names) has \(starts) starts that ended without an error, so another start will not "
                    + "help. Look for \(killer(of: group))"
            }
            return "\(names) got a signal \(run.seconds) s after the start. Unless you sent it, look for "
                + killer(of: group)
        case .replace(let cause): return "\(loss(cause, of: names, isOne: isOne)) \(replacement(of: group))"
        case .reconnect:
            return cluster.kind == .attached ? linkRepair(of: group) : "Repair the links of \(names)."
        case .findMachine:
            guard hasQuorum, isOne else { return nil }
            let command = "etcdctl member remove \(Format.hex(group[0].id))"
            return "If its machine is gone for good, remove \(names): D in Members, or \(command)."
        case .inspect: return group.lazy.compactMap { $0.reason.flatMap(tlsRemedy) }.first
        }
    }

    func killer(of group: [MemberVerdict]) -> String {
        let tool = group.allSatisfy(isPod) ? "journalctl -u kubelet, and crictl ps -a" : "systemctl status, and dmesg"
        return "what ends the process, such as a liveness probe or a memory limit: \(tool)."
    }

    func joining(_ group: [MemberVerdict]) -> String {
        let names = Format.list(group.map(\.name))
        let start = "Start \(names) anew, as Enter on its row in Members shows."
        let hasDataFault = group.contains { [.dataLost, .dataDamaged, .removed].contains($0.fatalLine?.cause) }
        if hasDataFault || members.contains(where: { $0.peerError?.cause == .clusterID }) { return start }
        let step =
            group.contains(where: \.needsRepair)
            ? "Fix the error that it logged. \(start)" : linkRepair(of: members) ?? start
        if verdict.leadership.exists { return "\(step) If it will never join, remove it: D in Members." }
        guard voters.count(where: \.hasJoined) <= voters.count / 2, let survivor = voters.first(where: \.isReached)
        else { return step }
        return "\(step) If it will never join, continue with \(survivor.name) alone" + pointer
    }

    private func loss(_ cause: FatalLine.Cause, of names: String, isOne: Bool) -> String {
        let fact =
            switch cause {
            case .dataDamaged: "The data of \(names) are damaged"
            case .panic: "Unless its line names another cause, the data of \(names) are damaged"
            case .removed: "\(names) \(isOne ? "was" : "were") removed from the cluster"
            default: "\(names) \(isOne ? "has lost its" : "have lost their") data"
            }
        return "\(fact), so a restart fails again."
    }

    private func replacement(of group: [MemberVerdict]) -> String {
        let them = group.count == 1 ? "it" : "each"
        if hasQuorum { return "Remove \(them), and add it again with an empty data directory: R in Members." }
        guard needsRecovery else { return "Replace \(them) when the others have a quorum." }
        if let survivor = voters.first(where: \.isReached) {
            return "Continue with \(survivor.name) alone" + pointer
        }
        let source =
            voters.first { !$0.hasLostData } ?? voters.first { [.dataDamaged, .panic].contains($0.fatalLine?.cause) }
        let save = source.map { "stop \($0.name), and save its keys on its node: \(rescue(of: $0.name)). " }
        let restore = save.map { $0 + "Then restore that file" } ?? "restore a backup"
        let step = restore + pointer
        // The settings of a node need not name the members that have joined later.
        guard verdict.members.isEmpty else { return step.prefix(1).uppercased() + step.dropFirst() }
        return "If the cluster has other members than \(Format.list(voters.map(\.name))), attach to them, and replace "
            + "\(Format.list(group.map(\.name))). Otherwise \(step)"
    }

    /// The command that makes a snapshot from the data directory of a stopped member.
    package func rescue(of name: String?) -> String {
        let directory = cluster.survey?.members.first { $0.name == name }?.dataDirectory
        return "quarterdeck snapshot rescue \(directory.map(EtcdctlText.word) ?? "DATA_DIR") backup.db"
    }

    /// A member that fails a handshake runs. The reasons are the client library's, also in a recording.
    /// - Returns: nil if the reason is not about TLS.
    func tlsRemedy(_ reason: String) -> String? {
        guard reason.contains("TLS") else { return nil }
        // A tunnel reads the certificates once.
        let isFetched = cluster.survey?.members.contains(where: \.hasNode) == true
        let again = isFetched ? " Then attach again, so that the console reads them anew." : ""
        if reason.contains("has run out") { return "Renew the expired certificates, and restart the members." + again }
        if reason.contains("not valid yet") { return "Compare this machine's clock with the certificate's dates." }
        if reason.contains("server's certificate") {
            let own = "Check --cacert, and the members' certificates."
            return isFetched ? "Check the members' certificates and their CA." + again : own
        }
        if reason.contains("certificate") {
            let own = "Check --cert and --key, and renew them if they have expired."
            return isFetched ? "Renew the node's client certificates if they have expired." + again : own
        }
        return "Check the endpoints' scheme, the members' TLS settings, and the network between here and them."
    }

    /// For members that belong to several clusters.
    /// - Parameter displaced: the listed members at whose addresses another cluster responds.
    func reunion(displaced: String?) -> String {
        let replace = "remove it, and add it again with an empty data directory."
        if let split = cluster.split, let first = split.main.first {
            let isHome = cluster.members.contains { $0.name == first && $0.isUp }
            let others = Format.list(split.others)
            return "Stop what runs at the address of \(others). The cluster of \(Format.list(split.main)) lists it "
                + "as a member: \(isHome ? "" : "attach to \(first), ")\(replace)"
        }
        // Another cluster at a member's own address proves that the process there does not have the member's data.
        if let displaced, cluster.split == nil || hasQuorum {
            return "Stop what runs at the address of \(displaced). If its data are lost, \(replace)"
        }
        let restore =
            "save a snapshot of the one with the right data, and restore it on every member with --name and "
            + "--initial-cluster" + pointer
        guard cluster.survey?.members.count ?? 0 > 1 || displaced != nil else {
            return "If they are meant to be separate, give the endpoints of one only. Otherwise \(restore)"
        }
        return "They were set up as one cluster. Stop their clients, \(restore)"
    }
}
