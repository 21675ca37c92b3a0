import Base
import QuarterdeckSystem
import QuarterdeckYAML

/// How members are started, as the file says it for all and for each host.
struct KeeperSettings {
    private static let names = ["run", "systemd", "start", "stop", "status"]

    private var run: String?
    private var systemd: Blueprint.Keeper.Manager?
    private var commands: Blueprint.Keeper.Manager?
    /// Where it is reached, if not by its name.
    private var address: String?

    private init(_ entries: Entries) throws(TextFile.Fault) {
        if let line = try entries.text("run") {
            guard line.contains("{command}") else { throw entries.fault(at: "run", "run: \"\(line)\" has no {command}, such as: ssh {host} {command}") }
            try KeeperSettings.check(line, "run", entries)
            run = line
        }
        if let text = try entries.text("systemd") {
            // A path is where the units go.
            if text.hasPrefix("/") {
                systemd = .systemd(unitDirectory: text)
            } else if let isOn = try entries.truth("systemd") {
                systemd = isOn ? .systemd(unitDirectory: nil) : .process
            }
        }
        let lines = (try entries.text("start"), try entries.text("stop"), try entries.text("status"))
        guard lines.0 != nil || lines.1 != nil || lines.2 != nil else { return }
        guard let start = lines.0, let stop = lines.1, let status = lines.2 else {
            throw entries.fault(at: lines.0 != nil ? "start" : lines.1 != nil ? "stop" : "status", "start, stop and status belong together")
        }
        guard start.contains("{command}") else { throw entries.fault(at: "start", "start: \"\(start)\" has no {command}: the member's flags would not arrive") }
        for (name, line) in [("start", start), ("stop", stop), ("status", status)] { try KeeperSettings.check(line, name, entries) }
        if systemd != nil { throw entries.fault(at: "systemd", "systemd and start are two ways to do the same: take one out") }
        commands = .commands(start: start, stop: stop, status: status)
    }

    private static func check(_ line: String, _ name: String, _ entries: Entries) throws(TextFile.Fault) {
        let known: Set = ["command", "host", "address", "name"]
        if let unknown = Placeholders.unknown(in: line, known: known) {
            throw entries.fault(at: name, "\(name): {\(unknown)} is not known; known: {command}, {host}, {address}, {name}")
        }
    }

    struct Table {
        private let common: KeeperSettings
        private var hosts: [String: KeeperSettings] = [:]

        init(_ top: Entries) throws(TextFile.Fault) {
            common = try KeeperSettings(top)
            for (name, _, value) in try top.sections("hosts") {
                let entries = try Entries(value, of: "host \(name)", known: ["address"] + KeeperSettings.names)
                var settings = try KeeperSettings(entries)
                settings.address = try entries.text("address")
                hosts[name] = settings
            }
        }

        /// nil: this machine.
        func address(of host: String?) -> String? { host.map { hosts[$0]?.address ?? $0 } }

        func keeper(of member: String, host: String?, at node: YAMLNode) throws(TextFile.Fault) -> Blueprint.Keeper {
            let own = host.flatMap { hosts[$0] }
            let values = ["host": ShellText.word(host ?? "localhost"), "address": ShellText.word(address(of: host) ?? "127.0.0.1"), "name": ShellText.word(member)]
            var keeper = Blueprint.Keeper()
            // The line for all is for other machines.
            if host != nil { keeper.run = (own?.run ?? common.run).map { Placeholders.fill($0, values) } }
            keeper.manager = own?.commands ?? own?.systemd ?? common.commands ?? common.systemd ?? .process
            if case .commands(let start, let stop, let status) = keeper.manager {
                keeper.manager = .commands(start: Placeholders.fill(start, values), stop: Placeholders.fill(stop, values), status: Placeholders.fill(status, values))
            } else if host != nil, keeper.run == nil {
                throw Entries.fault(node, "host \(host!): say how commands run there, with a line such as run: ssh {host} {command}")
            }
            return keeper
        }
    }
}

/// Certificates for clients and peers. `{name}` and `{host}` stand for the member's.
struct TLSSettings {
    private static let names = ["ca", "cert", "key", "peer-ca", "peer-cert", "peer-key", "client-auth", "admin-cert", "admin-key"]

    private var paths: [String: String] = [:]
    private var wantsClientCertificates = false

    /// nil: without TLS.
    init?(_ top: Entries, path: (String) -> String) throws(TextFile.Fault) {
        guard let node = top["tls"] else { return nil }
        let entries = try Entries(node, of: "tls", known: TLSSettings.names)
        for name in TLSSettings.names where name != "client-auth" {
            guard let text = try entries.text(name) else { continue }
            if let unknown = Placeholders.unknown(in: text, known: ["name", "host"]) { throw entries.fault(at: name, "\(name): {\(unknown)} is not known; known: {name}, {host}") }
            paths[name] = path(text)
        }
        wantsClientCertificates = try entries.truth("client-auth") ?? false
        for name in ["ca", "cert", "key"] where paths[name] == nil { throw entries.fault(at: name, "tls: \(name) is missing, a PEM file") }
        for (cert, key) in [("peer-cert", "peer-key"), ("admin-cert", "admin-key")] where (paths[cert] == nil) != (paths[key] == nil) {
            throw entries.fault(at: paths[cert] == nil ? key : cert, "\(cert) and \(key) belong together")
        }
    }

    func flags(_ values: [String: String]) -> [String: String] {
        func path(_ name: String, or other: String) -> String { Placeholders.fill(paths[name] ?? paths[other]!, values) }
        var flags = [
            "cert-file": path("cert", or: "cert"), "key-file": path("key", or: "key"), "trusted-ca-file": path("ca", or: "ca"), "peer-cert-file": path("peer-cert", or: "cert"),
            "peer-key-file": path("peer-key", or: "key"), "peer-trusted-ca-file": path("peer-ca", or: "ca"), "peer-client-cert-auth": "true",
        ]
        if wantsClientCertificates { flags["client-cert-auth"] = "true" }
        return flags
    }

    /// For `apply` itself. Where clients have to show a certificate and none is meant for that, the first member's is taken.
    func files(for member: String) -> Blueprint.TLSFiles {
        func path(_ name: String) -> String? { paths[name].map { Placeholders.fill($0, ["name": member, "host": "localhost"]) } }
        let borrowed = wantsClientCertificates
        return Blueprint.TLSFiles(
            authority: path("ca"), certificate: path("admin-cert") ?? (borrowed ? path("cert") : nil), key: path("admin-key") ?? (borrowed ? path("key") : nil))
    }
}
