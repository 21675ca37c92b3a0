import QuarterdeckHTTP
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform

/// Answers the requests of a playground's HTTP interface for faults.
package struct FaultInterface: Sendable {
    package let token: String
    private let network: PlaygroundNetwork
    private let host: any NodeHost
    private let board: FaultBoard
    private let survey: PlaygroundNodes
    private let director: FaultDirector
    private let isReadOnly: Bool

    /// - Parameter network: gives the endpoints in the status.
    package init(
        host: any NodeHost, board: FaultBoard, survey: PlaygroundNodes, isReadOnly: Bool,
        token: String = PlaygroundCredentials.secret(), network: PlaygroundNetwork = .loopback
    ) {
        self.token = token
        self.network = network
        self.host = host
        self.board = board
        self.survey = survey
        self.isReadOnly = isReadOnly
        director = FaultDirector(host: host, board: board, survey: survey)
    }

    package func answer(_ question: HTTPQuestion) async -> HTTPAnswer {
        guard hasToken(question) else {
            return refusal(401, "send the header Authorization: Bearer $\(PlaygroundAccess.Control.tokenVariable)")
        }
        do {
            switch (question.method, question.path) {
            case ("GET", "/status"): return json(200, await status())
            case ("GET", "/console"): return json(200, await guestView())
            case ("POST", _) where isReadOnly: return refusal(403, "this playground is read-only")
            case ("POST", "/fault"): return try await perform(phrase: question.body)
            case ("POST", "/console"):
                let order = try JSONDecoder().decode(GuestOrder.self, from: Data(question.body.utf8))
                return json(200, ControlResult(result: try await perform(order)))
            default: return refusal(404, "there are GET /status, and POST /fault with a phrase such as: kill leader")
            }
        } catch {
            return refusal(409, "\(error)")
        }
    }

    /// Takes the same time wherever the first wrong byte is.
    private func hasToken(_ question: HTTPQuestion) -> Bool {
        let (sent, wanted) = ((question.headers["authorization"] ?? "").utf8, ("Bearer " + token).utf8)
        return sent.count == wanted.count && zip(sent, wanted).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }

    private func perform(phrase: String) async throws -> HTTPAnswer {
        let order: FaultOrder
        do {
            order = try FaultGrammar.order(phrase, nodeCount: host.nodes.count, names: Set(host.nodes.map(\.name)))
        } catch {
            return refusal(400, "\(error)")
        }
        return json(200, ControlResult(result: try await director.perform(order)))
    }

    private func perform(_ order: GuestOrder) async throws -> String {
        switch order {
        case .add(let fault, let milliseconds): try await board.add(fault, milliseconds: milliseconds)
        case .heal(let fault): try await board.heal(fault)
        case .healAll: try await board.healAll()
        case .restart(let node): try await board.restart(node)
        }
    }

    private func status() async -> PlaygroundStatus {
        let views = await survey.freshViews()
        let faults = await board.active
        return PlaygroundStatus(
            leader: views.agreedLeader.map { host.name(of: $0.id) },
            nodes: host.nodes.compactMap { node in
                guard let view = views.first(where: { $0.id == node.id }) else { return nil }
                let endpoint = host.credentials.url(of: node, in: network, isBare: true)
                return .init(name: node.name, endpoint: endpoint, state: "\(view.process)")
            },
            faults: faults.map {
                let remark = board.remark(on: $0.fault)
                return .init(number: $0.id, text: FaultText.line($0.fault, host.name) + remark, matches: remark.isEmpty)
            })
    }

    private func guestView() async -> GuestView {
        let faults = await board.active
        return GuestView(
            nodes: host.nodes, statuses: host.statuses(), faults: faults, support: host.faultSupport,
            engine: host.engine)
    }

    private func refusal(_ status: Int, _ reason: String) -> HTTPAnswer { json(status, ControlResult(error: reason)) }

    private func json(_ status: Int, _ value: some Encodable) -> HTTPAnswer {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let text = String(decoding: (try? encoder.encode(value)) ?? Data(), as: UTF8.self)
        return HTTPAnswer(status, text + "\n", type: "application/json")
    }
}
