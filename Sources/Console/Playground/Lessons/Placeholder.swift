import QuarterdeckModel
import QuarterdeckPlatform

/// `{{name}}` or `{{name of subject}}` in a text of a scenario. It is replaced by a fact of the running cluster.
enum Placeholder: Hashable {
    enum ClusterFact: String, CaseIterable {
        case term, revision, voters, outage, folder, output, ctl
        case firstToNotice = "first to notice"
        case nextRevision = "next revision"
        case lastWord = "last word"
        case sign = "noticed by"
    }

    enum NodeFact: String, CaseIterable { case term, log, id, leader, endpoint }
    enum KeyFact: String, CaseIterable { case value, version, revision, creation, lease }

    case cluster(ClusterFact)
    case nodes(Scenario.Selector)
    case node(NodeFact, Scenario.Selector)
    case key(KeyFact, String)
    case note(String)

    static let help =
        (ClusterFact.allCases.map(\.rawValue) + ["NODES"] + NodeFact.allCases.map { "\($0) of NODE" } + KeyFact.allCases.map { "\($0) of /KEY" }).joined(separator: ", ")
        + ", or a name from pick or note"

    /// - Parameters:
    ///   - picked, noted: the names that earlier steps have defined.
    init?(_ name: String, picked: some Collection<String>, noted: some Collection<String>) {
        func selector(_ text: String) -> Scenario.Selector? {
            FaultGrammar.role(text) ?? (picked.contains(text) ? .picked(text) : nil)
        }
        let parts = name.split(separator: " of ", maxSplits: 1).map(String.init)
        if let fact = ClusterFact(rawValue: name) {
            self = .cluster(fact)
        } else if noted.contains(name) {
            self = .note(name)
        } else if let nodes = selector(name) {
            self = .nodes(nodes)
        } else if parts.count == 2, parts[1].hasPrefix("/"), let fact = KeyFact(rawValue: parts[0]) {
            self = .key(fact, parts[1])
        } else if parts.count == 2, let fact = NodeFact(rawValue: parts[0]), let nodes = selector(parts[1]) {
            self = .node(fact, nodes)
        } else {
            return nil
        }
    }

    /// The placeholders of a text, with their braces, in order.
    static func places(in text: String) -> [(range: Range<String.Index>, name: String)] {
        var places: [(range: Range<String.Index>, name: String)] = [], rest = text[...]
        while let start = rest.firstRange(of: "{{"), let end = rest[start.upperBound...].firstRange(of: "}}") {
            places.append((start.lowerBound..<end.upperBound, rest[start.upperBound..<end.lowerBound].trimmed))
            rest = rest[end.upperBound...]
        }
        return places
    }
}
