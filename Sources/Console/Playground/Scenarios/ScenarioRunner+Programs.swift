import Base
import QuarterdeckModel

/// The user's program in a scenario, and the expectations about programs.
extension ScenarioRunner {
    /// The limit until its first call. It may have to be compiled first.
    private static let firstCallMilliseconds: Int64 = 120_000
    private static let recoveryMilliseconds: Int64 = 10_000

    func start(program words: [String]) async throws -> String {
        var command: LessonProcesses.Command = try await command(CtlLine(words: ["true"], isShell: true, nodes: .all)).0
        command.arguments = ["exec env " + ShellText.line(words)]
        let process = try await processes.start(command, as: "the program") { [report] in report(.output($0)) }
        try await until("until the program calls the cluster", Self.firstCallMilliseconds) {
            guard process.end == nil else { throw Failure("the program has ended before the first fault") }
            return self.stage.log.facts.hasCaller
        }
        return "the program has called the cluster"
    }

    /// Waits until no program has an open call, a silence or a late watch from a fault.
    /// - Returns: nil if no program has called the cluster.
    func recovery() async throws -> (isRecovered: Bool?, found: String) {
        func stuck() -> [ProgramHarm] { stage.log.facts.accounts.flatMap(\.programs).filter { $0.outcome == .stuck } }
        guard stage.log.facts.hasCaller else { return (nil, "no program has called the cluster") }
        _ = try? await until("until the programs have recovered", Self.recoveryMilliseconds) { stuck().isEmpty }
        try Task.checkCancellation()
        return stuck().first.map { (false, "no: \($0.fact)") } ?? (true, "yes")
    }

    var longestProgramWait: (milliseconds: Int64?, found: String) {
        func length(_ harm: ProgramHarm) -> TimeSpan { max(harm.wait, harm.silence, harm.watchLag) }
        let all: [ProgramHarm] = stage.log.facts.accounts.flatMap(\.programs)
        guard let worst = all.max(by: { length($0) < length($1) }) else { return (nil, "no program met a fault") }
        return (length(worst).milliseconds, "\(Format.span(length(worst))) for \(worst.program)")
    }
}
