import QuarterdeckModel
import QuarterdeckMonitoring

/// A time in which a member was slow to answer echoes. They need neither its disk nor its peers.
struct Spell {
    enum Kind {
        /// Its machine accepted connections, and its process gave no sign of life.
        case standstill
        /// Mostly so, or only for a moment. A severe lack of processor time looks the same.
        case hesitation
        /// Its process answered, but late.
        case sluggish
        /// Its machine did not accept connections.
        case offNetwork
        /// Connections took much of the time, so the way from the recorder was slow.
        case slowPath
    }

    private static let slowMilliseconds = Thresholds.Findings.ping.milliseconds
    /// Fewer and shorter delays happen on any busy machine.
    private static let leastCount = 3
    static let leastMilliseconds: Int64 = 400
    private static let catchUpTime: TimeSpan = .milliseconds(800)

    var member: String
    var kind: Kind
    var span: TimeRange
    var longestMilliseconds: Int64

    /// Whether the process was slow, and not the way to it.
    var isOfProcess: Bool { kind != .offNetwork && kind != .slowPath }

    static func all(of member: String, in evidence: Evidence) -> [Spell] {
        let echoes = (evidence.echoes[member] ?? []).filter { $0.outcome != .unconnected || $0.isLost }
        let slow = echoes.filter { $0.milliseconds >= slowMilliseconds }
        // Lost packets show nothing about the process.
        return [slow.filter(\.isLost), slow.filter { !$0.isLost }].flatMap {
            all(of: member, $0, among: echoes, evidence)
        }
    }

    private static func all(of member: String, _ slow: [Echo], among echoes: [Echo], _ evidence: Evidence) -> [Spell] {
        SpanSet(slow.map(\.span), slackMilliseconds: 2_500).spans.compactMap { span in
            let own = slow.filter { span.contains($0.at) }
            let longest = own.map(\.milliseconds).max() ?? 0
            let isFrequent = own.count >= leastCount && 2 * own.count >= echoes.count { span.contains($0.at) }
            // etcd accepts connections while it starts, and answers them afterwards.
            let before = (span.lowerBound...span.lowerBound).widened(before: 60_000, after: 1_000)
            let isStarting = evidence.findings(.restart, of: member, during: before).contains { start in
                !(evidence.answers[member] ?? []).contains { $0 > start.from && $0 < span.lowerBound }
            }
            guard isFrequent || longest >= leastMilliseconds, !isStarting else { return nil }
            // The read that began the echoes was sent up to half a second after the trouble began.
            return Spell(
                member: member, kind: kind(of: own, during: span, member, evidence), span: span.widened(before: 600),
                longestMilliseconds: longest)
        }
    }

    private static func kind(
        of echoes: [Echo], during span: TimeRange, _ member: String, _ evidence: Evidence
    ) -> Kind {
        if echoes.allSatisfy(\.isLost) { return .offNetwork }
        if 2 * echoes.count(where: { 4 * ($0.connectMilliseconds ?? 0) >= $0.milliseconds }) > echoes.count {
            return .slowPath
        }
        // A stopped process answers once, when it continues. It may then be slow while it catches up.
        let answers = echoes.filter { $0.outcome == .answered }.map(\.span.upperBound)
        let reads = (evidence.reads[member] ?? []).filter(\.isAnswered).map(\.span.upperBound)
        let lines = evidence.logs.filter { $0.source == member && $0.part != "console" }.map(\.at)
        let signs = answers + reads + lines + (evidence.answers[member] ?? [])
        // A stopped process may have answered the poll that was under way.
        let first =
            signs.filter { span.contains($0) && $0.since(span.lowerBound).milliseconds > slowMilliseconds }.min() ?? span.upperBound
        if span.milliseconds < TimedRead.limitMilliseconds {
            return echoes.count < leastCount ? .hesitation : .sluggish
        }
        if span.upperBound.since(first) <= catchUpTime, first.since(span.lowerBound).milliseconds >= TimedRead.limitMilliseconds {
            return .standstill
        }
        return 10 * first.since(span.lowerBound).milliseconds >= 6 * span.milliseconds ? .hesitation : .sluggish
    }
}
