import QuarterdeckModel

/// Command lines with the names and addresses of this cluster, for machines that the console does not reach.
struct ClusterLines {
    let cluster: ClusterState

    /// Our own nodes are started by our own program.
    var isOwn: Bool { cluster.isPushed || cluster.kind == .playground && cluster.engine?.hasPrefix("etcd") != true }
    private var server: String { isOwn ? "quarterdeck serve" : "etcd" }

    /// The program that restores snapshots: etcdutl since 3.5.
    private var restorer: String {
        if isOwn { return "quarterdeck" }
        let newest = cluster.members.compactMap(\.version).map { Release($0) }.max()
        return newest.map { $0 < Release("3.5") } ?? false ? "ETCDCTL_API=3 etcdctl" : "etcdutl"
    }

    /// The flags with which an added member joins. With `existing` it takes the cluster's ID and token from the others.
    ///
    /// The console cannot see a member's other flags, such as `--client-cert-auth`, so it gives a whole command only in
    /// a playground, which has no unit to copy.
    func start(_ new: NewMember) -> String {
        let flags: [String] = [
            "--name", EtcdctlText.word(new.name),
            "--initial-advertise-peer-urls", EtcdctlText.word(new.peerURLs.joined(separator: ",")),
            "--initial-cluster", EtcdctlText.word(members(with: new)), "--initial-cluster-state existing",
        ]
        return (cluster.kind == .playground ? [server] + flags + playgroundFlags(new) : flags).joined(separator: " ")
    }

    private func playgroundFlags(_ new: NewMember) -> [String] {
        var flags: [String] = []
        let peers = new.peerURLs.compactMap { MemberURL($0) }
        if !peers.isEmpty {
            flags.append("--listen-peer-urls \(EtcdctlText.word(peers.map(\.listening).joined(separator: ",")))")
            let clients = peers.prefix(1).map { clientURL(besides: $0) }
            flags.append("--advertise-client-urls \(EtcdctlText.word(clients.map(\.text).joined(separator: ",")))")
            flags.append("--listen-client-urls \(EtcdctlText.word(clients.map(\.listening).joined(separator: ",")))")
        }
        let quotas = Set(cluster.members.compactMap(\.quotaBytes))
        if quotas.count == 1, let quota = quotas.first, quota != ClusterLines.standardQuota { flags.append("--quota-backend-bytes \(quota)") }
        if peers.contains(where: \.isTLS) { flags.append("--peer-cert-file PEER.crt --peer-key-file PEER.key --peer-trusted-ca-file CA.crt --peer-client-cert-auth") }
        if usesTLSForClients { flags.append("--cert-file SERVER.crt --key-file SERVER.key --trusted-ca-file CA.crt") }
        if cluster.tls?.certificate != nil { flags.append("--client-cert-auth") }
        return flags
    }

    private static let standardQuota: Int64 = 2 << 30

    /// `name=url` of every member, as `--initial-cluster` wants it: all of them, and no other.
    private func members(with new: NewMember) -> String {
        let others = cluster.members.filter { Set($0.peerURLs ?? []) != Set(new.peerURLs) }
        let list = others.map { ($0.name, $0.peerURLs ?? []) } + [(new.name, new.peerURLs)]
        return list.flatMap { name, urls in urls.map { "\(name)=\($0)" } }.joined(separator: ",")
    }

    private var clientURLs: [MemberURL] { cluster.members.flatMap { $0.clientURLs ?? [] }.compactMap { MemberURL($0) } }
    private var usesTLSForClients: Bool { clientURLs.contains(where: \.isTLS) }

    /// The client URL, at the same distance from the peers' port as for the other members.
    private func clientURL(besides peer: MemberURL) -> MemberURL {
        let distances = cluster.members.compactMap { member -> Int? in
            guard let client = member.clientURLs?.first.flatMap({ MemberURL($0) })?.port, let peer = member.peerURLs?.first.flatMap({ MemberURL($0) })?.port else { return nil }
            return peer - client
        }
        let distance = distances.allSatisfy { $0 == distances.first } ? distances.first ?? 1 : 1
        return MemberURL(isTLS: usesTLSForClients, host: peer.host, port: max(1, peer.port - distance))
    }

    // MARK: etcdctl

    /// The user for etcdctl, which asks for the password. nil: the cluster is not known to need one.
    var user: String? {
        let refusals = cluster.members.compactMap(\.refusal)
        if refusals.contains(where: { $0.contains("permission denied") }) { return "root" }
        return cluster.user ?? (refusals.contains { $0.contains("user name is empty") } ? "root" : nil)
    }

