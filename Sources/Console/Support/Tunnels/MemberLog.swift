import Base
import QuarterdeckSystem

/// The shell commands that print the log of a member behind a tunnel.
package struct MemberLog: Sendable {
    /// Some days of a calm member, and a few megabytes.
    private static let pastLines = 20_000
    /// More than the stack traces that follow a fatal line.
    private static let recentLines = 400
    private static let units = ["etcd", "k3s", "rke2-server"]

    package let member: String
    /// It ends after the last line.
    package let past: String
    /// It prints the last lines, and continues with the new ones.
    package let following: String

    /// The container before the last restart has the lines about that restart. A new pod has no such container.
    init(pod: EtcdPod, context: String) {
        func command(lines: Int) -> String {
            let words =
                Kubectl.command(context: context) + [
                    "logs", "--namespace=\(pod.namespace)", pod.name, "--container=\(pod.container)", "--tail=\(lines)",
                ]
            let command = words.map(ShellText.word).joined(separator: " ")
            return "\(command) --previous 2>/dev/null; exec \(command)"
        }
        member = pod.memberName
        past = command(lines: Self.pastLines)
        following = command(lines: Self.recentLines) + " --follow"
    }

    /// - Parameter ssh: the words that run a command on the member's node.
    init(member: String, ssh: [String]) {
        func command(_ options: [String], follows: Bool) -> String {
            let script = ShellText.word(Self.script(follows: follows))
            let remote = "if sudo -n true 2>/dev/null; then s='sudo -n'; else s=; fi; exec $s sh -c \(script)"
            let words = ssh.prefix(1) + options + ssh.dropFirst() + ["sh -c " + ShellText.word(remote)]
            return "exec " + words.map(ShellText.word).joined(separator: " ")
        }
        self.member = member
        past = command(["-T"], follows: false)
        // With a terminal, the node ends the programs as soon as ssh has gone.
        following = command(["-tt"], follows: true)
    }

    /// The hosts of the peer URLs in the past of the log, the newest first. Blocks. Empty: it has none, or cannot be
    /// read in time.
    func peerHosts() -> [String] {
        let filter = #"grep -o 'peer-urls[\\":]*\[[\\"]*https*://[^\\"]*' | tail -n 50"#
        let output = (try? TunnelProcess.run(["sh", "-c", "(\(past)) | \(filter)"], seconds: 3))?.output ?? []
        let urls = String(decoding: output, as: UTF8.self).split(separator: "\n").reversed().compactMap { line in
            line.firstRange(of: "http").map { String(line[$0.lowerBound...]) }
        }
        var seen: Set<String> = []
        let hosts: [String] = EtcdSettings.endpoints(urls).filter { !$0.isLoopback }.compactMap(\.host)
        return hosts.filter { seen.insert($0).inserted }
    }

    /// Reads the files of a static pod, or else the journal. kubelet begins a new file with each container, and the
    /// script then ends, so that it is started again. It rotates a file to `0.log.TIME`, and packs that later.
    static func script(follows: Bool, pods: String = "/var/log/pods") -> String {
        let journal = JournalCommand.words(units: units, lines: follows ? recentLines : pastLines, follows: follows)
        let start = """
            files() { ls -tr \(pods)/*_etcd-*/etcd/*.log\(follows ? "" : "*") 2>/dev/null; }; \
            export SYSTEMD_COLORS=0; [ -n "$(files)" ] || exec \(journal.joined(separator: " "))
            """
        guard follows else {
            let file = #"case $f in *.gz) gzip -dc "$f" | tail -n $n ;; *) tail -n $n "$f" ;; esac"#
            return "\(start); n=\(pastLines); files | while read -r f; do \(file); done"
        }
        return """
            \(start); n=$(files | tail -n 1); p=$(files | tail -n 2 | head -n 1); \
            [ "$p" = "$n" ] || tail -n \(recentLines) "$p"; tail -n \(recentLines) -F "$n" & \
            while [ "$(files | tail -n 1)" = "$n" ]; do sleep 2; done; kill $!
            """
    }
}

extension EtcdPod {
    /// All members of some clusters have etcd's default name.
    var memberName: String { settings.name == "default" ? name : settings.name }
}
