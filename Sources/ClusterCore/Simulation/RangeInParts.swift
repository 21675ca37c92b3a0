import Base
import QuarterdeckAuth
import Replica
import Store

/// A range whose answer comes in parts: made so by the server (`rangeEncoded` and `goOn`), or asked for so by the client (`RangeStream`). The store moves on
/// between them, and the whole must be what it was at the first one.
final class RangeInParts {
    fileprivate enum Way {
        /// One snapshot for all parts, and what is left.
        case answer(maxBytes: Int, ReadGrant?, RangeRest?, SimulatedNode?, life: Int)
        /// A grant for each part.
        case stream(RangeStream, target: Int)
    }
    fileprivate var way: Way
    fileprivate var answer: [UInt8] = []
    fileprivate(set) var isFirst = true
    /// Who asks for each part.
    var credential = Credential.none
    fileprivate init(_ way: Way) { self.way = way }
}

extension ClientWorld {
    /// Some answers come in parts, and those in small ones.
    func parts(of range: RangeRequest) -> RangeInParts? {
        switch generator.next() % 4 {
        case 0: RangeInParts(.answer(maxBytes: Int(number(1...400)), nil, nil, nil, life: 0))
        case 1: RangeInParts(.stream(RangeStream(range), target: Int(number(1...200))))
        default: nil
        }
    }

    /// A read was granted.
    func take(_ grant: ReadGrant, _ token: RequestToken, from node: SimulatedNode, for client: SimulatedClient, _ simulation: Simulation) {
        guard let parts = client.parts else { return }
        defer { parts.isFirst = false }
        do throws(ServiceError) {
            let header = ResponseHeader()
            switch parts.way {
            case .answer(let maxBytes, _, _, _, _):
                try grant.auth.requirePermission(for: client.range, by: grant.callers[token])
                var writer = ByteWriter()
                let rest = try reading(grant) { reader throws(ServiceError) in
                    try grant.snapshot.rangeEncoded(client.range, header: header, maxBytes: maxBytes, reader: reader, into: &writer)
                }
                parts.answer = writer.bytes
                parts.way = .answer(maxBytes: maxBytes, grant, rest, node, life: node.life)
                rest == nil ? end(client, parts, simulation) : pause(client, simulation)
            case .stream(let stream, let target):
                try grant.auth.requirePermission(for: stream.rest, by: grant.callers[token])
                let (message, isLast) = try reading(grant) { reader throws(ServiceError) in
                    try stream.next(grant.snapshot, header, target: target, reader: reader)
                }
                parts.answer += ReadResponse.part(message) ?? []
                isLast ? end(client, parts, simulation) : pause(client, simulation)
            }
        } catch {
            // Later ones may find that a compaction was faster.
            if !parts.isFirst, error == .compacted { simulation.statistics.compactedStreams += 1 }
            answer(client, parts.isFirst ? .refused(error.message) : .unknown, simulation)
        }
    }

    func goOn(_ client: SimulatedClient, _ simulation: Simulation) {
        guard let parts = client.parts else { return }
        switch parts.way {
        case .answer(let maxBytes, let grant?, let rest?, let node?, let life):
            guard node.life == life, node.process != nil else { return finish(client, .unknown, simulation) }
            do throws(ServiceError) {
                var writer = ByteWriter()
                let next = try reading(grant) { reader throws(ServiceError) in try grant.snapshot.goOn(rest, maxBytes: maxBytes, reader: reader, into: &writer) }
                parts.answer += writer.bytes
                parts.way = .answer(maxBytes: maxBytes, grant, next, node, life: life)
                next == nil ? end(client, parts, simulation) : pause(client, simulation)
            } catch {
                // A disk may fail. But whatever the snapshot needs stays as long as it is used.
                if error.message.hasSuffix("is missing") { simulation.fail(Violation("whole-answer", "a part of a large answer cannot be read: \(error.message)"), node) }
                finish(client, .unknown, simulation)
            }
        case .answer: return
        case .stream(let stream, _):
            guard client.node.process != nil else { return finish(client, .unknown, simulation) }
            client.range = stream.rest
            send(.localRead, by: client, from: parts.credential, after: number(20_000...500_000), simulation)
        }
    }

    private func reading<R>(_ grant: ReadGrant, _ body: (any BackendReader) throws(ServiceError) -> R) throws(ServiceError) -> R {
        let reader: any BackendReader
        do { reader = try grant.backend.makeReader() } catch { throw ServiceError(.internal, "\(error)") }
        defer { reader.release() }
        return try body(reader)
    }

    /// Others are served first, now and then many.
    private func pause(_ client: SimulatedClient, _ simulation: Simulation) {
        simulation.schedule(.client(client, serial: client.serial, .goOn), after: number(20_000...(oneIn(4) ? 300_000_000 : 2_000_000)))
    }

    private func end(_ client: SimulatedClient, _ parts: RangeInParts, _ simulation: Simulation) {
        let outcome: Operation.Outcome =
            ReadResponse.range(parts.answer).map {
                .done(revision: $0.revision, found: $0.found, count: $0.count, succeeded: true)
            } ?? .refused("an answer that cannot be read")
        answer(client, outcome, simulation)
    }

    /// It travels: what the member has just learned, the judges hear only after its turn.
    private func answer(_ client: SimulatedClient, _ outcome: Operation.Outcome, _ simulation: Simulation) {
        simulation.schedule(.client(client, serial: client.serial, .done(outcome)), after: number(20_000...500_000))
    }
}
