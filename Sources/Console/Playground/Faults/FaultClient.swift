import QuarterdeckHTTP
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckProcesses

/// Uses the interface for faults of a playground in another process.
package struct FaultClient: FaultControl {
    package enum Failure: Error, CustomStringConvertible {
        /// The port is closed.
        case ended(String)
        /// The order may have been carried out.
        case noAnswer(String)
        /// The phrase cannot be read.
        case mistake(String)
        case refused(String)

        package var description: String {
            switch self {
            case .ended(let url): "the playground at \(url) has ended"
            case .noAnswer(let url): "the playground at \(url) did not answer: the order may have been carried out"
            case .mistake(let reason), .refused(let reason): reason
            }
        }
    }

    /// Seven nodes that restart in turn may need 40 s each.
    private static let orderLimit = Duration.seconds(300)
    private static let readLimit = Duration.seconds(5)

    private let control: PlaygroundAccess.Control

    package init(_ control: PlaygroundAccess.Control) { self.control = control }

    package func perform(phrase: String) async throws -> String { try await post("/fault", phrase) }
    package func status() async throws -> PlaygroundStatus { try await send(HTTPQuestion(path: "/status")) }
    package func guestView() async throws -> GuestView { try await send(HTTPQuestion(path: "/console")) }

    package func add(_ fault: Fault, milliseconds: Int64?, by: String) async throws -> String {
        try await perform(.add(fault, milliseconds: milliseconds))
    }

    package func heal(_ fault: Fault) async throws -> String { try await perform(.heal(fault)) }
    package func healAll() async throws -> String { try await perform(.healAll) }
    package func restart(_ node: MemberID) async throws -> String { try await perform(.restart(node)) }

    private func perform(_ order: GuestOrder) async throws -> String {
        try await post("/console", String(decoding: JSONEncoder().encode(order), as: UTF8.self))
    }

    private func post(_ path: String, _ body: String) async throws -> String {
        var question = HTTPQuestion(method: "POST", path: path)
        question.body = body
        let answer: ControlResult = try await send(question)
        return answer.result ?? ""
    }

    private func send<Answer: Decodable>(_ question: HTTPQuestion) async throws -> Answer {
        var question = question
        question.headers["Authorization"] = "Bearer " + control.token
        let limit = question.method == "POST" ? Self.orderLimit : Self.readLimit
        let answer: HTTPAnswer
        do {
            answer = try await LoopbackRequest.send(question, port: control.port, limit: limit)
        } catch {
            try Task.checkCancellation()
            let hasEnded = !LoopbackPort.isListening(control.port)
            throw hasEnded ? Failure.ended(control.url) : Failure.noAnswer(control.url)
        }
        let body = Data(answer.body.utf8)
        if answer.status == 200, let value = try? JSONDecoder().decode(Answer.self, from: body) { return value }
        if answer.status == 401 { throw Failure.refused("the playground at \(control.url) has another token") }
        let reason = (try? JSONDecoder().decode(ControlResult.self, from: body))?.error
        let text = reason ?? "\(control.url) does not answer as a playground of this version"
        throw answer.status == 400 ? Failure.mistake(text) : Failure.refused(text)
    }
}
