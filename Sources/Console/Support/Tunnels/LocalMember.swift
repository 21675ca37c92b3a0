import Base
import QuarterdeckPlatform
import QuarterdeckSystem

/// Finds the member on this machine, in the way in which `ssh://` finds that of a node.
package enum LocalMember {
    private static let units = ["/etc/systemd/system/etcd.service", "/usr/lib/systemd/system/etcd.service"]

    /// The command that attaches to it. nil: this machine has no settings of etcd, or a plain `attach` is that command.
    /// It takes some milliseconds on a node, and no time elsewhere.
    package static func attachCommand() -> String? {
        let paths = NodeSurvey.manifests + [NodeSurvey.embeddedSettings] + NodeSurvey.variableFiles + units
        // k3s hides its folders from other users.
        guard (paths + ["/var/lib/rancher"]).contains(where: { access($0, F_OK) == 0 }) else { return nil }
        return attachCommand(manifest: nil)
    }

    static func attachCommand(manifest: String?) -> String? {
        let mark = "quarterdeck-" + UUID().uuidString
        var needsRoot = false
        let files = NodeFiles(host: "this machine", user: "this user") { (script) throws(CommandFailure) in
            // Nothing here may use sudo, which the user has not asked for.
            let all = NodeScript.opening(mark: mark) + "r=none; privileged() { false; }\n" + script
            let output = try TunnelProcess.run(["sh", "-c", all + "begin done; end ok"], seconds: 5).output
            let report = NodeReport(String(decoding: output, as: UTF8.self), mark: mark)
            needsRoot = needsRoot || report.sections.contains { $0.status == .denied }
            return report
        }
        let survey = NodeSurvey(address: TunnelAddress.SSHNode(host: "", manifest: manifest), files: files)
        guard let etcd = try? survey.member(), let endpoint = etcd.endpoints.first else {
            // As root, the same command finds the rest.
            return needsRoot ? "sudo quarterdeck attach" : nil
        }
        func exists(_ path: String) -> Bool { (try? files.read(path)) ?? .missing != .missing }
        var words = ["quarterdeck", "attach", endpoint.text]
        if endpoint.isTLS == true {
            needsRoot = false
            words += etcd.authorities.first(where: exists).map { ["--cacert", files.places($0)[0]] } ?? []
            let pair = etcd.pairs.first { exists($0.certificate) && exists($0.key) }
            if etcd.needsClientCertificate, let pair {
                words += ["--cert", files.places(pair.certificate)[0], "--key", files.places(pair.key)[0]]
            }
            if etcd.usesAutomaticTLS { words.append("--insecure-skip-tls-verify") }
        } else if endpoint.isLoopback, endpoint.text.hasSuffix(":2379") {
            return nil
        }
        return (needsRoot && words.count > 3 ? "sudo " : "") + words.map(ShellText.word).joined(separator: " ")
    }
}
