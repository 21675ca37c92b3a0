import Base
import Client
import Foundation
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSession
import QuarterdeckTestNeeds
import QuarterdeckTestSession
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestServers

@Suite(.needs, .serialized, .enabled(if: RealEtcd.binary != nil)) struct SessionEndTests {
    /// Every task of a session holds the session or its mailbox. If both are freed, none of them runs any more.
    @Test func nothingOfASessionRunsAfterItHasStopped() async throws {
        let etcds = try await RealEtcdGroup(1)
        defer { etcds.stop() }
        let left = try await useAndStop(etcds.endpoints)
        try await eventually("the session and its mailbox to be freed") { left.session == nil && left.mailbox == nil }
    }

    private struct Remains {
        weak var session: ClusterSession?
        weak var mailbox: Mailbox?
    }

    private func useAndStop(_ endpoints: [String]) async throws -> Remains {
        let opened = try OpenedCluster(
            ClusterState(name: "c", kind: .attached), ConnectionOptions(endpoints: endpoints))
        let session = opened.runner
        session.start()
        session.perform(.followKeys([.everything], after: 1))
        session.perform(.scrapeMetrics(true))
        session.perform(.openWatch(WatchID(number: 1), target: .prefix(Key("")), fromRevision: nil))
        session.perform(.setCanary(RequestID(number: 1), isOn: true))
        session.perform(.setWorkload(RequestID(number: 2), settings: WorkloadSettings()))
        let commands = 300
        for number in 0..<commands {
            session.perform(.loadNames(RequestID(number: 0), NameRequest(KeyBounds(prefix: Key("/\(number)/")), limit: 10)))
        }
        var (pages, hasLoad) = (0, false)
        try await opened.mailbox.wait("all pages, and a sample of the workload") {
            for event in opened.mailbox.take() {
                if case .names = event { pages += 1 }
                if case .workload = event { hasLoad = true }
            }
            return pages == commands && hasLoad
        }
        await session.stop()
        return Remains(session: session, mailbox: opened.mailbox)
    }
}
