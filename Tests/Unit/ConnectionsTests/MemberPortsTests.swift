import Client
import Testing

@testable import QuarterdeckConnections

@Suite struct MemberPortsTests {
    @Test func theLoopbackPortStandsInOnlyWhileItAloneResponds() async throws {
        let (outer, inner) = (try Endpoint("https://10.0.0.1:2379"), try Endpoint("https://node1.localhost:2379"))
        let ports = MemberPorts(loopbacks: [outer.address: inner])
        func probe(serving: [Endpoint]) async -> Outcome<Endpoint> {
            await ports.probe(outer) { serving.contains($0) ? .success($0) : .noResponse(Silence(.unknown, $0.text)) }
        }
        #expect(await probe(serving: [outer, inner]).value == outer && ports[outer] == outer)
        #expect(await probe(serving: [inner]).value == inner && ports[outer] == inner)
        #expect(await probe(serving: []).failure == outer.text && ports[outer] == outer)
        #expect(await probe(serving: [outer, inner]).value == outer)
    }
}
