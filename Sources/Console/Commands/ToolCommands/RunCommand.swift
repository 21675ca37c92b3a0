import ArgumentParser
import QuarterdeckCommandKit
import QuarterdeckLaunch
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckProcfile
import QuarterdeckSystem

/// The services of a Procfile, as goreman and foreman run them, and orders to those that run.
package struct RunCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Run the services of a Procfile, as goreman does.",
        discussion: """
            A line of the file is `name: command`; `#` before it switches it off. ^C ends all services, a second one \
            kills them. However this program ends, the services and their children end too. Status 1: a service \
            failed. `run check` checks the file.

            These commands work from another terminal, in the same directory or with the same file:

              run status, run list
              run start NAME, run stop NAME, run restart NAME
              run stop-all, run restart-all

            Example:
              quarterdeck run Procfile.dev --only web,worker --base-port 6000
            """
    )

    @Argument(
        help: ArgumentHelp(
            """
            The Procfile to run instead of ./Procfile, or a command: check, list, status, start, stop, restart, \
            stop-all or restart-all.
            """,
            valueName: "procfile"),
        completion: offers)
    var words: [String] = []
    @Option(
        name: [.customShort("f"), .customLong("procfile")],
        help: ArgumentHelp("Path of the Procfile.", valueName: "file"), completion: .file()) var procfile: String?
    @Option(help: ArgumentHelp("Run only these services, separated by commas.", valueName: "names")) var only: [String] = []
    @Option(
        help: ArgumentHelp(
            "Working directory for the services and for relative paths. (default: the current one)", valueName: "dir"),
        completion: .directory)
    var basedir: String?
    @Option(
        name: [.customShort("b"), .customLong("base-port")],
        help: ArgumentHelp("PORT of the first service; each further one gets 100 more. (default: PORT of .env or this shell; 5000)", valueName: "port"))
    var basePort: Int?
    @Flag(name: .customLong("set-ports"), inversion: .prefixedNo, help: "Give each service a PORT.") var setsPorts = true
    @Option(
        help: ArgumentHelp(
            """
            Environment files, separated by commas. The shell's variables take precedence. (default: .env, if it is \
            there)
            """,
            valueName: "files"),
        completion: .file())
    var env: String?
    @Flag(name: .customLong("exit-on-error"), inversion: .prefixedNo, help: "Stop all services when one fails.")
    var exitsOnError = false
    @Flag(name: .customLong("exit-on-stop"), inversion: .prefixedNo, help: "Exit when all services have stopped.")
    var exitsOnStop = true
    @Flag(name: .customLong("logtime"), inversion: .prefixedNo, help: "Show the time before each line.") var showsTime = true
    @Option(
        name: .customLong("kill-after"),
        help: ArgumentHelp("Grace period before a stopping service is killed.", valueName: "time"))
    var patience = GoDuration(
        nanoseconds: 10_000_000_000)
    @Flag(help: "Print the result of check, list, status and the like as JSON.") var json = false

    private static let standardFile = "Procfile"

    private enum Job {
        case run(String)
        case check(String)
        case order(ControlOrder, String)
    }

    package init() {}

    private func job() throws -> Job {
        func file(_ words: ArraySlice<String>) throws -> String {
            if words.count > 1 { throw ValidationError("one Procfile at a time; --only \(words.dropFirst().joined(separator: ",")) chooses services") }
            if let word = words.first, procfile != nil { throw ValidationError("two Procfiles: \(word) and that of --procfile") }
            return Paths.expanded(words.first ?? procfile ?? RunCommand.standardFile)
        }
        if words.first == "check" { return .check(try file(words.dropFirst())) }
        guard let verb = words.first.flatMap(ControlOrder.Verb.init) else {
            if json { throw ValidationError("--json is for check, list, status and similar commands") }
            return .run(try file(words[...]))
        }
        let names = Array(words.dropFirst())
        if verb.takesNames, names.isEmpty {
            let all = verb == .start ? "`quarterdeck run` starts all" : "\(verb.rawValue)-all means all"
            throw ValidationError("\(verb.rawValue) which service? (\(all))")
        }
        if !verb.takesNames, !names.isEmpty { throw ValidationError("\(verb.rawValue) takes no names: \(names.joined(separator: " "))") }
        return .order(ControlOrder(verb, names), try file([]))
    }

    package func validate() throws { _ = try job() }

    package func run() throws {
        if let basedir, !FileManager.default.changeCurrentDirectoryPath(Paths.expanded(basedir)) {
            throw CommandFailure(description: "--basedir \(basedir): \(String(cString: strerror(errno)).lowercased())")
        }
        switch try job() {
        case .run(let path): try runServices(path)
        case .check(let path): try check(path)
        case .order(let order, let path): try send(order, path)
        }
    }

    // MARK: Running

    private func runServices(_ path: String) throws {
        // Before any thread exists.
        let signals = SignalInbox.install()
        let environment = try variables()
        let services = try ProcfileInput.services(of: ProcfileInput.read(path), basePort: firstPort(environment), only: only)
        var run = ServiceRun(services: services, settings: ServiceGroup.Settings(environment: environment, patience: .nanoseconds(patience.nanoseconds)), signals: signals)
        run.exitsOnError = exitsOnError
        run.exitsOnStop = exitsOnStop
        run.showsTime = showsTime
        run.socket = ControlSocket.path(for: path)
        try run.run()
    }

    private func variables() throws -> [String: String] {
        let files = (env ?? ".env").split(separator: ",").map { Paths.expanded(String($0)) }
        return try EnvironmentFile.merged(files, isOptional: env == nil, under: ProcessInfo.processInfo.environment) { Say.complain($0) }
    }

    /// PORT of the first service, as foreman finds it. nil: services get none.
    private func firstPort(_ environment: [String: String]) -> Int? {
        guard setsPorts else { return nil }
        if let basePort { return basePort }
        guard let text = environment["PORT"], !text.isEmpty else { return ProcfileInput.standardBasePort }
        if let port = Int(text), (1...65_535).contains(port) { return port }
        Say.complain("PORT=\(text) is not a port: the first service gets \(ProcfileInput.standardBasePort)")
        return ProcfileInput.standardBasePort
    }

    // MARK: Other jobs

    private struct Checked: Encodable {
        var file: String
        var services: [Service]

        struct Service: Encodable {
            var name: String
            var command: String
            var port: Int?
        }
    }

    private func check(_ path: String) throws {
        let services = try ProcfileInput.services(of: ProcfileInput.read(path), basePort: firstPort(try variables()), only: only)
        if json { return try Say.json(Checked(file: path, services: services.map { Checked.Service(name: $0.name, command: $0.command, port: $0.port) })) }
        Say.out("valid procfile detected (\(services.map(\.name).sorted().joined(separator: ", ")))")
    }

    private func send(_ order: ControlOrder, _ path: String) throws {
        let answer: ControlAnswer
        do { answer = try ControlSocket.ask(order, at: ControlSocket.path(for: path)) } catch let failure as FileFailure where [ENOENT, ECONNREFUSED].contains(failure.number) {
            throw CommandFailure(description: "the services of \(path) do not run: `quarterdeck run` starts them, and -f names another file")
        }
        if let problem = answer.problem { throw CommandFailure(description: problem) }
        if json { return try Say.json(answer.services) }
        switch order.verb {
        case .list: for service in answer.services { Say.out(service.name) }
        case .status:
            let width = answer.services.map(\.name.cellWidth).max() ?? 0
            for service in answer.services { Say.out((service.isRunning ? "*" : " ") + service.name.padded(width) + "  " + Self.text(service)) }
        default: break
        }
    }

    private static func text(_ service: ServiceGroup.Condition) -> String {
        guard service.isRunning else { return service.end.map { "ended: \($0)" } ?? "not started" }
        let age = service.startedAt.map { "for " + Format.age(milliseconds: Int64(max(0, Date().timeIntervalSince1970 - $0) * 1_000)) }
        return
            (["runs", age].compactMap(\.self).joined(separator: " ") + [service.process.map { ", process \($0)" }, service.port.map { ", port \($0)" }].compactMap(\.self).joined())
    }

    // MARK: The command line

    private static let offers = CompletionKind.custom { _, _, typed in
        let verbs = ["check"] + ControlOrder.Verb.allCases.map(\.rawValue)
        return verbs.filter { $0.hasPrefix(typed) } + Offers.files(typed, ending: "")
    }

    /// goreman's flags are those of Go: `-exit-on-error`, `-set-ports=false`, `-f=FILE`.
    package static func rewritten(_ arguments: [String]) -> [String] {
        guard arguments.first == "run" else { return arguments }
        let switches: Set = ["set-ports", "exit-on-error", "exit-on-stop", "logtime"], values: Set = ["basedir", "env"], short: Set = ["f", "b"]
        let end = arguments.firstIndex(of: "--") ?? arguments.endIndex
        return arguments[..<end].map { word in
            guard word.hasPrefix("-") else { return word }
            let body = word.drop { $0 == "-" }, sign = body.firstIndex(of: "="), name = String(body[..<(sign ?? body.endIndex)])
            let value = sign.map { String(body[$0...].dropFirst()) }
            if switches.contains(name) {
                switch value?.lowercased() {
                case nil, "1", "t", "true": return "--" + name
                case "0", "f", "false": return "--no-" + name
                default: return word
                }
            }
            if values.contains(name) { return "--" + body }
            if short.contains(name), let value { return (name == "f" ? "--procfile=" : "--base-port=") + value }
            return word
        } + arguments[end...]
    }
}
