import Base
import QuarterdeckModel
import QuarterdeckMonitoring

extension ClusterReader {
    /// All elections as one JSON document: for a paper, a bug report, another program. Times in microseconds.
    package var electionsDocument: String {
        let nodes: [String] = cluster.members.map { object([("id", text(Format.hex($0.id))), ("name", text($0.name))]) }
        let document: Members = [
            ("format", text("quarterdeck elections")),
            ("version", plain(1)),
            ("cluster", text(cluster.name)),
            ("server", text(cluster.serverVersion)),
            ("nodes", array(nodes)),
            ("elections", array(elections.elections.map { object(facts(of: $0) + costs(of: $0)) })),
        ]
        return object(document) + "\n"
    }

    private func facts(of election: Election) -> Members {
        func node(_ id: MemberID?) -> String? { text(id.map(name(of:))) }
        func nodes(_ ids: [MemberID]) -> String { "[" + ids.compactMap(node).joined(separator: ", ") + "]" }
        let record = election.record
        let tolerance = [record.noLeader, record.outage].compactMap { $0?.middle?.tolerance }.max()
        let refusals: [String] = election.refusals.map {
            object([
                ("member", node($0.member)), ("candidate", node($0.candidate)), ("preVote", plain($0.isPreVote)),
                ("reason", text($0.reason)),
            ])
        }
        return [
            ("number", plain(election.number)),
            ("atMicroseconds", plain(election.lostAt.microseconds)),
            ("fromTerm", plain(election.fromTerm.map { Int64(clamping: $0.rawValue) })),
            ("term", plain(Int64(clamping: election.term.rawValue))),
            ("previousLeader", node(election.previous)),
            ("leader", node(election.leader)),
            ("cause", text(election.causeText)),
            ("logged", text(record.quote?.text)),
            ("handOver", plain(record.isHandOver)),
            ("exact", plain(!election.isOutline && (election.noLeader != nil || election.cause == .firstLeader))),
            ("slowMotion", election.isSlowed ? plain(true) : nil),
            ("toleranceMicroseconds", tolerance == .zero ? nil : time(tolerance)),
            ("supporters", nodes(election.supporters)),
            ("votedFor", nodes(election.votedFor)),
            ("missingLogs", nodes(election.missingLogs)),
            ("refusals", array(refusals)),
            ("votes", election.votes > 0 ? plain(election.votes) : nil),
            ("voters", election.voters > 0 ? plain(election.voters) : nil),
            ("splitVotes", plain(election.splitVotes)),
            ("phases", object(Election.Phase.allCases.map { ($0.key, time(election.duration($0))) })),
        ]
    }

    private func costs(of election: Election) -> Members {
        func bounds(_ key: String, _ value: Estimate?) -> Members {
            [
                (key, time(value?.middle?.value)), (key + "AtLeast", time(value?.atLeast)),
                (key + "AtMost", time(value?.atMost)),
            ]
        }
        let clients: String? = election.clients.map {
            object([
                ("gap", time(election.record.outage?.middle?.value)), ("writes", plain($0.writes)),
                ("failed", plain($0.failed)), ("retried", plain($0.retried)),
            ])
        }
        let check = election.check.map { object([("checked", plain($0.checked)), ("violations", plain($0.lost))]) }
        let programs: [String] = (world.harm.account(of: election)?.programs ?? []).map {
            object([
                ("program", text($0.program)), ("longestWait", time($0.wait)), ("failedCalls", plain($0.failedCount)),
                ("text", text($0.fact)),
            ])
        }
        let steps: [String] = elections.steps(of: election).map {
            object([("after", time($0.at.since(election.lostAt))), ("what", text($0.text))])
        }
        let rest: Members = [
            ("untilFirstCommit", time(election.committedAt?.since(election.lostAt))),
            ("clients", clients),
            ("acknowledgedWrites", check),
            ("programs", array(programs)),
            ("remark", text(election.remark)),
            ("steps", array(steps)),
        ]
        return bounds("noLeader", election.record.noLeader) + bounds("noWrites", election.record.outage) + rest
    }
}

/// The members of an object, each with its value as JSON. Those that are nil are left out.
private typealias Members = [(name: String, value: String?)]

private func text(_ value: String?) -> String? { value.map { JSONString.quoted($0) } }
private func time(_ value: TimeSpan?) -> String? { plain(value?.microseconds) }
/// For a number or a truth value.
private func plain(_ value: (some LosslessStringConvertible)?) -> String? { value?.description }

private func array(_ elements: [String]) -> String { "[\(indented(elements))]" }

private func object(_ members: Members) -> String {
    "{\(indented(members.compactMap { name, value in value.map { "\(JSONString.quoted(name)): \($0)" } }))}"
}

/// Quoted texts have no line ends, so each one begins a line of the document.
private func indented(_ parts: [String]) -> String {
    parts.isEmpty ? "" : ("\n" + parts.joined(separator: ",\n")).replacing("\n", with: "\n  ") + "\n"
}
