import Base
import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckSystem

/// Reads a member's files from the Secret or ConfigMap that is mounted there, or else in its container.
final class PodFiles: MemberFiles {
    private let pod: EtcdPod
    private let kubectl: Kubectl
    /// Commands that print a file. kubeadm's older images have a shell but no `cat`, and its newer ones have neither.
    private var readers = [
        ["cat"], ["sh", "-c", #"while IFS= read -r l || [ -n "$l" ]; do printf '%s\n' "$l"; done <"$0""#],
    ]
    /// kubectl's first complaint, other than a missing reader.
    private var reason: String?
    var lacksShell: Bool { readers.isEmpty && reason == nil }

    init(_ pod: EtcdPod, kubectl: Kubectl) {
        self.pod = pod
        self.kubectl = kubectl
    }

    func read(_ path: String) -> FileContents {
        if case .entry(let key, let object) = pod.location(of: path) {
            switch kubectl.entries(of: object, in: pod.namespace) {
            case .success(let entries): return entries[key].map(FileContents.text) ?? .missing
            case .failure(let failure): reason = reason ?? failure.reason
            }
        }
        while let reader = readers.first {
            let exec = ["exec", "--namespace=\(pod.namespace)", "--container=\(pod.container)", pod.name, "--"]
            do { return .text(try kubectl.output(exec + reader + [path])) } catch {
                if error.reason.contains(/executable file.* not found/) {
                    readers.removeFirst()
                } else if error.reason.contains(/command terminated with exit code [12]$/) {
                    // The reader ran. The statuses from 126 on mean that it did not.
                    return .missing
                } else {
                    reason = reason ?? error.reason
                    readers.removeFirst(error.reason.contains("gave no answer") ? readers.count : 1)
                }
            }
        }
        return .unreadable
    }

    func refusal(_ paths: [String]) -> CommandFailure {
        let cause: String = reason.map { " through kubectl (\($0))" } ?? (lacksShell ? ": the image has no shell" : "")
        var text: String = "\(pod.name): \(paths[0]) cannot be read\(cause). Give --cacert, --cert and --key"
        if case .node = pod.location(of: paths[0]), let node = pod.node {
            text += ", or read the files on the node:\n  \(PodSearch.attach("ssh://" + node))"
            if lacksShell { text += copyCommands(from: node).joined(separator: "\n  ") }
        }
        return CommandFailure(description: text)
    }

    /// A static pod cannot get a debug container, but its node can. The key must not pass through that pod's log.
    private func copyCommands(from node: String) -> [String] {
        guard let authority = pod.settings.authority, let pair = pod.settings.etcdctlPair ?? pod.settings.serverPair
        else { return [] }
        let paths: [String] = [authority, pair.certificate, pair.key].map(pod.pathOnNode)
        let copies: [String] = paths.map { ShellText.word("\(node)-\($0.fileName)") }
        let run: String = ShellText.line(kubectl.command + ["-n", pod.namespace])
        let host: String = ShellText.word(node)
        return [
            "\nWithout ssh, copy them through a temporary pod:",
            "pod=$(\(run) debug node/\(host) --image=busybox -- sleep 600 | grep -o 'node-debugger-[^ ]*')",
            "\(run) wait --for=condition=Ready --timeout=5m pod/$pod",
            "(umask 077; for f in \(ShellText.line(paths)); do",
            "  \(run) exec pod/$pod -- cat \"/host$f\" >\(host)-\"${f##*/}\"; done)",
            "\(run) delete --now pod/$pod",
            "\(PodSearch.attach(kubectl.place.text)) --cacert \(copies[0]) --cert \(copies[1]) --key \(copies[2])",
        ]
    }

    /// The password of `root` that Bitnami's chart gives its members.
    func rootPassword() -> String? {
        let environment = pod.settings.environment
        let file = environment["ETCD_ROOT_PASSWORD_FILE"].flatMap { read($0).text }
        let password = file.map { String($0.prefix { !$0.isNewline }) } ?? environment["ETCD_ROOT_PASSWORD"]
        return password.flatMap { $0.isEmpty || !Variables.isKnown($0) ? nil : $0 }
    }
}
