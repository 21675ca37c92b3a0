import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// Finds the member on a node. The control plane's files come first, because they also describe a stopped member.
struct NodeSurvey {
    /// etcd's static pod: kubeadm, RKE2, OpenShift.
    static let manifests = [
        "/etc/kubernetes/manifests/etcd.yaml", "/var/lib/rancher/rke2/agent/pod-manifests/etcd.yaml",
        "/etc/kubernetes/manifests/etcd-pod.yaml",
    ]
    /// k3s runs etcd inside its own process.
    static let embeddedSettings = "/var/lib/rancher/k3s/server/db/etcd/config"
    /// Variables for the unit: Debian, Fedora, kubespray.
    static let variableFiles = ["/etc/default/etcd", "/etc/etcd/etcd.conf", "/etc/etcd.env"]

    private struct Member {
        var settings: EtcdSettings
        var places: (String) -> [String] = { [$0] }
        /// Runs in a pod, and not for the control plane.
        var isWorkload = false
        /// Its variables are those of the unit.
        var needsUnit = false
    }

    let address: TunnelAddress.SSHNode
    let files: NodeFiles

    /// Afterwards, `files` reads paths as this member sees them.
    func member() throws(CommandFailure) -> EtcdSettings {
        let member = try find()
        files.places = member.places
        return member.settings
    }

    private func find() throws(CommandFailure) -> Member {
        if let path = address.manifest {
            if let member = try controlPlaneMember(at: path) { return try completed(member) }
            throw failure(try files.readOnNode(path) == .missing ? "there is no \(path)" : files.unreadable([path]))
        }
        var hidden: [String] = []
        for path in Self.manifests + [Self.embeddedSettings] {
            if try files.readOnNode(path) == .unreadable { hidden.append(path) }
            guard let found = try controlPlaneMember(at: path) else { continue }
            let member = try completed(found)
            if address.member == nil || address.member == member.settings.name { return member }
        }
        let report = try files.shell(NodeScript.processes)
        let (unit, hiddenVariables) = try unit(report.all("unit").first?.text ?? "")
        var members = processes(in: report, unit: unit)
        if members.isEmpty, let unit { members = [Member(settings: unit, needsUnit: true)] }
        // etcd's default URL counts only if no hidden file may set another.
        if !hiddenVariables.isEmpty {
            hidden += hiddenVariables
            members.removeAll { $0.needsUnit && !$0.settings.namesAddress }
        }
        // An application's etcd must not be mistaken for that of the control plane.
        if address.member == nil, !hidden.isEmpty || members.contains(where: { !$0.isWorkload }) {
            members.removeAll(where: \.isWorkload)
        }
        if members.isEmpty, let path = hidden.first { throw failure(files.unreadable([path])) }
        return try chosen(among: members)
    }

    private func chosen(among members: [Member]) throws(CommandFailure) -> Member {
        if members.count == 1, address.member == nil { return try completed(members[0]) }
        let all = members.map { (try? completed($0)) ?? $0 }
        let named = all.filter { address.member == nil || $0.settings.name == address.member }
        if named.count == 1 { return try completed(named[0]) }
        let names = all.map(\.settings.name).sorted().joined(separator: ", ")
        if named.count > 1 {
            throw CommandFailure(
                description: "\(address.host) runs \(named.count) members of etcd: add ?name=NAME to its address. "
                    + "There are: \(names)")
        }
        if let name = address.member, !all.isEmpty { throw failure("no member is called \(name). There are: \(names)") }
        throw CommandFailure(
            description: "\(address.host) shows no etcd: no static pod, process, unit or settings of k3s were found. "
                + "Name a control plane node, or add ?manifest=FILE")
    }

    private func controlPlaneMember(at path: String) throws(CommandFailure) -> Member? {
        guard let text = try files.readOnNode(path).text else { return nil }
        let source = "\(address.host): \(path)"
        if path == Self.embeddedSettings { return Member(settings: try EtcdSettings(file: text, path: source)) }
        let root: YAMLNode?
        do { root = try YAMLFile.compose(text) } catch { throw failure(error.described(in: path)) }
        guard let pod = root.flatMap({ EtcdPod($0, source: source) }) else {
            throw failure("no container in \(path) runs etcd")
        }
        var settings = pod.settings
        settings.isStaticPod = true
        return Member(settings: settings, places: { [pod.pathOnNode($0)] })
    }

    private func unit(_ text: String) throws(CommandFailure) -> (settings: EtcdSettings?, hidden: [String]) {
        var hidden: [String] = []
        let unit = EtcdUnit(text)
        var variables: [String: String] = [:]
        for path in text.isEmpty ? Self.variableFiles : unit.files {
            let contents = try files.readOnNode(path)
            if contents == .unreadable { hidden.append(path) }
            variables.merge(EnvironmentFile.systemdVariables(in: contents.text ?? "")) { _, later in later }
        }
        return (unit.settings(variables: variables), hidden)
    }

    /// - Parameter unit: has the variables of a process whose environment cannot be read.
    private func processes(in report: NodeReport, unit: EtcdSettings?) -> [Member] {
        report.all("process").compactMap { process in
            func lines(_ kind: String) -> [String] {
                let text = report.all(kind).first { $0.name == process.name }?.text ?? ""
                return text.split(separator: "\n").map(String.init)
            }
            let isInPod = lines("cgroup").contains { $0.contains("kubepods") }
            var environment = Dictionary(lines("environment").compactMap(Variables.assignment)) { _, later in later }
                .mapValues(String.init)
            let needsUnit = !lines("environment").contains(NodeScript.readMark) && !isInPod
            if needsUnit { environment = unit?.environment ?? [:] }
            guard let command = EtcdFinder.member(in: lines("process"), environment: environment) else { return nil }
            let folder = "/proc/\(process.name)"
            let settings = EtcdSettings(
                command, source: "\(address.host): process \(process.name)", directory: folder + "/cwd")
            let file = settings.settingsFile ?? settings.serverPair?.certificate ?? ""
            let isControlPlane = file.hasPrefix("/etc/kubernetes/") || file.hasPrefix("/var/lib/rancher/")
            // A member in a container has a root folder of its own.
            let places = { (path: String) in path.hasPrefix("/proc/") ? [path] : [path, folder + "/root" + path] }
            let isWorkload = isInPod && !isControlPlane
            return Member(settings: settings, places: places, isWorkload: isWorkload, needsUnit: needsUnit)
        }
    }

    /// Reads the member's settings file, if it has one.
    private func completed(_ member: Member) throws(CommandFailure) -> Member {
        guard let path = member.settings.settingsFile else { return member }
        files.places = member.places
        let place = member.places(path)[0]
        var member = member
        switch try files.read(path) {
        case .text(let text): try member.settings.replaceFlags(withFile: text, path: "\(address.host): \(place)")
        case .unreadable: throw failure(files.unreadable([place]))
        case .missing: throw failure("etcd has its settings from \(place), and there is no such file")
        }
        return member
    }

    private func failure(_ reason: String) -> CommandFailure {
        CommandFailure(description: "\(address.host): \(reason)")
    }
}
