import Base
import Foundation
import NIOPosix
import QuarterdeckGRPC
import QuarterdeckTestSupport
import QuarterdeckWire
import Testing

@testable import Server

@Suite struct CurrentMetricsTests {
    private func metrics(_ bed: FaultTestBed) async throws -> [Substring: Int] {
        let request = "GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
        let port = bed.cluster.nodes[0].clientURL.port
        let page = try await RawConnection.exchange(port, group: MultiThreadedEventLoopGroup.singleton, request)
        var values: [Substring: Int] = [:]
        for line in page.split(separator: "\n") where line.hasPrefix("etcd_") {
            let words = line.split(separator: " ")
            values[words[0]] = Int(words[1])
        }
        return values
    }

    @Test func thePageCountsEveryCallThatWasAnswered() async throws {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            try await bed.write("first", at: id)
            let client = try await bed.client(id)
            let before = try await metrics(bed)
            var (grant, watch) = (PBLeaseGrantRequest(), PBWatchRequest())
            grant.ttl = 600
            watch.createRequest.key = Data("none".utf8)
            for round in 1...10 {
                #expect(try await bed.put("key \(round)", at: id).code == .ok)
                #expect(await client.call(.leaseGrant, grant.encoded()).status.code == .ok)
                let stream = client.start(.watch)
                stream.send(watch.encoded())
                _ = await stream.next()
                let now = try await metrics(bed)
                let names: [Substring] = [
                    "etcd_mvcc_put_total", "etcd_debugging_mvcc_keys_total", "etcd_debugging_mvcc_current_revision",
                    "etcd_debugging_lease_granted_total", "etcd_debugging_mvcc_watcher_total",
                    "etcd_debugging_mvcc_watch_stream_total",
                ]
                for name in names { #expect(now[name] == before[name].map { $0 + round }, "\(name)") }
            }
        }
    }
}
