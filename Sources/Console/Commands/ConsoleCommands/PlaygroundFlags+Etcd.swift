import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckServe
import QuarterdeckSystem

extension PlaygroundFlags {
    /// Gives the nodes the flags of `--etcd-flags`, or else those that the directory remembers.
    /// - Parameter variables: those that stand for flags which were not typed.
    /// - Returns: the facts that the user should know, one sentence each.
    func setEtcdFlags(of options: inout PlaygroundOptions, variables: [String: String]) throws -> [String] {
        let kept = options.directory?.kept?.layout.etcdFlags ?? []
        let directory = Paths.abbreviated(options.dataDirectory ?? "")
        var notes: [String]
        do {
            let given = try etcdFlags.flatMap { try PlaygroundOptions.words(ofFlags: $0) }
            notes = try options.setEtcdFlags(etcdFlags.isEmpty ? kept : given)
        } catch {
            let variable = PlaygroundVariables.name(of: "etcd-flags")
            let typed = variables[variable] == nil ? "--etcd-flags" : variable
            let source = etcdFlags.isEmpty ? "the --etcd-flags that \(directory) remembers" : typed
            throw CommandFailure(description: "\(source): \(error)", status: EX_USAGE)
        }
        let flags = options.etcdFlags
        if let maxRequestBytes, let other = flags.values["max-request-bytes"], other != "\(maxRequestBytes)" {
            notes.append("--max-request-bytes \(maxRequestBytes) takes precedence over \(other) in --etcd-flags")
        }
        let dropped = kept.filter { !flags.arguments.contains($0) }
        if !dropped.isEmpty { notes.append("the nodes in \(directory) no longer have \(ShellText.line(dropped))") }
        let ignored = flags.ignoredVariables(in: ProcessInfo.processInfo.environment)
        guard !ignored.isEmpty else { return notes }
        let subject = Format.list(ignored) + (ignored.count == 1 ? " has" : " have")
        return notes + ["\(subject) no effect on the nodes: a playground takes etcd's settings from --etcd-flags"]
    }
}
