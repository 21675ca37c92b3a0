import QuarterdeckLaunch
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem

/// The etcd cluster of a compose file. A file with several clusters gives one of them.
package struct ComposeCluster: Sendable {
    typealias Setting = GivenSettings.Setting

    /// A file may have dozens of services and variables.
    private static let namesShown: Int = 6
    private static let onePortReason: String = "a node has one port of its own"
    /// With these flags, the clients of a proxy see other keys or another TLS than those of a member.
    private static let proxyOnlyFlags: [String] = ["namespace", "cert-file", "trusted-ca-file", "auto-tls"]
    private static let overrideFiles: [String] = ["compose", "docker-compose"].flatMap { stem in
        [".override.yaml", ".override.yml"].map { stem + $0 }
    }

    /// The file, as the user has named it.
    package let path: String
    /// The services that are its members, in the order of the file.
    package let names: [String]
    /// The published client port of each node: a service has one node for each replica. nil: it has none.
    package private(set) var ports: [Int?] = []
    /// All published client ports, also those that no node gets.
    package private(set) var allPorts: [Int] = []
    /// Those of the first member that has them.
    private(set) var settings: [String: Setting] = [:]
    private(set) var remarks: [String] = []
    private(set) var omissions: [Omission] = []

    /// Whether the text has services, and not etcd's settings.
    static func matches(_ text: String) -> Bool {
        let names: (top: Set<String>, below: Set<String>) = YAMLFile.names(text)
        return !names.top.isDisjoint(with: ["services", "include"])
            || !names.below.isDisjoint(with: ["services", "image"])
    }

    /// - Parameter chosen: a service of the cluster that the user wants.
    init(_ text: String, path: String, chosen: String?, environment: [String: String]) throws(CommandFailure) {
        let project = try ComposeProject(text, path: path, environment: environment)
        let launches: [ComposeLaunch] = try Self.launches(of: project, chosen: chosen)
        let all: [ComposeMember] = try launches.filter { $0.command.kind != .proxy }.map(ComposeMember.init)
        let clusters: [[ComposeMember]] = Self.clusters(of: all)
        guard let members = Self.choose(among: clusters, chosen: chosen) else {
            let reason: String =
                chosen.map { "it has no service \($0) that starts an etcd server" }
                ?? "none of its services is an etcd server. If one has an image of its own, name it: \(path)#SERVICE"
            throw CommandFailure(description: project.main.place + reason, status: EX_USAGE)
        }
        self.path = path
        names = members.map(\.service.name)
        for member in members { take(member) }
        for launch in launches where launch.command.kind == .proxy { take(proxy: launch, of: members) }
        describe(members)
        let others: [String] = all.map(\.service.name).filter { !names.contains($0) }
        if let other = others.first { leaveOut(others, "not in this cluster: \(path)#\(other) chooses another one") }
        let rest: [String] = project.services.map(\.name).filter { !names.contains($0) && !others.contains($0) }
        leaveOut(rest, rest.count == 1 ? "another service" : "other services")
        let isDefaultName: Bool = path.fileName.wholeMatch(of: /(docker-)?compose\.ya?ml/) != nil
        let overrides = Self.overrideFiles.filter { access(project.main.folder.joined(path: $0), F_OK) == 0 }
        if isDefaultName { leaveOut(overrides, "to merge it, " + ComposeProject.mergeAdvice) }
    }

    // MARK: Choosing

    /// The servers and proxies that `docker compose up` would start. Without a server, or without the chosen one, those
    /// of all profiles.
    private static func launches(of project: ComposeProject, chosen: String?) throws(CommandFailure) -> [ComposeLaunch]
    {
        let wanted: Set<String> = Set(
            project.main.variables["COMPOSE_PROFILES", default: ""].split(separator: ",").map(\.trimmed))
        var services: [(service: ComposeService, isActive: Bool)] = []
        for (name, layer) in project.services {
            do {
                let service = try ComposeService(name, layer, in: project)
                let profiles: [String] = try service.profiles()
                let isWanted: Bool = profiles.isEmpty || !wanted.isDisjoint(with: profiles + ["*"])
                services.append((service, isWanted && (try? service.replicas()) != 0))
            } catch {
                if name == chosen || ComposeLaunch.isServerName(name) { throw error }
            }
        }
        func launch(_ entry: (service: ComposeService, isActive: Bool)) throws(CommandFailure) -> ComposeLaunch? {
            try ComposeLaunch(entry.service, isNamed: entry.service.name == chosen)
        }
        let active: [ComposeLaunch] = try services.filter(\.isActive).map(launch).compactMap(\.self)
        let hasServer: Bool = active.contains {
            $0.command.kind != .proxy && $0.service.name == chosen ?? $0.service.name
        }
        return hasServer ? active : try services.map(launch).compactMap(\.self)
    }

    private static func clusters(of members: [ComposeMember]) -> [[ComposeMember]] {
        var clusters: [[ComposeMember]] = []
        for member in members {
            if let index = clusters.firstIndex(where: { $0.contains(where: member.isInOneCluster) }) {
                clusters[index].append(member)
            } else {
                clusters.append([member])
            }
        }
        return clusters
    }

    /// Most clients use etcd's default port, or else the service that is called etcd.
    private static func choose(among clusters: [[ComposeMember]], chosen: String?) -> [ComposeMember]? {
        func first(with isWanted: (ComposeMember) -> Bool) -> [ComposeMember]? {
            clusters.first { $0.contains(where: isWanted) }
        }
        if let chosen { return first { $0.service.name == chosen } }
        return first { $0.ports.contains(2_379) } ?? first { $0.service.name == "etcd" }
            ?? first { !$0.ports.isEmpty } ?? clusters.first
    }

    // MARK: Settings

    private mutating func take(_ member: ComposeMember) {
        let name: String = member.service.name
        for _ in 0..<member.nodeCount { ports.append(member.ports.first { !ports.contains($0) }) }
        allPorts += member.ports
        let unused: [Int] = member.ports.filter { !ports.suffix(member.nodeCount).contains($0) }
        leaveOut(unused.map { "port \($0) of \(name)" }, Self.onePortReason)
        omissions += member.omissions + member.service.omissions
        for (key, setting) in member.settings.sorted(by: { $0.key < $1.key }) {
            guard let earlier = settings[key] else {
                settings[key] = setting
                continue
            }
            let isShared: Bool =
                OwnedFlag(key) == nil || ProjectCertificates.names.contains(key) || setting.flag.isGuard
            guard isShared, !key.hasPrefix("peer-"), earlier.value != setting.value else { continue }
            omissions.append(Omission("\(setting.label) of \(name)", "all nodes get the first service's value"))
        }
    }

    /// Gives the published ports of a proxy to the nodes that do not have one.
    private mutating func take(proxy: ComposeLaunch, of members: [ComposeMember]) {
        let name: String = proxy.service.name
        // A proxy does not read etcd's variables.
        let flags: [String: String] = EtcdCommand(arguments: proxy.command.arguments, environment: [:]).flags
        guard let target = Int((flags["listen-addr"] ?? "23790").split(separator: ":").last ?? ""),
            let published = try? proxy.service.publishedPorts(of: target)
        else { return leaveOut(["the ports of \(name)"], "their numbers are not known") }
        let isOfCluster: Bool = members.contains { $0.isAmong(flags["endpoints"] ?? "127.0.0.1") }
        if isOfCluster { (allPorts, omissions) = (allPorts + published, omissions + proxy.service.omissions) }
        for port in published where !ports.contains(port) {
            let label: String = "port \(port) of \(name)"
            if !isOfCluster {
                leaveOut([label], "its --endpoints do not name this cluster")
            } else if let flag = Self.proxyOnlyFlags.first(where: { flags[$0] != nil }) {
                leaveOut([label], "a node cannot replace a proxy with --\(flag)")
            } else if let node = ports.firstIndex(of: nil) {
                ports[node] = port
                remarks.append("a node serves \(label)")
            } else {
                leaveOut([label], Self.onePortReason)
            }
        }
    }

    private mutating func describe(_ members: [ComposeMember]) {
        let services: [ComposeService] = members.map(\.service)
        let unset: [String] = Self.shortened(services.flatMap(\.unsetVariables))
        if !unset.isEmpty {
            remarks.append("\(Format.list(unset)) \(unset.count == 1 ? "is" : "are") not set, and so empty")
        }
        let moved: [String] = Self.shortened(services.flatMap(\.movedPaths))
        if !moved.isEmpty { remarks.append("the working directory has \(Format.list(moved)), and the file's does not") }
        let listed: Int = members.map(\.peerNames.count).max() ?? 0
        if listed > ports.count {
            remarks.append("the initial cluster has \(listed) members, and the file starts \(ports.count) of them")
        }
        let variables: [String] = members.flatMap(\.otherVariables)
        // A misspelt setting must not disappear among the rest.
        omissions += variables.filter { $0.hasPrefix("ETCD_") }.map { Omission($0, Omission.unknownReason) }
        leaveOut(variables.filter { !$0.hasPrefix("ETCD_") }, Omission.unknownReason)
        if members.contains(where: { $0.service.portCount > $0.ports.count }) {
            leaveOut(["the other ports"], Omission.ownReason)
        }
        let keys: [String] = services.flatMap(\.otherKeys)
        let mounts: [String] = ["volumes", "secrets", "configs"]
        for key in keys where !mounts.contains(key) { omissions.append(Omission(key, "only for containers")) }
        if keys.contains("volumes") { leaveOut(["the data in volumes"], Omission.ownReason) }
    }

    private mutating func leaveOut(_ labels: [String], _ reason: String) {
        omissions += Self.shortened(labels).map { Omission($0, reason) }
    }

    private static func shortened(_ names: [String]) -> [String] {
        var seen: Set<String> = []
        let unique: [String] = names.filter { seen.insert($0).inserted }
        guard unique.count > namesShown + 1 else { return unique }
        return unique.prefix(namesShown) + ["\(unique.count - namesShown) more"]
    }
}
