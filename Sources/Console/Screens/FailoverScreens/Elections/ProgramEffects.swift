import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit

/// The effect of an election on the user's programs. It reads every call of every program, which is too slow for each
/// frame. So it is derived when a report arrives, when another election is shown, and once a second.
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
        var impact: ClientImpact
        var presence: ClosedRange<Moment>
        var waits: [ClosedRange<Moment>]
        var absences: [ClientAbsence]
        var failures: [Moment]
    }

    var basis: Basis?
    /// The time at which they were derived. A span that ends then has not ended.
    var at = Moment.epoch
    /// Of the election that is shown, the worst first.
    var impacts: [ClientImpact] = []
    /// Of the selected election, or else of the last minute. The worst first.
    var tracks: [Track] = []
    /// The failed calls of all programs, by the number of the election. nil: no program existed then.
    var failedCounts: [Int: Int?] = [:]
    /// The end of the write that has waited longest, by the number of the election. Ledgers soon forget their calls.
    var writeSteps: [Int: Election.Step] = [:]
    /// The longest name of any program. 0: there is no program.
    var nameWidth = 0

    /// The names of the programs that had a call without an answer at a time.
    func waitingPrograms(at time: Moment) -> Set<String> {
        Set(tracks.filter { $0.waits.contains { $0.contains(min(time, at)) } }.map(\.impact.program.label))
    }
}

extension ElectionsScreen {
    /// A call that begins this long after the first commit of the new leader is not part of the election.
    private static let aftermath = TimeSpan.seconds(1)
    /// Reports about an election may still arrive for this long.
    private static let lateReportTime = TimeSpan.seconds(30)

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
        effects.impacts = election.map { impacts(of: $0, on: programs) } ?? []
        effects.writeSteps = state.effects.writeSteps.filter { world.elections.election($0.key) != nil }
        if let election, let step = writeStep(of: election, programs) { effects.writeSteps[election.number] = step }
        let lanes =
            basis.isSelected ? effects.impacts : impacts(on: programs, during: time.earlier(by: .minutes(1))...time)
        effects.tracks = lanes.map { Self.track(of: $0, at: time) }
        for other in programs.isEmpty ? [] : world.elections.listed {
            let age = world.elections.time.nodeTime(from: other.end, to: time)
            if age > Self.lateReportTime, let known = state.effects.failedCounts[other.number] {
                effects.failedCounts.updateValue(known, forKey: other.number)
                continue
            }
            let all = other.number == election?.number ? effects.impacts : impacts(of: other, on: programs)
            let count: Int? = all.isEmpty ? nil : all.reduce(0) { $0 + $1.failedCount }
            effects.failedCounts.updateValue(count, forKey: other.number)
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

    private func impacts(of election: Election, on programs: [ClientProgram]) -> [ClientImpact] {
        guard election.cause != .firstLeader else { return [] }
        let time = world.now
        let lostAt = election.lostAt
        let end = election.electedAt == nil ? time : world.elections.time.moment(Self.aftermath, after: election.end)
        let recovery = (election.committedAt ?? election.electedAt) ?? time
        let lostAfter = election.record.lostAfter ?? lostAt
        let start = min(lostAfter, lostAt).earlier(by: .milliseconds(50))
        return impacts(on: programs, during: start...max(lostAt, end), recovery: recovery)
    }

    private func impacts(on programs: [ClientProgram], during window: ClosedRange<Moment>, recovery: Moment? = nil)
        -> [ClientImpact]
    {
        let time = world.now
        return programs.filter { $0.existed(during: window, now: time) }
            .map { ClientImpact($0, during: window, recovery: recovery, now: time) }
            .sorted { $0.severity > $1.severity }
    }

    private static func track(of impact: ClientImpact, at time: Moment) -> ProgramEffects.Track {
        let program = impact.program
        let last = program.isPresent(at: time) ? time : program.report.lastSeen
        return ProgramEffects.Track(
            impact: impact, presence: program.report.firstSeen...max(last, program.report.firstSeen),
            waits: program.waits(at: time),
            absences: program.absences(at: time).filter { $0.isOver || $0 == impact.absence },
            failures: program.report.failedCalls.map(\.end))
    }
}
