import NIOCore
import NIOPosix
import Server
import Testing

@Suite struct ChosenPortTests {
    /// Without `SO_REUSEADDR`, a bind fails on each port that the system would not choose.
    @Test func aNodeKeepsItsPortsWhileItIsDown() async throws {
        try await withCluster { cluster in
            let place = cluster.nodes[0]
            await cluster.kill(place.id)
            for port in [place.peerURL.port, place.clientURL.port] {
                let rival = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                let listener = try? await rival.bind(host: "127.0.0.1", port: port).get()
                #expect(listener == nil)
                try await listener?.close()
            }
            try await cluster.start(place.id)
            #expect(cluster.nodes == [place])
        }
    }
}
