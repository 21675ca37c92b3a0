import Algorithms
import QuarterdeckModel

/// The next step where no evidence names a cause: the members' newest errors, and one command that gets more evidence.
struct Inquiry {
    let cluster: ClusterState
    /// The members that the trouble is about. Empty: they are not known.
    let members: [MemberVerdict]

    private func settings(of member: MemberVerdict) -> ExpectedMember? {
        cluster.survey?.members.first { $0.name == member.name }
    }

    /// Of the first member that has any.
    var quotes: [String] {
        let all: [[String]] = members.map { member in
            // Any client can cause a rejection. It concerns us only if our own handshake fails.
            let errors = member.trouble?.errors?.filter {
                member.failsHandshake || !$0.text.contains("client endpoint")
            }
            return (errors ?? []).map { "\(member.name) logs: \"\($0.text)\"." }
        }
        return all.first { !$0.isEmpty } ?? []
    }

    /// Opens the members' nodes, or else looks at the first of them. nil: there is no such command.
    var command: String? {
        guard cluster.kind == .attached else { return nil }
        return attachment ?? members.lazy.compactMap { settings(of: $0)?.inspection }.first
    }

    /// It ends with the command, so that a full stop is not copied.
    var text: String {
        if let command { return "To see more: \(command)" }
        let names = members.isEmpty ? "the members" : Format.list(members.map(\.name))
        if cluster.survey?.failures.isEmpty == false { return "ssh does not reach the node either." }
        let isRead = cluster.kind != .attached || members.contains { $0.trouble != nil }
        return "Read the log of \(names): " + (isRead ? "view 0." : "--logs FILE adds it to view 0.")
    }

    /// nil: all these nodes are open, or ssh has failed for them, or the members run on this machine.
    private var attachment: String? {
        guard let survey = cluster.survey else { return nil }
        guard survey.hosts == nil else {
            let listed = cluster.members.map { host(among: $0.peerURLs) }.filter { !$0.isEmpty && !$0.isLoopback }
            let hosts = listed.isEmpty ? survey.hosts ?? [] : listed.uniqued().sorted()
            return survey.command(adding: hosts.map { ($0, $0) })
        }
        let closed = members.filter { settings(of: $0)?.hasNode != true }
        guard !survey.nodes.isEmpty, closed.count > survey.failures.count else { return nil }
        return survey.command(
            adding: closed.map { member in
                let listed = cluster.members.first { $0.id == member.id }?.peerURLs
                let host = host(among: listed ?? settings(of: member)?.peerURLs)
                // A member that has not joined has only an ID.
                return (member.name == Format.hex(member.id) ? host : member.name, host)
            })
    }

    private func host(among urls: [String]?) -> String { (urls?.first?.hostPart ?? "").filter { !"[]".contains($0) } }
}
