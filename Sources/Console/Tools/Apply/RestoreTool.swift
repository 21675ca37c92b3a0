import Base
import QuarterdeckModel

/// An `etcdutl` or `etcdctl` on a member's machine.
///
/// Only a tool of the member's minor release may restore its data. etcdctl 3.4 leaves the snapshot's members in the
/// v3 store, where etcd 3.6 reads them: the new members then dial the cluster that the snapshot came from.
struct RestoreTool: Hashable, Sendable {
    var path: String
    /// nil: it does not report its version.
    var release: Release?

    /// etcdctl lost `snapshot restore` in this release.
    private static let firstWithoutEtcdctl = Release("3.6")

    /// Shell lines that report the server's version and all tools: beside the server, beside the file that it links
    /// to, and in the PATH.
    static func search(beside program: String) -> String {
        """
        f=$(command -v \(ShellText.word(program)))
        echo "\(HostScript.mark) version $("$f" --version 2>&1 | head -n 1)"
        folders="$(dirname "$f"):$(dirname "$(readlink -f "$f")"):$PATH"
        set -f; IFS=:
        for d in $folders; do for t in "$d/etcdutl" "$d/etcdctl"; do
          [ -f "$t" ] && [ -x "$t" ] || continue
          v=$(ETCDCTL_API=3 "$t" version 2>/dev/null | sed -n 's/^etcd[uc]tl version: *\\([0-9][^ ]*\\).*/\\1/p')
          echo "\(HostScript.mark) tool ${v:-unknown} $t"
        done; done
        """
    }

    /// Chooses the first suitable tool among the answers to `search`.
    static func choose(from answers: [(name: String, value: String)], for program: String, bumpsRevision: Bool = false)
        throws(StepFailure) -> Self
    {
        let version = answers.first { $0.name == "version" }?.value.split(separator: " ").last
        guard let server = version.flatMap({ Release(reported: String($0)) })?.minor else {
            throw StepFailure(description: "\(program) does not report its version, so no restore tool can be chosen")
        }
        var tools: [RestoreTool] = []
        for answer in answers where answer.name == "tool" {
            let version = answer.value.prefix { $0 != " " }
            let path = String(answer.value.dropFirst(version.count + 1))
            let tool = RestoreTool(path: path, release: Release(reported: String(version)))
            if !tools.contains(tool) { tools.append(tool) }
        }
        let suitable: [RestoreTool] = tools.filter { $0.restores(for: server) }
        if let tool = suitable.first(where: { !bumpsRevision || $0.neededRelease == nil }) { return tool }
        if let tool = suitable.first, let needed = tool.neededRelease {
            throw StepFailure(
                description: "\(tool.path) cannot raise the revision, so clients of the earlier cluster would miss "
                    + "writes. Use \(needed.text) or later. If no client has seen more than the snapshot, write "
                    + "bump-revision: 0 into the file")
        }
        let name = server < Release("3.5") ? "etcdctl" : "etcdutl"
        let found = tools.map { "\($0.path) (\($0.release?.text ?? "version unknown"))" }.joined(separator: ", ")
        throw StepFailure(
            description: "restoring a snapshot for etcd \(server.text) needs \(name) \(server.text), and "
                + (tools.isEmpty ? "none was found" : "its machine has only \(found)")
                + ". Put it beside \(program) or into the PATH")
    }

    private var neededRelease: Release? { release.flatMap(RevisionBump.neededRelease) }

    private func restores(for server: Release) -> Bool {
        release?.minor == server && (path.hasSuffix("/etcdutl") || server < RestoreTool.firstWithoutEtcdctl)
    }
}
