import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import Synchronization

/// The machine of one member, by way of its shell.
struct MemberHost: Sendable {
    let member: Blueprint.Member
    let script: HostScript
    private let unitUser: String?

    /// Longer than any of these lines takes on a loaded machine, and than `ssh` needs to give up.
    private static let limitMilliseconds = 60_000
    /// Copying a snapshot takes as long as it takes.
    private static let restoreMilliseconds = 6 * 3_600_000
    /// Further lines of a command's output are dropped.
    private static let lineLimit = 2_000

    init(_ member: Blueprint.Member, cluster: String, unitUser: String? = nil) {
        self.member = member
        self.unitUser = unitUser
        script = HostScript(member: member, cluster: cluster)
    }

    // MARK: Looking

    func look() async -> Findings.Place {
        var place = Findings.Place()
        if case .commands(_, _, let status) = member.keeper.manager {
            do { place.process = try await MemberHost.shell(status).status == 0 ? .running(flags: nil) : .stopped } catch { place.process = .unknown("\(error)") }
            // Only its own lines know where it is.
            place.data = .unknown
            guard member.keeper.run != nil else { return place }
        }
        do {
            let answers = try await answers(script.look)
            return MemberHost.place(answers, of: member, seen: place)
        } catch {
            place.process = .unknown("\(error)")
            return place
        }
    }

    /// What the lines of `HostScript.look` say.
    static func place(_ answers: [(name: String, value: String)], of member: Blueprint.Member, seen: Findings.Place = Findings.Place()) -> Findings.Place {
        var place = seen
        func value(_ name: String) -> String? { answers.first { $0.name == name }.map(\.value) }
        if case .commands = member.keeper.manager {
        } else {
            let arguments = answers.filter { $0.name == "arg" }.map(\.value)
            place.process = value("pid")?.isEmpty == false ? .running(flags: Blueprint.Member.lastingFlags(in: arguments)) : .stopped
        }
        place.data = value("data").map { $0 == "none" ? .none : Blueprint.Program.Kind(rawValue: $0).map { .of($0) } ?? .unknown } ?? .unknown
        let program = value("program") ?? ""
        if program.isEmpty { place.problem = "\(member.program.path) cannot be found there" }
        // `etcd Version: 3.5.16`
        place.version = value("version").flatMap { line in line.split(separator: " ").last.map(String.init) }.flatMap { $0.first?.isNumber == true ? $0 : nil }
        if place.problem == nil, place.version == nil { place.problem = "\(program) does not tell its version: \(value("version") ?? "")" }
        if let running = value("exe"), !running.isEmpty, case .running = place.process {
            func name(_ path: String) -> Substring { path.split(separator: "/").last ?? "" }
            // A wrapper runs something else on purpose, also one that has the same name.
            let isScript = answers.contains { $0.name == "script" }
            place.isReplaced = running.hasSuffix(MemberHost.deletedMark) || !isScript && running != program && name(running) == name(program)
        }
        for (_, line) in answers.filter({ $0.name == "installed" }) {
            // (`etcd Version: 3.5.33` behind the path. A path that matches by chance belongs to another release.)
            guard let version = line.split(separator: " ").last.map(String.init), Release(reported: version) != nil, let programs = member.programs,
                line.hasPrefix(Placeholders.fill(programs, ["version": version]) + " ")
            else { continue }
            place.installed.insert(version)
        }
        return place
    }

    /// What Linux puts behind the path of a running program whose file is gone.
    private static let deletedMark = " (deleted)"

    /// The command line that starts the member again as it runs now. nil: it does not run, or only the person's own lines know how it was started.
    func runningCommand() async throws -> [String]? {
        if case .commands = member.keeper.manager { return nil }
        let answers = try await answers(script.process)
        let arguments = answers.filter { $0.name == "arg" }.map(\.value)
        guard var program = answers.first(where: { $0.name == "exe" })?.value, !program.isEmpty, !arguments.isEmpty else { return nil }
        if program.hasSuffix(MemberHost.deletedMark) {
            let name = program.dropLast(MemberHost.deletedMark.count).split(separator: "/").last.map(String.init) ?? "program"
            let answers = try await perform(script.keepProgram(name), "keeping the running program")
            guard let kept = answers.first(where: { $0.name == "kept" })?.value else { return nil }
            program = kept
        }
        return [program] + arguments.dropFirst()
    }

    /// Keys of etcd 2 in the data of a member that does not run.
    enum V2Store: Hashable, Sendable {
        case none
        case found(String)
        /// The check failed for this reason.
        case failed(String)
        /// Its machine has no tool for the check.
        case unknown
    }

    func v2Store(beside program: String) async throws -> V2Store {
        let own = member.keeper.run == nil ? OwnExecutable.path : nil
        let answer = try await answers(script.checkV2Store(beside: program, or: own)).first { $0.name == "v2" }?.value ?? ""
        let reason = answer.split(separator: " ", maxSplits: 1).dropFirst().first.map(String.init) ?? "no reason was given"
        return answer == "none" ? .none : answer.hasPrefix("found") ? .found(reason) : answer.hasPrefix("failed") ? .failed(reason) : .unknown
    }

    func runs() async throws -> Bool {
        if case .commands(_, _, let status) = member.keeper.manager { return try await MemberHost.shell(status).status == 0 }
        return try await answers(script.glance).first { $0.name == "pid" }?.value.isEmpty == false
    }

    /// For whoever wants to know why it ended.
    func lastWords() async -> String {
        if case .commands = member.keeper.manager { return "" }
        let lines = (try? await order(script.lastWords).lines) ?? []
        return lines.last { !$0.allSatisfy(\.isWhitespace) } ?? ""
    }

