import QuarterdeckModel
import QuarterdeckMonitoring

/// Turns the posts of a session into the lines of `--plain`.
struct PlainTranscript {
    typealias Line = (text: String, at: Moment)

    private var knowledge = ClusterKnowledge()
    private var printed = PrintedEvents()
    private var summary = ""
    private var isConnected = true
    private var lastWords: [String] = []

    mutating func lines(for event: DataEvent, at now: Moment) -> [Line] {
        knowledge.apply(.published(event), at: now)
        let derived: [Line] = knowledge.takeEvents().map { (PlainConsole.text(of: $0.kind), $0.at) }
        switch event {
        case .cluster(let cluster): return derived + changes(in: cluster, at: now).map { ($0, now) }
        case .events(let events):
            return derived + events.compactMap { new in printed.line(for: new).map { ($0, new.at) } }
        case .notice(let text, let isBad): return derived + [(isBad ? "error: \(text)" : text, now)]
        default: return derived
        }
    }

    private mutating func changes(in cluster: ClusterState, at now: Moment) -> [String] {
        let trouble: String? =
            switch cluster.connection {
            case .lost(_, let reason): ConnectionState.silence(reason)
            case .refused(_, let reason): "the cluster does not accept the login: \(reason)"
            case .connecting, .connected: nil
            }
        var lines = isConnected ? [trouble].compactMap(\.self) : []
        // A log arrives later than the first probe ends.
        let words = trouble == nil ? [] : cluster.lastWords(at: now)
        lines += words.filter { !lastWords.contains($0) }
        lastWords = words
        isConnected = trouble == nil
        let line = PlainConsole.summary(cluster, at: now)
        if exchange(&summary, with: line) != line { lines.append(line) }
        return lines
    }
}