    var needsCredentials: Bool { cluster.tls != nil || user != nil }

    /// The line of an act with endpoints and credentials, for a shell that has none of etcdctl's variables. It sets
    /// variables, since etcdctl refuses a flag whose variable is set as well.
    func complete(_ act: MemberAct) -> String? {
        var voters = cluster.members.filter { $0.isUp && $0.role != .learner }
        var command = act.etcdctl
        switch act {
        case .defragment(_, let endpoint):
            let place: String = "ETCDCTL_ENDPOINTS=\(EtcdctlText.word(url(endpoint))) "
            return credentials + place + MemberAct.longTimeout + "etcdctl defrag"
        case .saveSnapshot(let id, let endpoint, let path):
            let save = MemberAct.saveSnapshot(of: id, endpoint: url(endpoint), path: path)
            return save.etcdctl.map { credentials + $0 }
        case .compact: command = command.map { MemberAct.longTimeout + $0 }
        // With authentication, only etcd's leader can promote.
        case .promote where voters.contains(where: { $0.role == .leader }): voters.removeAll { $0.role != .leader }
        case .remove(let id): voters.removeAll { $0.id == id }
        // `--cluster` of etcdctl 3.6 lists the members without logging in, which fails with authentication on.
        case .compareHistories: command = "etcdctl endpoint hashkv"
        default: break
        }
        guard let command, !voters.isEmpty else { return nil }
        let endpoints = voters.map { url($0.endpoint) }.joined(separator: ",")
        return "\(credentials)ETCDCTL_ENDPOINTS=\(EtcdctlText.word(endpoints)) \(command)"
    }

    private func url(_ endpoint: String) -> String {
        cluster.tls == nil || endpoint.contains("://") ? endpoint : "https://" + endpoint
    }

    private var credentials: String {
        let tls = cluster.tls
        let skips: String? = tls?.skipsVerification == true ? "true" : nil
        let values: [(String, String?)] = [
            ("CACERT", tls?.authority), ("CERT", tls?.certificate), ("KEY", tls?.key),
            ("INSECURE_SKIP_TLS_VERIFY", skips), ("USER", user),
        ]
        let variables = values.compactMap { name, value in value.map { "ETCDCTL_\(name)=\(EtcdctlText.word($0)) " } }
        return variables.joined()
    }

    // MARK: Without a quorum

    /// nil: it would need a login, and a login needs a quorum.
    func snapshot(of member: MemberState) -> String? {
        user == nil ? complete(.saveSnapshot(of: member.id, endpoint: member.endpoint, path: "backup.db")) : nil
    }

    /// The list of members is missing, or is that of one part of a split cluster.
    var usesSurvey: Bool { cluster.members.isEmpty || cluster.split != nil }

    private var founders: [(name: String, urls: [String])] {
        if usesSurvey { return (cluster.survey?.members ?? []).map { ($0.name, $0.peerURLs) } }
        return cluster.members.filter { $0.role != .learner && $0.hasStarted }.map { ($0.name, $0.peerURLs ?? []) }
    }

    /// False: the cluster has not listed its members, so their names here are only addresses or IDs.
    var knowsFounders: Bool { !founders.isEmpty && founders.allSatisfy { !$0.urls.isEmpty } }

    /// The lines that build the data directories of a new cluster, or one line with placeholders in capitals.
    var restores: [String] {
        guard knowsFounders else { return [restore("NAME", urls: ["PEER_URL"], members: ["MEMBERS"])] }
        let members: [String] = founders.flatMap { member in member.urls.map { "\(member.name)=\($0)" } }
        return founders.map { restore($0.name, urls: $0.urls, members: members) }
    }

    private func restore(_ name: String, urls: [String], members: [String]) -> String {
        let words: [String] = [
            "\(restorer) snapshot restore backup.db",
            "--name", EtcdctlText.word(name), "--data-dir", EtcdctlText.word(name + ".restored"),
            "--initial-advertise-peer-urls", EtcdctlText.word(urls.joined(separator: ",")),
            "--initial-cluster", EtcdctlText.word(members.joined(separator: ",")),
            "--initial-cluster-token restored",
        ]
        return (words + (isOwn ? [] : RevisionBump.flags())).joined(separator: " ")
    }
}
