import Base
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProject
import QuarterdeckSession
import QuarterdeckSystem

extension PlaygroundFlags {
    /// Gives the nodes etcd's variables, and the settings of `--etcd-flags` and `--config-file`, or else those that the
    /// directory remembers.
    /// - Parameter variables: those that stand for flags which were not typed.
    /// - Returns: one line with all that differs from those settings, if anything does. A line about the
    ///   services of a compose file comes before it.
    func setEtcdFlags(of options: inout PlaygroundOptions, variables: [String: String], environment: [String: String])
        throws -> [String]
    {
        let kept = options.directory?.kept?.layout.etcdFlags ?? []
        let directory = Paths.abbreviated(options.dataDirectory ?? "")
        let isGiven: Bool = !etcdFlags.isEmpty || configFile != nil
        var notes: [String]
        var layout: [String] = []
        do {
            let words = isGiven ? try etcdFlags.flatMap { try PlaygroundOptions.words(ofFlags: $0) } : kept
            let given = try GivenSettings(words, file: configFile, environment: environment)
            if let cluster = given.compose { layout = [try setLayout(of: &options, to: cluster)] }
            notes = try options.take(given)
        } catch {
            if configFile != nil, "\(error)".hasPrefix("--config-file") {
                throw CommandFailure(description: "\(error)", status: EX_USAGE)
            }
            let variable = PlaygroundVariables.name(of: "etcd-flags")
            let typed = etcdFlags.isEmpty ? "--config-file" : variables[variable] == nil ? "--etcd-flags" : variable
            var source = isGiven ? typed : "the --etcd-flags that \(directory) remembers"
            let isAboutVariable = environment.keys.contains { $0.contains("_") && "\(error)".hasPrefix($0) }
            let isOfShell: Bool = !isGiven && kept.isEmpty || isAboutVariable
            if isOfShell { source = "etcd's variables" }
            let remedy: String = isOfShell ? ". If they are not meant for the playground, unset them" : ""
            throw CommandFailure(description: "\(source): \(error)\(remedy)", status: EX_USAGE)
        }
        let flags = options.etcdFlags
        if let maxRequestBytes, let other = flags.values["max-request-bytes"], other != "\(maxRequestBytes)" {
            notes.append("--max-request-bytes \(maxRequestBytes) takes precedence over \(other) in etcd's settings")
        }
        let dropped = isGiven ? kept.filter { !flags.arguments.contains($0) } : []
        if !dropped.isEmpty { notes.append("the nodes in \(directory) no longer have \(ShellText.line(dropped))") }
        return layout + (notes.isEmpty ? [] : [notes.joined(separator: "; ")])
    }

    /// The warning that another program has etcd's default port. A user who gives `--base-port` expects that.
    func portWarnings(for opened: OpenedCluster, _ options: PlaygroundOptions) -> [String] {
        guard basePort == nil, let nodes = opened.runner.host?.nodes else { return [] }
        return [PlaygroundLauncher.defaultPortWarning(for: nodes, published: options.publishedPorts)].compactMap(\.self)
    }
}