    // MARK: Acting

    func start(_ birth: Blueprint.Member.Birth) async throws { try await start(member.command(birth)) }

    func start(_ command: [String]) async throws {
        if case .commands(let start, _, _) = member.keeper.manager {
            return try MemberHost.check(await MemberHost.shell(Placeholders.fill(start, ["command": ShellText.word(ShellText.line(command))])), "start")
        }
        try MemberHost.check(await order(script.start(command, as: unitUser)), "start")
    }

    /// Makes sure that a user's unit outlives the login, and that the user of a system unit can read its files.
    /// - Returns: notes for the operator about those files.
    func prepareUnit(_ birth: Blueprint.Member.Birth) async throws -> [String] {
        guard case .systemd = member.keeper.manager else { return [] }
        let sandbox = UnitSandbox(user: unitUser, command: member.command(birth))
        let answers = try await perform(sandbox.preparation + "\n" + SystemdUnit.linger, member.name)
        let user = unitUser ?? UnitSandbox.defaultUser
        return answers.map { name, path in
            name == "shared"
                ? "\(user) may now read \(path)"
                : "\(user) cannot enter \(path), so a certificate that is replaced there needs a restart"
        }
    }

    /// systemd starts a failed member again, also one that has no process at this moment.
    func cancelRestart() async throws {
        guard case .systemd = member.keeper.manager else { return }
        // The status is ignored: the unit may not exist.
        _ = try await order(script.stop())
    }

    /// Asks it to end, and does not wait for that.
    func stop(isForced: Bool = false) async throws {
        if case .commands(_, let stop, _) = member.keeper.manager { return try MemberHost.check(await MemberHost.shell(stop), "stop") }
        try MemberHost.check(await order(script.stop(isForced: isForced)), "stop")
    }

    /// The path of the program that restores a snapshot for this member. It changes nothing.
    func restoreTool(bump: UInt64) async throws -> String {
        guard member.program.kind == .etcd else { return member.program.path }
        let found = try await answers(script.restoreTools)
        return try RestoreTool.choose(from: found, for: member.program.path, bumpsRevision: bump > 0).path
    }

    func restore(_ snapshot: String, _ birth: Blueprint.Member.Birth, bump: UInt64) async throws {
        let lines = script.restore(snapshot, birth, bump: bump, with: try await restoreTool(bump: bump))
        try MemberHost.check(await order(lines, limitMilliseconds: MemberHost.restoreMilliseconds), "snapshot restore")
    }

    /// - Returns: where the data are now; nil: there were none.
    func setAside() async throws -> String? {
        try await perform(script.setAside, "moving the data").first { $0.name == "moved" }?.value
    }

    /// - Returns: the data directory, if there is something in it that is not the member's.
    func clean(withData: Bool) async throws -> String? {
        try await perform(script.clean(withData: withData), "removing its files").first { $0.name == "left" }?.value
    }

    // MARK: The shell

    struct Result: Sendable {
        var status: Int32
        var lines: [String]
    }

    private func answers(_ text: String) async throws -> [(name: String, value: String)] {
        let result = try await order(text)
        let answers = MemberHost.answers(in: result.lines)
        // (An answer is always there, whatever else went wrong.)
        guard !answers.isEmpty else { throw StepFailure(description: MemberHost.reason(result)) }
        return answers
    }

    static func answers(in lines: [String]) -> [(name: String, value: String)] {
        lines.compactMap { line in
            guard let start = line.firstRange(of: HostScript.mark + " ")?.upperBound else { return nil }
            let rest = line[start...]
            let name = rest.prefix { $0 != " " }
            return (String(name), String(rest.dropFirst(name.count + 1)))
        }
    }

    private static func reason(_ result: Result) -> String {
        let last = result.lines.last { !$0.hasPrefix(HostScript.mark) && !$0.allSatisfy(\.isWhitespace) }
        return last ?? "exit \(result.status)"
    }

    private static func check(_ result: Result, _ act: String) throws {
        if result.status != 0 { throw StepFailure(description: "\(act): \(reason(result))") }
    }

    /// Runs a script that must succeed. Returns its answers.
    private func perform(_ text: String, _ act: String) async throws -> [(name: String, value: String)] {
        let result = try await order(text)
        try MemberHost.check(result, act)
        return MemberHost.answers(in: result.lines)
    }

    private func order(_ text: String, limitMilliseconds: Int = limitMilliseconds) async throws -> Result {
        guard let run = member.keeper.run else { return try await MemberHost.shell(text, limitMilliseconds: limitMilliseconds) }
        // Whoever logs in there may have another shell than this.
        let line = "sh -c " + ShellText.word(text)
        return try await MemberHost.shell(Placeholders.fill(run, ["command": ShellText.word(line)]), limitMilliseconds: limitMilliseconds)
    }

    /// In a session of its own, which outlives this process if it must: what was begun is brought to its end.
    static func shell(_ line: String, limitMilliseconds: Int = limitMilliseconds) async throws -> Result {
        try await ignoringCancellation {
            let lines = Mutex<[String]>([])
            let process = try await ChildProcess.start(
                ["/bin/sh", "-c", line], environment: ChildProcess.nodeEnvironment, takesInput: false,
                line: { line in lines.withLock { if $0.count < lineLimit { $0.append(line) } } }, ended: { _, _ in })
            guard let end = await process.ended(withinMilliseconds: limitMilliseconds) else {
                process.signal(SIGKILL)
                throw StepFailure(description: "no end after \(limitMilliseconds / 1_000) s: \(line.prefix(80))")
            }
            return Result(status: end.signal.map { 128 + $0 } ?? end.code, lines: lines.withLock(\.self))
        }
    }
}
