import Client
import QuarterdeckHTTP
import QuarterdeckPlatform
import QuarterdeckSystem

/// The registry for etcd before 3.6, whose `--discovery https://host/TOKEN` speaks etcd's old v2 API, as discovery.etcd.io does. It keeps nothing
/// itself: everything is in the cluster behind it, so that there may be several of it, and one may be started anew at any time.
package struct DiscoveryService: Sendable {
    /// A directory or a key of the v2 API.
    private struct Node: Encodable {
        var key: String
        var value: String?
        var dir: Bool?
        var nodes: [Node]?
        var modifiedIndex: Int64
        var createdIndex: Int64
    }

    private struct Answer: Encodable {
        var action: String
        var node: Node
    }

    private struct Refusal: Encodable {
        var errorCode: Int
        var message: String
        var cause: String
        var index: Int64
    }

    /// Who waits longer gets an empty answer, and asks again: a connection that is dead is noticed by that.
    private static let waitLimit = Duration.seconds(240)
    private static let valueLimitBytes = 16 << 10
    private static let surplusLimit = 16

    private let discovery: DiscoveryClient
    private let remark: @Sendable (String) -> Void
    /// What tokens are told to begin with: `https://discovery.example`; nil: how the service was reached.
    private let publicURL: String?
    private let isEncrypted: Bool

    /// - Parameter remark: hears what is asked for and refused. One line.
    package init(_ discovery: DiscoveryClient, publicURL: String?, isEncrypted: Bool, remark: @escaping @Sendable (String) -> Void) {
        self.discovery = discovery
        self.publicURL = publicURL
        self.isEncrypted = isEncrypted
        self.remark = remark
    }

    package func answer(_ question: HTTPQuestion) async -> HTTPAnswer {
        // Members that asked for `/_etcd/registry/TOKEN` in their URL, as etcd's own documentation has it.
        var parts = question.path.split(separator: "/").map(String.init)
        for prefix in [["v2", "keys"], ["_etcd", "registry"]] where parts.starts(with: prefix) { parts.removeFirst(prefix.count) }
        do {
            switch (question.method, parts.count) {
            case ("GET", 1) where parts[0] == "new": return try await new(question)
            case ("GET", 1) where parts[0] == "health": return HTTPAnswer(200, "OK\n")
            case ("GET", 0): return HTTPAnswer(200, "Where the first members of etcd clusters find each other: /new?size=3 makes a URL for --discovery.\n")
            case ("GET", 3) where parts[1...] == ["_config", "size"]: return try await size(parts[0], question)
            case ("GET", 1), ("GET", 2):
                guard DiscoveryClient.isToken(parts[0]) else { break }
                if question.fields["wait"] == "true" { return try await wait(parts[0], parts.dropFirst().first, question) }
                return try await list(parts[0], parts.dropFirst().first, question)
            case ("PUT", 2): return try await register(parts[0], parts[1], question)
            default: break
            }
            return HTTPAnswer(404, "There is nothing here but tokens: /new?size=3 makes one.\n")
        } catch {
            if !(error is CancellationError) { remark("\(question.method) \(question.path): \(error)") }
            return refuse(500, 300, "Raft Internal Error", "\(error)")
        }
    }

    // MARK: Questions

    private func new(_ question: HTTPQuestion) async throws -> HTTPAnswer {
        guard let size = Int(question.fields["size"] ?? "3"), (1...DiscoveryClient.largestSize).contains(size) else {
            return HTTPAnswer(400, "size: a number from 1 to \(DiscoveryClient.largestSize)\n")
        }
        let host = question.headers["host"] ?? ""
        guard let url = publicURL ?? (host.isEmpty ? nil : (isEncrypted ? "https://" : "http://") + host) else { return HTTPAnswer(400, "the request names no host\n") }
        let token = DiscoveryClient.newToken()
        try await discovery.make(token, size: size)
        remark("\(token): a cluster of \(size)")
        // Without an end of line: so it is pasted into a flag.
        return HTTPAnswer(200, url + "/" + token)
    }

    private func size(_ token: String, _ question: HTTPQuestion) async throws -> HTTPAnswer {
        guard let cluster = try await discovery.cluster(token) else { return missing(question) }
        return say("get", Node(key: "/\(token)/_config/size", value: "\(cluster.size)", modifiedIndex: cluster.revision, createdIndex: cluster.revision), cluster.readRevision)
    }

    private func list(_ token: String, _ id: String?, _ question: HTTPQuestion) async throws -> HTTPAnswer {
        guard let cluster = try await discovery.cluster(token) else { return missing(question) }
        let nodes = cluster.members.map { node($0, token) }
        guard let id else {
            return say("get", Node(key: "/\(token)", dir: true, nodes: nodes, modifiedIndex: cluster.revision, createdIndex: cluster.revision), cluster.readRevision)
        }
        guard let index = cluster.members.firstIndex(where: { $0.id == id }) else { return missing(question) }
        return say("get", nodes[index], cluster.readRevision)
    }

    private func wait(_ token: String, _ id: String?, _ question: HTTPQuestion) async throws -> HTTPAnswer {
        guard let revision = Int64(question.fields["waitIndex"] ?? "0") else { return refuse(400, 203, "The given index in POST form is not a number", "waitIndex") }
        let found: DiscoveryClient.Member? = try await withThrowingTaskGroup(of: DiscoveryClient.Member?.self) { group in
            group.addTask { try await discovery.next(in: token, from: revision, id: id) }
            group.addTask {
                try await Task.sleep(for: DiscoveryService.waitLimit)
                return nil
            }
            defer { group.cancelAll() }
            return try await group.next() ?? nil
        }
        guard let found else { return HTTPAnswer(200, "") }
        return say("create", node(found, token), found.revision)
    }

    private func register(_ token: String, _ id: String, _ question: HTTPQuestion) async throws -> HTTPAnswer {
        // Members write themselves down, and nothing else.
        guard let cluster = try await discovery.cluster(token) else { return missing(question) }
        guard UInt64(id, radix: 16) != nil, let text = question.fields["value"], text.contains("="), text.utf8.count <= DiscoveryService.valueLimitBytes else {
            return refuse(400, 210, "Invalid POST form", "a member's ID, and value=NAME=URL")
        }
        // Members look whether there is room before they come: only some that look at the same time are too many.
        guard cluster.members.count < cluster.size + DiscoveryService.surplusLimit else { return refuse(403, 110, "The cluster is full", "/\(token)/\(id)", cluster.readRevision) }
        guard let member = try await discovery.register(id, text, in: token) else { return refuse(412, 105, "Key already exists", "/\(token)/\(id)", cluster.readRevision) }
        remark("\(token): \(text) (\(cluster.members.count + 1) of \(cluster.size))")
        return say("create", node(member, token), member.revision, status: 201)
    }

    // MARK: Answers

    private func node(_ member: DiscoveryClient.Member, _ token: String) -> Node {
        Node(key: "/\(token)/\(member.id)", value: member.text, modifiedIndex: member.revision, createdIndex: member.revision)
    }

    private func say(_ action: String, _ node: Node, _ index: Int64, status: Int = 200) -> HTTPAnswer { json(status, Answer(action: action, node: node), index) }

    private func missing(_ question: HTTPQuestion) -> HTTPAnswer { refuse(404, 100, "Key not found", question.path) }

    private func refuse(_ status: Int, _ code: Int, _ message: String, _ cause: String, _ index: Int64 = 0) -> HTTPAnswer {
        json(status, Refusal(errorCode: code, message: message, cause: cause, index: index), index)
    }

    private func json(_ status: Int, _ value: some Encodable, _ index: Int64) -> HTTPAnswer {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let text = (try? encoder.encode(value)).map { String(decoding: $0, as: UTF8.self) } ?? "{}"
        return HTTPAnswer(status, text + "\n", type: "application/json", headers: ["X-Etcd-Index": "\(index)"])
    }
}
