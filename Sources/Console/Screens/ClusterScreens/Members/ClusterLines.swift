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

    /// Starts a member that was added. With `existing` it takes the cluster's id and token from the others.
    func start(_ new: NewMember) -> String {
        var flags = ["--name \(EtcdctlText.word(new.name))"]
        let peers = new.peerURLs.compactMap { MemberURL($0) }
        flags.append("--initial-advertise-peer-urls \(EtcdctlText.word(new.peerURLs.joined(separator: ",")))")
        if !peers.isEmpty {
            flags.append("--listen-peer-urls \(EtcdctlText.word(peers.map(\.listening).joined(separator: ",")))")
            let clients = peers.prefix(1).map { clientURL(besides: $0) }
            flags.append("--advertise-client-urls \(EtcdctlText.word(clients.map(\.text).joined(separator: ",")))")
            flags.append("--listen-client-urls \(EtcdctlText.word(clients.map(\.listening).joined(separator: ",")))")
        }
        flags.append("--initial-cluster \(EtcdctlText.word(members(with: new)))")
        flags.append("--initial-cluster-state existing")
        let quotas = Set(cluster.members.compactMap(\.quotaBytes))
        if quotas.count == 1, let quota = quotas.first, quota != ClusterLines.standardQuota { flags.append("--quota-backend-bytes \(quota)") }
        if peers.contains(where: \.isTLS) { flags.append("--peer-cert-file PEER.crt --peer-key-file PEER.key --peer-trusted-ca-file CA.crt --peer-client-cert-auth") }
        if usesTLSForClients { flags.append("--cert-file SERVER.crt --key-file SERVER.key --trusted-ca-file CA.crt") }
        return ([server] + flags).joined(separator: " ")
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

    /// With the scheme and the certificates, since it may be run in a shell that has none of etcdctl's variables.
    func snapshot(of member: MemberState) -> String {
        let url = (cluster.tls == nil || member.endpoint.contains("://") ? "" : "https://") + member.endpoint
        let files = [("CACERT", cluster.tls?.authority), ("CERT", cluster.tls?.certificate), ("KEY", cluster.tls?.key)]
        let variables = files.compactMap { name, path in path.map { "ETCDCTL_\(name)=\(EtcdctlText.word($0)) " } }
        let act = MemberAct.saveSnapshot(of: member.id, endpoint: url, path: "backup.db")
        return variables.joined() + (act.etcdctl ?? "")
    }

    /// Builds the data directory of one member of a new cluster.
    func restore(_ member: MemberState) -> String {
        let urls = (member.peerURLs ?? []).joined(separator: ",")
        return "\(restorer) snapshot restore backup.db --name \(EtcdctlText.word(member.name)) --data-dir \(EtcdctlText.word(member.name + ".restored"))"
            + " --initial-advertise-peer-urls \(EtcdctlText.word(urls)) --initial-cluster \(EtcdctlText.word(founders)) --initial-cluster-token restored"
    }

    private var founders: String {
        cluster.members.filter { $0.role != .learner }.flatMap { member in (member.peerURLs ?? []).map { "\(member.name)=\($0)" } }.joined(separator: ",")
    }

    func forceNewCluster(_ member: MemberState) -> String { "\(server) --name \(EtcdctlText.word(member.name)) --force-new-cluster ..." }
}
