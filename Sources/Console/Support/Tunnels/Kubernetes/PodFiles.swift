import Base
import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckSystem

/// Reads a member's files from the Secret or ConfigMap that is mounted there, or else in its container.
final class PodFiles: MemberFiles {
    private let pod: EtcdPod
    private let kubectl: Kubectl
    /// Commands that print a file. Some images have a shell but no `cat`, and some have neither.
    private var readers = [
        ["cat"], ["sh", "-c", #"while IFS= read -r l || [ -n "$l" ]; do printf '%s\n' "$l"; done <"$0""#],
    ]
    /// kubectl's first complaint.
    private var reason: String?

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
            do {
                let answer = try kubectl.run(exec + reader + [path])
                if answer.status == 0 { return .text(String(decoding: answer.output, as: UTF8.self)) }
                // The reader ran. The statuses from 126 on mean that it did not.
                if answer.errors.last?.wholeMatch(of: /command terminated with exit code [12]/) != nil {
                    return .missing
                }
                reason = reason ?? answer.errors.last { !$0.hasPrefix("command terminated") }
                readers.removeFirst()
            } catch {
                reason = reason ?? error.reason
                readers = []
            }
        }
        return .unreadable
    }

    func refusal(_ paths: [String]) -> CommandFailure {
        var remedy = "Give --cacert, --cert and --key"
        if case .node = pod.location(of: paths[0]), let node = pod.node {
            remedy += ", or read the files on the node:\n  \(PodSearch.attach("ssh://" + node))"
        }
        let cause = reason.map { "cannot be read through kubectl (\($0))" } ?? "cannot be read in its container"
        return CommandFailure(description: "\(pod.name): \(paths[0]) \(cause). \(remedy)")
    }

    /// The password of `root` that Bitnami's chart gives its members.
    func rootPassword() -> String? {
        let environment = pod.settings.environment
        let file = environment["ETCD_ROOT_PASSWORD_FILE"].flatMap { read($0).text }
        let password = file.map { String($0.prefix { !$0.isNewline }) } ?? environment["ETCD_ROOT_PASSWORD"]
        return password.flatMap { $0.isEmpty || !Variables.isKnown($0) ? nil : $0 }
    }
}
