import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckSystem
import Synchronization

extension ScenarioRunner {
    /// The limit until the nodes have reported an election that has taken place.
    private static let reportMilliseconds: Int64 = 5_000

    /// The text with the facts of this moment. Unknown placeholders stay as they are.
    /// - Parameter quote: is applied to each fact.
    func expanded(_ text: String, quote: (String) -> String = { $0 }) async throws -> String {
        let (picked, notes) = state.withLock { ($0.picked, $0.notes) }
        var result = "", rest = text.startIndex
        for (range, name) in Placeholder.places(in: text) {
            guard let placeholder = Placeholder(name, picked: picked.keys, noted: notes.keys) else { continue }
            result += text[rest..<range.lowerBound] + quote(try await value(of: placeholder))
            rest = range.upperBound
        }
        return result + text[rest...]
    }

    /// How a command for these nodes begins in another terminal.
    var ctlCommand: String {
        let endpoint = (stage.views().first(where: \.isUp).flatMap { up in stage.nodes.first { $0.id == up.id } } ?? stage.nodes[0]).clientEndpoint
        return OwnExecutable.calledAs + " ctl --endpoints=\(endpoint)"
    }

    private func listed(_ nodes: [MemberID]) -> String { Format.list(nodes.map(name).sorted()) }

    private func value(of placeholder: Placeholder) async throws -> String {
        switch placeholder {
        case .note(let name): return state.withLock { $0.notes[name] } ?? ""
        case .nodes(let selector): return listed(try await resolve(selector))
        case .cluster(let fact): return try await value(of: fact)
        case .node(let fact, let selector):
            let id = try await resolve(selector)[0], view = await stage.freshViews().first { $0.id == id && $0.isAnswering }
            switch fact {
            case .id: return Format.hex(id)
            case .endpoint: return stage.nodes.first { $0.id == id }?.clientEndpoint ?? ""
            case .term: return view.map { "\($0.term)" } ?? "not known"
            case .log: return view.map { "\($0.applied)" } ?? "not known"
            case .leader: return view.map { $0.leader == 0 ? "no leader" : name($0.leader) } ?? "not known"
            }
        case .key(let fact, let key):
            guard let found = try await stage.key(key) else { throw Failure("\(key) does not exist") }
            switch fact {
            case .value: return String(decoding: found.value, as: UTF8.self)
            case .version: return "\(found.summary.version)"
            case .revision: return "\(found.summary.modRevision)"
            case .creation: return "\(found.summary.createRevision)"
            case .lease: return Format.hex(found.summary.lease)
            }
        }
    }

    private func value(of fact: Placeholder.ClusterFact) async throws -> String {
        switch fact {
        case .term: "\(await stage.freshViews().map(\.term).max() ?? 0)"
        case .revision: "\(await stage.freshViews().map(\.revision).max() ?? 0)"
        case .nextRevision: "\((await stage.freshViews().map(\.revision).max() ?? 0) + 1)"
        case .folder: try processes.folder()
        case .output: state.withLock(\.output)
        case .lastWord: String(state.withLock(\.output).split(separator: " ").last ?? "")
        case .ctl: ctlCommand
        case .voters: listed(try await election().supporters)
        case .firstToNotice: try await election().notice.map { name($0.node) } ?? "no node"
        case .sign: try await election().notice.map { $0.isByTimer ? "its timer" : "a closed connection" } ?? "a transfer"
        case .outage:
            try await election { $0.record.outage != nil }.record.outage.map {
                $0.exact.map { ScenarioText.milliseconds($0.milliseconds) } ?? $0.text
            } ?? ""
        }
    }

    /// The election of the present leader.
    private func election(_ isComplete: (Election) -> Bool = { _ in true }) async throws -> Election {
        var found: Election?
        try await until("until the nodes have reported the election", Self.reportMilliseconds) {
            var term = self.stage.views().agreedLeader?.term
            if let explained = self.state.withLock(\.explainedTerm), explained.during == term { term = explained.term }
            found = self.stage.log.facts.elections.elections.last { $0.term == term && !$0.isOutline }
            return found.map(isComplete) ?? false
        }
        return found!
    }
}
