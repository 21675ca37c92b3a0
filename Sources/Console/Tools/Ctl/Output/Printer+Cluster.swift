import Base
import Client
import QuarterdeckWire

extension Printer {
    func print(_ answer: PBMemberListResponse) throws(Failure) {
        if isHex, format == .json { return output.line(Printer.hexJSON(answer)) }
        if whole(answer) { return }
        let rows = answer.members.map { member in
            [
                String(member.id, radix: 16), member.name.isEmpty ? "unstarted" : "started", member.name, member.peerUrls.joined(separator: ","),
                member.clientUrls.joined(separator: ","), "\(member.isLearner)",
            ]
        }
        if self.rows(["ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"], rows) { return }
        header(answer.header)
        for member in answer.members {
            field("ID", member.id)
            field("Name", GoText.quoted(member.name))
            for url in member.peerUrls { field("PeerURL", GoText.quoted(url)) }
            for url in member.clientUrls { field("ClientURL", GoText.quoted(url)) }
            field("IsLearner", member.isLearner)
            output.line()
        }
    }

    /// With the names of etcdctl 3.5, capitals and all. The term is decimal, as since 3.5.3: hexadecimal digits without quotes are not JSON.
    private static func hexJSON(_ answer: PBMemberListResponse) -> String {
        func hex(_ number: UInt64) -> String { String(number, radix: 16) }
        func list(_ urls: [String]) -> String { urls.isEmpty ? "null" : GoJSON.array(urls.map(GoJSON.quoted)) }
        let header = "{\"cluster_id\":\"\(hex(answer.header.clusterID))\",\"member_id\":\"\(hex(answer.header.memberID))\",\"raft_term\":\(answer.header.raftTerm)}"
        let members = answer.members.map {
            "{\"ID\":\"\(hex($0.id))\",\"name\":\(GoJSON.quoted($0.name)),\"peerURLs\":\(list($0.peerUrls)),\"clientURLS\":\(list($0.clientUrls))}"
        }
        return "{\"header\":\(header)" + (members.isEmpty ? "" : ",\"members\":" + GoJSON.array(members)) + "}"
    }

    func print(_ answer: PBAlarmResponse) throws(Failure) {
        let names: [PBAlarmType: String] = [.none: "NONE", .nospace: "NOSPACE", .corrupt: "CORRUPT"]
        func name(_ alarm: PBAlarmMember) -> String { names[alarm.alarm] ?? "\(alarm.alarm.rawValue)" }
        try write(answer, answer.header) {
            for alarm in answer.alarms {
                let member = alarm.memberID == 0 ? "" : "memberID:\(alarm.memberID) "
                output.line(member + (alarm.alarm == .none ? "" : "alarm:\(name(alarm)) "))
            }
        } fields: {
            for alarm in answer.alarms {
                field("MemberID", alarm.memberID)
                field("AlarmType", name(alarm))
                output.line()
            }
        }
    }
}

/// What an endpoint answered.
struct EndpointAnswer<Answer: Sendable>: Sendable {
    /// As it was given.
    var endpoint: String
    var answer: Answer
}

struct Health: Sendable {
    var isHealthy: Bool
    var took: TimeSpan
    var error = ""
}

extension Printer {
    /// A list of our own making: there is no message of it.
    private func list(_ json: @autoclosure () -> [String]) throws(Failure) -> Bool {
        switch format {
        case .json: output.line(GoJSON.array(json()))
        case .yaml: output.write(YAMLText.text(json: GoJSON.array(json())).utf8)
        case .protobuf: throw unsupported
        case .simple, .fields, .table: return false
        }
        return true
    }

    func print(_ answers: [EndpointAnswer<Health>]) throws(Failure) {
        let done = try list(
            answers.map {
                GoJSON.object([
                    "endpoint": GoJSON.quoted($0.endpoint), "health": "\($0.answer.isHealthy)", "took": GoJSON.quoted(GoText.duration($0.answer.took)),
                    "error": $0.answer.error.isEmpty ? nil : GoJSON.quoted($0.answer.error),
                ])
            })
        if done { return }
        switch format {
        case .simple:
            for health in answers {
                if health.answer.error.isEmpty {
                    output.line("\(health.endpoint) is healthy: successfully committed proposal: took = \(GoText.duration(health.answer.took))")
                } else {
                    output.complain("\(health.endpoint) is unhealthy: failed to commit proposal: \(health.answer.error)")
                }
            }
        case .table:
            _ = rows(["endpoint", "health", "took", "error"], answers.map { [$0.endpoint, "\($0.answer.isHealthy)", GoText.duration($0.answer.took), $0.answer.error] })
        default:
            for health in answers {
                field("Endpoint", GoText.quoted(health.endpoint))
                field("Health", health.answer.isHealthy)
                field("Took", GoText.duration(health.answer.took))
                field("Error", health.answer.error)
                output.line()
            }
        }
    }

    func print(_ answers: [EndpointAnswer<PBStatusResponse>]) throws(Failure) {
        if try list(answers.map { "{\"Endpoint\":\(GoJSON.quoted($0.endpoint)),\"Status\":\($0.answer.plainJSON)}" }) { return }
        let rows = answers.map { status in
            let answer = status.answer
            return [
                status.endpoint, String(answer.header.memberID, radix: 16), answer.version, DecimalBytes.text(UInt64(clamping: answer.dbSize)),
                "\(answer.leader == answer.header.memberID)",
                "\(answer.isLearner)", "\(answer.raftTerm)", "\(answer.raftIndex)", "\(answer.raftAppliedIndex)", answer.errors.joined(separator: ", "),
            ]
        }
        let heads = ["endpoint", "ID", "version", "db size", "is leader", "is learner", "raft term", "raft index", "raft applied index", "errors"]
        if self.rows(heads, rows) { return }
        for status in answers {
            let answer = status.answer
            header(answer.header)
            field("Version", GoText.quoted(answer.version))
            field("DBSize", answer.dbSize)
            field("Leader", answer.leader)
            field("IsLearner", answer.isLearner)
            field("RaftIndex", answer.raftIndex)
            field("RaftTerm", answer.raftTerm)
            field("RaftAppliedIndex", answer.raftAppliedIndex)
            field("Errors", "[" + answer.errors.joined(separator: " ") + "]")
            field("Endpoint", GoText.quoted(status.endpoint))
            output.line()
        }
    }

    func print(_ answers: [EndpointAnswer<PBHashKVResponse>]) throws(Failure) {
        if try list(answers.map { "{\"Endpoint\":\(GoJSON.quoted($0.endpoint)),\"HashKV\":\($0.answer.plainJSON)}" }) { return }
        if rows(["endpoint", "hash"], answers.map { [$0.endpoint, "\($0.answer.hash)"] }) { return }
        for hash in answers {
            header(hash.answer.header)
            field("Endpoint", GoText.quoted(hash.endpoint))
            field("Hash", hash.answer.hash)
            output.line()
        }
    }
}
