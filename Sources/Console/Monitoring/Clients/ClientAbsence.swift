import Base
import QuarterdeckLedger
import QuarterdeckModel

/// A time in which no call of a program reached a node, although it had lost its connection or a call was due.
package struct ClientAbsence: Hashable, Sendable {
    package var time: ClosedRange<Moment>
    package var isOver: Bool
    /// A node or a fault closed its last connection, or the only node that knew it does not answer.
    package var hasLostConnection: Bool
    /// On the nodes' clocks.
    package var length: TimeSpan

    /// Whole seconds while it grows.
    var lengthText: String { isOver || length < .seconds(1) ? Format.span(length) : Format.age(length) }
}

/// The members of a cluster, as far as they explain the absence of a program.
package struct ClientSurroundings: Sendable {
    package var names: [MemberID: String]
    /// The members that cannot serve a program, and why: `is down`, `hangs`.
    package var failures: [MemberID: String]
    /// The start of each failure, where it is known.
    package var starts: [MemberID: Moment] = [:]
    package var faults: [ActiveFault] = []

    package init(names: [MemberID: String] = [:], failures: [MemberID: String] = [:]) {
        self.names = names
        self.failures = failures
    }

    /// Whether a member that the program used has failed, and did so by that time.
    func hasFailedNode(of program: ClientProgram, by time: Moment) -> Bool {
        program.rhythm.nodes.contains { failures[$0] != nil && starts[$0] ?? time <= time }
    }

    /// The same, or a fault has cut the program off or paused it.
    func hasFault(of program: ClientProgram, by time: Moment) -> Bool {
        let stops: [ClientFault.Effect] = [.pause, .cut(nil)] + program.rhythm.nodes.map { .cut($0) }
        return hasFailedNode(of: program, by: time)
            || faults.contains { active in
                guard case .client(let fault) = active.fault, active.since <= time else { return false }
                return stops.contains(fault.effect) && program.isCovered(by: fault)
            }
    }

    /// The remedy for a program that has used only one member, if that one has failed and others could serve it.
    /// - Parameter suspect: a member that had failed at the time in question.
    func advice(for program: ClientProgram, suspect: MemberID? = nil) -> (fact: String, remedy: String)? {
        let nodes = program.rhythm.nodes
        guard nodes.count == 1, let name = names[nodes[0]], names.count > max(1, failures.count),
            failures[nodes[0]] != nil || nodes[0] == suspect
        else { return nil }
        let words = [2: "both", 3: "all three", 5: "all five", 7: "all seven"]
        let state = failures[nodes[0]].map { ", which \($0)" } ?? ""
        return ("It has used only \(name)\(state).", "Give it \(words[names.count] ?? "all") endpoints.")
    }
}

extension ClientProgram {
    /// A program that connects again within this time has only waited for its connection.
    static let reconnectTime = TimeSpan.milliseconds(100)

    /// The absence that lasts. A silence counts only when a report of its next call would have arrived.
    package func absence(at now: Moment) -> ClientAbsence? {
        guard !report.isConsole, report.summedPrograms == 0, report.waitStart == nil, let lag = reportLag
        else { return nil }
        if let since = disconnectedAt, since < now {
            return absence(during: since...now, isOver: false, hasLostConnection: true)
        }
        guard let usual = rhythm.usualPause, !report.locks.contains(where: { $0.state == .waits }),
            CallFigures.isSilence(time.nodeTime(from: rhythm.lastAt, to: now.earlier(by: lag)), usual: usual)
        else { return nil }
        return absence(during: rhythm.lastAt...now, isOver: false, hasLostConnection: false)
    }

    private func absence(during span: ClosedRange<Moment>, isOver: Bool, hasLostConnection: Bool) -> ClientAbsence {
        ClientAbsence(time: span, isOver: isOver, hasLostConnection: hasLostConnection, length: time.nodeTime(in: span))
    }

    /// All absences that are known, oldest first.
    package func absences(at now: Moment) -> [ClientAbsence] {
        let cuts = report.stalls.filter { $0.calls == 0 && time.nodeTime(in: $0.time) >= Self.reconnectTime }
            .map { absence(during: $0.time, isOver: true, hasLostConnection: true) }
        let silences = rhythm.silences.filter { silence in
            !cuts.contains { $0.time.overlaps(silence) && $0.length >= time.nodeTime(in: silence) / 2 }
        }
        let past = cuts + silences.map { absence(during: $0, isOver: true, hasLostConnection: false) }
        return past.sorted { $0.time.lowerBound < $1.time.lowerBound } + (absence(at: now).map { [$0] } ?? [])
    }

    /// The sentences about an absence, from the longest to the shortest.
    /// - Parameter suspect: a member that had failed at that time.
    package func sentences(about absence: ClientAbsence, in cluster: ClientSurroundings, suspect: MemberID? = nil)
        -> [String]
    {
        let silence = "\(absence.isOver ? "was" : "has been") silent for \(absence.lengthText)"
        var facts = ["\(label) \(silence)."]
        if absence.hasLostConnection {
            let connection = rhythm.nodes.count > 1 ? "its connections" : "its only connection"
            let loss = isOld ? "was last seen on a node that does not answer," : "lost \(connection)"
            facts.insert("\(label) \(loss) and \(silence).", at: 0)
        } else if let rate = rhythm.figures(before: absence.time.lowerBound).map({ ClientText.rate($0.rate) }),
            rate != "0"
        {
            facts.insert(
                "\(label) \(silence); it made \(rate) \(rate == "1" ? "call" : "calls") a second before.", at: 0)
        }
        guard let (fact, remedy) = cluster.advice(for: self, suspect: suspect) else { return facts }
        return ["\(facts[0]) \(fact) \(remedy)"] + facts.map { "\($0) \(remedy)" } + facts.suffix(1)
    }
}
