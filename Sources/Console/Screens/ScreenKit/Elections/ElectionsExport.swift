import Base
import QuarterdeckModel
import QuarterdeckMonitoring

extension ClusterReader {
    /// All elections as one JSON document: for a paper, a bug report, another program. Times in microseconds.
    package var electionsDocument: String {
        var out = IndentedJSONWriter()
        out.object {
            $0.member("format", "quarterdeck elections")
            $0.member("version", 1)
            $0.member("cluster", cluster.name)
            if let version = cluster.serverVersion { $0.member("server", version) }
            $0.array("nodes") { list in
                for member in cluster.members {
                    list.element { $0.object { $0.member("id", Format.hex(member.id)); $0.member("name", member.name) } }
                }
            }
            $0.array("elections") { list in
                for election in elections.elections { list.element { $0.object { write(election, to: &$0) } } }
            }
        }
        return out.text + "\n"
    }

    private func write(_ election: Election, to out: inout IndentedJSONWriter) {
        func name(_ id: MemberID?) -> String? { id.map(self.name(of:)) }
        let record = election.record
        out.member("number", Int64(election.number))
        out.member("atMicroseconds", election.lostAt.microseconds)
        out.member("fromTerm", election.fromTerm.map { Int64(clamping: $0.rawValue) })
        out.member("term", Int64(clamping: election.term.rawValue))
        out.member("previousLeader", name(election.previous))
        out.member("leader", name(election.leader))
        out.member("cause", election.causeText)
        if let quote = record.quote { out.member("logged", quote.text) }
        if let isHandOver = record.isHandOver { out.member("handOver", isHandOver) }
        out.member("exact", !election.isOutline && (election.noLeader != nil || election.cause == .firstLeader))
        if election.isSlowed { out.member("slowMotion", true) }
        let tolerance = [record.noLeader, record.outage].compactMap { $0?.middle?.tolerance }.max()
        out.member("toleranceMicroseconds", tolerance == .zero ? nil : tolerance)
        let lists = [
            ("supporters", election.supporters), ("votedFor", election.votedFor), ("missingLogs", election.missingLogs),
        ]
        for (key, members) in lists { out.member(key, members.compactMap { name($0) }) }
        out.array("refusals") { list in
            for refusal in election.refusals {
                list.element {
                    $0.object {
                        $0.member("member", name(refusal.member))
                        $0.member("candidate", name(refusal.candidate))
                        $0.member("preVote", refusal.isPreVote)
                        $0.member("reason", refusal.reason)
                    }
                }
            }
        }
        out.member("votes", election.votes > 0 ? Int64(election.votes) : nil)
        out.member("voters", election.voters > 0 ? Int64(election.voters) : nil)
        out.member("splitVotes", Int64(election.splitVotes))
        out.object("phases") { for phase in Election.Phase.allCases { $0.member(phase.key, election.duration(phase)) } }
        for (key, estimate) in [("noLeader", record.noLeader), ("noWrites", record.outage)] {
            out.member(key, estimate?.middle?.value)
            out.member(key + "AtLeast", estimate?.atLeast)
            out.member(key + "AtMost", estimate?.atMost)
        }
        out.member("untilFirstCommit", election.committedAt?.since(election.lostAt))
        if let clients = election.clients {
            out.object("clients") {
                $0.member("gap", record.outage?.middle?.value)
                $0.member("writes", Int64(clients.writes))
                $0.member("failed", Int64(clients.failed))
                $0.member("retried", Int64(clients.retried))
            }
        }
        if let check = election.check {
            out.object("acknowledgedWrites") {
                $0.member("checked", Int64(check.checked))
                $0.member("violations", Int64(check.lost))
            }
        }
        out.array("programs") { list in
            for harm in world.harm.account(of: election)?.programs ?? [] {
                list.element {
                    $0.object {
                        $0.member("program", harm.program)
                        $0.member("longestWait", harm.wait)
                        $0.member("failedCalls", Int64(harm.failedCount))
                        $0.member("text", harm.fact)
                    }
                }
            }
        }
        out.member("remark", election.remark)
        out.array("steps") { list in
            for step in elections.steps(of: election) {
                list.element { $0.object { $0.member("after", step.at.since(election.lostAt)); $0.member("what", step.text) } }
            }
        }
    }
}

/// Writes JSON, two blanks an indent. Members that are nil are left out.
struct IndentedJSONWriter {
    private(set) var text = ""
    private var depth = 0
    private var isFirst = true

    private mutating func next() {
        if !isFirst { text += "," }
        if depth > 0 { text += "\n" + String(repeating: "  ", count: depth) }
        isFirst = false
    }

    private mutating func nest(_ open: String, _ close: String, _ body: (inout IndentedJSONWriter) -> Void) {
        text += open
        depth += 1
        isFirst = true
        body(&self)
        depth -= 1
        if !isFirst { text += "\n" + String(repeating: "  ", count: depth) }
        isFirst = false
        text += close
    }

    mutating func object(_ body: (inout IndentedJSONWriter) -> Void) { nest("{", "}", body) }
    mutating func object(_ name: String, _ body: (inout IndentedJSONWriter) -> Void) { key(name); nest("{", "}", body) }
    mutating func array(_ name: String, _ body: (inout IndentedJSONWriter) -> Void) { key(name); nest("[", "]", body) }
    mutating func element(_ body: (inout IndentedJSONWriter) -> Void) { next(); body(&self) }

    private mutating func key(_ name: String) {
        next()
        text += JSONString.quoted(name) + ": "
    }

    mutating func member(_ name: String, _ value: Int64?) {
        guard let value else { return }
        key(name)
        text += String(value)
    }

    mutating func member(_ name: String, _ span: TimeSpan?) { member(name, span?.microseconds) }

    mutating func member(_ name: String, _ values: [String]) {
        key(name)
        text += "[" + values.map { JSONString.quoted($0) }.joined(separator: ", ") + "]"
    }

    mutating func member(_ name: String, _ value: Bool) {
        key(name)
        text += value ? "true" : "false"
    }

    mutating func member(_ name: String, _ value: String?) {
        guard let value else { return }
        key(name)
        text += JSONString.quoted(value)
    }
}
