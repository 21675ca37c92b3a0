import ArgumentParser
import Client
import QuarterdeckApply
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem
import Synchronization

/// Makes a cluster what its file says.
package struct ApplyCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "apply",
        abstract: "Create, resize, repair or upgrade a cluster.",
        discussion: """
            A file describes the cluster. It needs two lines, such as `name: dev` and `members: 3`. The command \
            compares it with what runs, prints the steps and their cost, asks, and does them one by one, never without \
            a quorum. After an interruption the same command continues. Members keep running when it ends.

            Example:
              quarterdeck apply cluster.yaml --dry-run
            """
    )

    @Argument(help: ArgumentHelp("The cluster's file (YAML).", valueName: "file"), completion: .file()) var file: String
    @Flag(help: "Validate the file without applying it.") var check = false
    @Flag(name: [.customLong("dry-run"), .customShort("n")], help: "Print the plan without applying it.")
    var isRehearsal = false
    @Flag(help: "Show how the cluster differs from the file. Exit status 1 if it does.") var status = false
    @Flag(name: [.customLong("yes"), .customShort("y")], help: "Do not ask for confirmation.") var isAgreed = false
    @Flag(help: "Print the result as JSON.") var json = false
    @Option(
        help: ArgumentHelp("Rebuild this member from the others. Its old data are moved aside.", valueName: "member"))
    var replace: [String] = []
    @Flag(name: .customLong("outage"), help: "Allow restarts that lose the quorum. Writes wait until it is back.")
    var allowsOutage = false
    @Flag(help: "Stop the cluster and remove its services. Keep its data.") var delete = false
    @Flag(name: .customLong("delete-data"), help: "With --delete: remove the data of its members, too.") var deletesData = false
    @Option(
        help: ArgumentHelp("How long to wait for a member that makes no progress. (default: 2m)", valueName: "time"))
    var timeout: GoDuration?

    package init() {}

    package func validate() throws {
        if [check, isRehearsal, status, delete].count(where: { $0 }) > 1 { throw ValidationError("give one of --check, --dry-run, --status and --delete") }
        if deletesData, !delete { throw ValidationError("--delete-data needs --delete") }
        if delete, !replace.isEmpty { throw ValidationError("--delete and --replace contradict each other") }
    }

    package func run() throws {
        let blueprint = try blueprint()
        for name in replace where blueprint.member(name) == nil {
            throw CommandFailure(description: "--replace \(name): the file has \(spoken(blueprint.members.map(\.name)))", status: 64)
        }
        if !json { for note in blueprint.notes { Say.error("note: \(note)") } }
        if check { return try describe(blueprint) }
        if !isRehearsal, !status, !delete { try refuseMembersInContainer(blueprint) }
        let route = try blueprint.openTunnel()
        let work = CommandTask(signals: SignalInbox.install())
        let isLooking = isRehearsal || status
        let lock = isLooking ? nil : try ApplyLock(directory: blueprint.directory, name: blueprint.name)
        defer { withExtendedLifetime(lock) {} }
        var options = Planner.Options()
        options.replaced = Set(replace)
        options.allowsOutage = allowsOutage
        let limit = Duration.nanoseconds(timeout?.nanoseconds ?? 120_000_000_000)
        let application = try Application(blueprint, path: Paths.expanded(file), options: options, limit: limit, route: route) { try await PasswordCommand.run($0) }
        if delete { return try end(application, work) }
        let plan = try work.fetch { application.plan(try await application.look()) }
        if isLooking { return try tell(plan, of: blueprint, application.health) }
        if let obstacle = plan.obstacle { throw CommandFailure(description: "\(blueprint.name): \(obstacle)") }
        if !plan.steps.isEmpty, !isAgreed { try ask(plan, of: blueprint, work) }
        try perform(plan, application, work)
    }

    private func refuseMembersInContainer(_ blueprint: Blueprint) throws(CommandFailure) {
        let isLocal: Bool = blueprint.members.contains { $0.keeper.run == nil && $0.keeper.manager == .process }
        guard isLocal, ContainerHost.ofProcess != nil else { return }
        throw CommandFailure(
            description: "\(blueprint.name): its members would run in this container, end with it, and have no port "
                + "on the host. For a local cluster, run: \(OwnExecutable.calledAs) playground")
    }

    // MARK: The file

    private func blueprint() throws -> Blueprint {
        let path = Paths.expanded(file)
        let full = URL(fileURLWithPath: path).standardizedFileURL.path
        do throws(TextFile.Fault) {
            guard let text = try TextFile.read(path) else { throw TextFile.Fault("there is no such file. Two lines make one: name: dev, and members: 3") }
            let rules = FlagRules(names: FlagTable.names) { FlagTable.objection(to: $0, of: $1) }
            let blueprint = try Blueprint.parse(text, in: full.parentFolder, program: OwnExecutable.path, rules: rules)
            if let refusal = Safeguard().refusal(of: WriteEffect(added: 1), blueprint.doubts, flag: nil) { throw TextFile.Fault(refusal) }
            return blueprint
        } catch { throw CommandFailure(description: error.described(in: file), status: 2) }
    }

    private struct Described: Encodable {
        struct Member: Encodable {
            var name: String
            var host: String?
            var clients: [String]
            var peers: [String]
            var data: String
            var program: String
        }
        var name: String
        var members: [Member]
        var notes: [String]
    }

    private func describe(_ blueprint: Blueprint) throws {
        let members = blueprint.members.map {
            Described.Member(name: $0.name, host: $0.host, clients: $0.clientURLs, peers: $0.peerURLs, data: $0.dataDirectory, program: $0.program.path)
        }
        if json { return try Say.json(Described(name: blueprint.name, members: members, notes: blueprint.notes)) }
        Say.out("\(blueprint.name): \(Format.plural(Int64(members.count), "member"))")
        for member in members {
            Say.out("  \(member.name)  \(member.clients.joined(separator: ","))  data in \(member.host.map { "\($0):" } ?? "")\(Paths.abbreviated(member.data))")
        }
    }

    // MARK: The plan

    private struct Summary: Encodable {
        struct Step: Encodable {
            var action: String
            var members: [String]
            var text: String
            var reason: String?
            var cost: String?
            var fact: String?
            var milliseconds: Int64?
        }
        var cluster: String
        var endpoints: [String]
        /// Nothing is left to do.
        var isDone: Bool
        var steps: [Step]
        var obstacle: String?
    }

    private static func step(_ planned: PlannedStep, _ done: Application.Done? = nil) -> Summary.Step {
        Summary.Step(
            action: planned.step.action, members: planned.step.members, text: planned.step.text, reason: planned.reason, cost: planned.cost, fact: done?.fact,
            milliseconds: done?.milliseconds)
    }

    private func lines(_ plan: ApplyPlan) -> [String] {
        plan.steps.enumerated().flatMap { index, planned in
            ["\(String(index + 1).leftPadded(4))  \(planned.step.text)" + (planned.reason.map { ": \($0)" } ?? "")] + (planned.cost.map { ["      \($0)"] } ?? [])
        }
    }

    /// For `--dry-run` and `--status`.
    private func tell(_ plan: ApplyPlan, of blueprint: Blueprint, _ health: Health?) throws {
        let isDone = plan.steps.isEmpty && plan.obstacle == nil
        defer { warn(health) }
        if json {
            let steps = plan.steps.map { ApplyCommand.step($0) }
            try Say.json(Summary(cluster: blueprint.name, endpoints: blueprint.members.flatMap(\.clientURLs), isDone: isDone, steps: steps, obstacle: plan.obstacle))
        } else if isDone {
            Say.out("\(blueprint.name) is as the file says")
        } else {
            if !plan.steps.isEmpty { Say.out("\(blueprint.name) differs from its file. To do:") }
            for line in lines(plan) { Say.out(line) }
            if let obstacle = plan.obstacle { Say.out("\(plan.steps.isEmpty ? "\(blueprint.name): " : "  then it cannot go on: ")\(obstacle)") }
        }
        if status ? !isDone : plan.obstacle != nil { throw ExitCode(1) }
    }

    /// A cluster that matches its file may still have trouble that no step repairs.
    private func warn(_ health: Health?) {
        for claim in health?.claims ?? [] where claim.state == .fails {
            Say.complain("the claim \"\(claim.kind.title)\" fails: \(claim.evidence)")
        }
    }

    private func ask(_ plan: ApplyPlan, of blueprint: Blueprint, _ work: CommandTask) throws {
        Say.error("\(blueprint.name), to do:")
        for line in lines(plan) { Say.error(line) }
        guard let answer = try work.ask("Do it? [y/N] ") else {
            throw CommandFailure(description: "cannot ask for confirmation, so nothing was done: add --yes", status: 64)
        }
        guard ["y", "yes"].contains(answer.lowercased()) else { throw CommandFailure(description: "nothing was done") }
    }

    // MARK: Doing

    private func perform(_ plan: ApplyPlan, _ application: Application, _ work: CommandTask) throws {
        let (blueprint, agreed, isQuiet) = (application.blueprint, isAgreed ? nil : plan, json)
        let done = try work.run {
            let report = StepReport(isQuiet: isQuiet)
            defer { report.clear() }
            let done = try await application.run(agreed: agreed) { report.hear($0) }
            await application.close()
            return done
        }
        let endpoints = blueprint.members.flatMap(\.clientURLs)
        defer { warn(application.health) }
        if json { return try Say.json(Summary(cluster: blueprint.name, endpoints: endpoints, isDone: true, steps: done.map { ApplyCommand.step($0.step, $0) })) }
        Say.out("\(blueprint.name) is as the file says: quarterdeck attach \(endpoints.joined(separator: ","))")
    }

    private func end(_ application: Application, _ work: CommandTask) throws {
        let blueprint = application.blueprint
        if !isAgreed {
            Say.error("\(blueprint.name) stops: its clients can neither read nor write any more.")
            Say.error(
                deletesData
                    ? "All its keys are removed from the disks. Only a snapshot could restore them."
                    : "Its data stay, and apply starts it again from them.")
            guard let answer = try work.ask("Type its name to go on: ") else {
                throw CommandFailure(
                    description: "cannot ask for confirmation, so nothing was done: add --yes", status: 64)
            }
            guard answer == blueprint.name else { throw CommandFailure(description: "nothing was done") }
        }
        let (isQuiet, deletesData) = (json, deletesData)
        let left = try work.run {
            let report = StepReport(isQuiet: isQuiet)
            defer { report.clear() }
            let left = try await application.delete(withData: deletesData) { report.hear(.waits($0)) }
            await application.close()
            return left
        }
        if json { return try Say.json(["cluster": blueprint.name, "data": deletesData ? "removed" : "kept"]) }
        for place in left { Say.error("\(Paths.abbreviated(place)) stays: there are other files in it, such as the data of members that were removed before") }
        Say.out("\(blueprint.name) is stopped" + (deletesData ? ", and its data are removed" : ". Its data are in \(Paths.abbreviated(blueprint.directory))"))
    }
}

/// A line for each step that was done, and one below that changes while something is waited for.
private final class StepReport: Sendable {
    private struct State {
        var meter = ProgressLine()
        var step = ""
    }
    private let state = Mutex(State())
    private let isQuiet: Bool

    init(isQuiet: Bool) { self.isQuiet = isQuiet }

    func hear(_ news: Application.News) {
        state.withLock { state in
            switch news {
            case .began(let planned, let number, let count):
                state.step = "\(number) of \(count): \(planned.step.text)"
                state.meter.show(state.step)
            case .waits(let reason): if let reason { state.meter.show(state.step.isEmpty ? reason : "\(state.step): \(reason)") }
            case .ended(let planned, let fact, let milliseconds):
                state.meter.clear()
                if !isQuiet { Say.out("done in \(Format.span(milliseconds: milliseconds)): \(planned.step.text)" + (fact.map { " (\($0))" } ?? "")) }
            }
        }
    }

    func clear() { state.withLock { $0.meter.clear() } }
}
