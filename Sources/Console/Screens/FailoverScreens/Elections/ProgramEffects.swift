import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit

/// The lanes of the user's programs. They need every call of every program, which is too slow for each frame. So they
/// are derived when a report arrives, when another election is shown, and once a second.
struct ProgramEffects: Sendable {
    /// The facts that the effects were derived from.
    struct Basis: Equatable, Sendable {
        var generation: Int
        var second: Int64
        /// The number, start and end of the election that is shown.
        var election: [Int64]
        var isSelected: Bool
    }

    /// A program's lane.
    struct Track: Sendable {
        var harm: ProgramHarm
        var presence: ClosedRange<Moment>
        var waits: [ClosedRange<Moment>]
        var absences: [ClientAbsence]
        var failures: [Moment]
    }

    var basis: Basis?
    /// The time at which they were derived. A span that ends then has not ended.
    var at = Moment.epoch
    /// Of the selected election, or else of the last minute. The worst first.
    var tracks: [Track] = []
    /// The end of the write that has waited longest, by the number of the election. Ledgers soon forget their calls.
    var writeSteps: [Int: Election.Step] = [:]
    /// The longest name of any program. 0: there is no program.
    var nameWidth = 0

    /// The names of the programs that had a call without an answer at a time.
    func waitingPrograms(at time: Moment) -> Set<String> {
        Set(tracks.filter { $0.waits.contains { $0.contains(min(time, at)) } }.map(\.harm.program))
    }
}

extension ElectionsScreen {
    /// The harm of each program in the election that is shown, the worst first.
    var harms: [ProgramHarm] { shown.flatMap(world.harm.account)?.programs ?? [] }

    mutating func settleEffects() {
        let election = shown
        let basis = ProgramEffects.Basis(
            generation: world.clients.generation, second: world.now.second,
            election: election.map { [Int64($0.number), $0.lostAt.microseconds, $0.end.microseconds] } ?? [],
            isSelected: state.selection != nil)
        guard basis != state.effects.basis else { return }
        let time = world.now
        let programs = world.clients.programs.filter { !$0.isObserver && $0.report.summedPrograms == 0 }
        var effects = ProgramEffects(basis: basis, at: time)
        effects.nameWidth = programs.map(\.label.cellWidth).max() ?? 0
        effects.writeSteps = state.effects.writeSteps.filter { world.elections.election($0.key) != nil }
        if let election, let step = writeStep(of: election, programs) { effects.writeSteps[election.number] = step }
        effects.tracks = (basis.isSelected ? harms : recentHarms(of: programs)).compactMap { harm in
            programs.first { $0.label == harm.program }.map { Self.track(of: $0, harm, at: time) }
        }
        state.effects = effects
    }

    /// The fate of a write that waited for the new leader. nil: no program had one, or it still waits.
    private func writeStep(of election: Election, _ programs: [ClientProgram]) -> Election.Step? {
        guard election.cause != .firstLeader, let electedAt = election.electedAt,
            let last = world.elections.summary(of: election).last?.at
        else { return nil }
        let writes: [(name: String, call: CallRecord)] = programs.flatMap { program in
            (program.report.calls + program.report.failedCalls)
                .filter { ($0.revision > 0 || $0.doubt != nil) && $0.start < electedAt && $0.end > electedAt }
                .map { (program.label, $0) }
        }
        guard let (name, call) = writes.min(by: { $0.call.start < $1.call.start }) else { return nil }
        let wait: String = Format.span(world.elections.time.nodeTime(from: call.start, to: call.end))
        let subject: String = "\(name)'s \(ClientText.safe(call.operation))"
        let at: Moment = max(last, call.end)
        guard call.failure != nil else {
            return Election.Step(at: at, glyph: "●", tone: .ok, text: "\(subject) waited \(wait), and is now committed")
        }
        let finding = clients.finding(of: call)
        let isWritten: Bool = call.revision > 0 || finding?.result == .written
        let fate: String = isWritten ? ", but was written" : ": " + ClientText.shortFate(of: call, finding)
        return Election.Step(at: at, glyph: "✕", tone: .warn, text: "\(subject) fails after \(wait)\(fate)")
    }

    /// Those of the last minute, whatever their cause. They put the live lanes in order.
    private func recentHarms(of programs: [ClientProgram]) -> [ProgramHarm] {
        let window = world.now.earlier(by: .minutes(1))...world.now
        return programs.filter { $0.existed(during: window, now: world.now) }
            .map { ClientImpact($0, during: window, now: world.now) }.sorted { $0.severity > $1.severity }
            .map { $0.harm(in: ClientSurroundings(), suspect: nil, book: clients) }
    }

    private static func track(of program: ClientProgram, _ harm: ProgramHarm, at time: Moment) -> ProgramEffects.Track {
        let last = program.isPresent(at: time) ? time : program.report.lastSeen
        return ProgramEffects.Track(
            harm: harm, presence: program.report.firstSeen...max(last, program.report.firstSeen),
            waits: program.waits(at: time),
            absences: program.absences(at: time).filter { $0.isOver || harm.outcome == .stuck && harm.silence > .zero },
            failures: program.report.failedCalls.map(\.end))
    }
}
