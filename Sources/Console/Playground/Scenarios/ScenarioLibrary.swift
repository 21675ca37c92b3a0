import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// The scenarios: those of the program, and the person's own.
package struct ScenarioLibrary: Sendable {
    private let files: SharedFiles
    private var noun = "scenario"

    /// - Parameter noun: `scenario` or `lesson`. Its plural names the folders.
    package init(of noun: String = "scenario", executable: String? = OwnExecutable.path) {
        self.noun = noun
        files = SharedFiles(noun + "s", executable: executable, isMeantForUs: ScenarioParser.isScenario)
    }

    /// - Parameter directories: searched in this order. The first file with a name is used.
    package init(directories: [String]) { files = SharedFiles(folders: directories.map { SharedFiles.Folder($0, isOurs: true) }) }

    /// Each name once, sorted.
    package func names() -> [String] { files.names() }

    /// - Parameter reference: a name, or the path of a file: with a slash or `.yaml` in it.
    package func scenario(_ reference: String) throws(ScenarioFailure) -> Scenario {
        if reference.contains("/") || reference.hasSuffix(".yaml") {
            let text: String?
            do { text = try TextFile.read(Paths.expanded(reference)) } catch { throw ScenarioFailure(description: error.described(in: reference)) }
            guard let text else { throw ScenarioFailure(description: "\(reference): no such file") }
            return try ScenarioParser.parse(text, file: reference)
        }
        let file: SharedFiles.File?
        do { file = try files.file(named: reference) } catch { throw ScenarioFailure(description: error.fault.described(in: error.place)) }
        if let file { return try ScenarioParser.parse(file.text, file: file.place) }
        let names = names()
        throw ScenarioFailure(description: "no \(noun) \"\(reference)\"; " + (names.isEmpty ? "none is installed" : "there are: \(names.joined(separator: ", "))"))
    }

    /// All scenarios for the list. A file with an error has the error as its obstacle.
    package func summaries(obstacle: (Scenario) -> String?) -> [ScenarioSummary] {
        names().map { name in
            do throws(ScenarioFailure) {
                let scenario = try scenario(name)
                return ScenarioSummary(name: name, title: scenario.title, description: scenario.description, obstacle: obstacle(scenario))
            } catch {
                return ScenarioSummary(name: name, title: name, description: "", obstacle: error.description)
            }
        }
    }
}

extension Scenario {
    /// The reason why the scenario cannot run on these nodes. nil: it can.
    /// - Parameter playground: the options with which the nodes were started.
    package func obstacle(on host: any NodeHost, playground: PlaygroundOptions) -> String? {
        if host.nodes.count < nodes { return "needs \(nodes) nodes, this playground has \(host.nodes.count): quarterdeck playground --nodes \(nodes)" }
        for kind in Scenario.kinds(steps) {
            if let reason = host.faultSupport.reason(kind) { return reason }
        }
        if !playground.mayRunCommands, let line = Scenario.firstRun(steps) {
            return "line \(line) runs a command of the shell: read the file, and allow that with --allow-run"
        }
        if self.options.catchUpEntries != nil, playground.engine == .etcd { return "needs catch-up-entries, which real etcd does not let one choose" }
        var options: [String] = []
        if let count = self.options.snapshotCount, playground.snapshotCount.map({ $0 > count }) ?? true { options.append("snapshot-count \(count)") }
        if let count = self.options.catchUpEntries, playground.catchUpEntries.map({ $0 > count }) ?? true { options.append("catch-up-entries \(count)") }
        if let span = self.options.heartbeatMilliseconds, span != playground.heartbeatMilliseconds { options.append("heartbeat-interval \(span)ms") }
        if let span = self.options.electionMilliseconds, span != playground.electionMilliseconds { options.append("election-timeout \(span)ms") }
        if let bytes = self.options.quotaBytes, bytes != playground.quotaBytes { options.append("quota-backend-bytes \(bytes)") }
        return options.isEmpty ? nil : "needs nodes with \(options.joined(separator: ", ")): quarterdeck scenario \(name) --screen"
    }

    /// The line of the first `run` step.
    private static func firstRun(_ steps: [Step]) -> Int? {
        steps.lazy.compactMap { step in
            switch step.action {
            case .repeated(_, let inner): firstRun(inner)
            case .task(let task): firstRun(task.solution)
            case .ctl(let line) where line.isShell: step.line
            default: nil
            }
        }.first
    }

    /// All kinds of faults in the steps, in their order.
    private static func kinds(_ steps: [Step]) -> [FaultKind] {
        steps.flatMap { step -> [FaultKind] in
            switch step.action {
            case .repeated(_, let inner): kinds(inner)
            case .task(let task): kinds(task.solution)
            case .fault(let form, _): [form.kind]
            default: []
            }
        }
    }

    /// The options of a playground for this scenario.
    package func playground(engine: PlaygroundOptions.Engine) -> PlaygroundOptions {
        var playground = PlaygroundOptions(engine: engine, nodeCount: nodes)
        playground.snapshotCount = options.snapshotCount
        playground.catchUpEntries = options.catchUpEntries
        playground.quotaBytes = options.quotaBytes
        if let span = options.heartbeatMilliseconds { playground.heartbeatMilliseconds = span }
        if let span = options.electionMilliseconds { playground.electionMilliseconds = span }
        return playground
    }
}
