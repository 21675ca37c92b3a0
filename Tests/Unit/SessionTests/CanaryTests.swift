import Base
import Client
import QuarterdeckLedger
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckPlayground
@testable import QuarterdeckSession

/// When the test writes start and end by themselves.
@Suite struct CanaryTests {
    /// Writes a key, and posts the client statistics as if another process had done that.
    private func writeAsProgram(_ session: PlaygroundSession) async throws {
        let client: EtcdClient = try session.client(of: session.leader)
        try await client.put("/program", "1")
        await client.close()
        var report: LedgerReport = try #require(session.host.clients).report(LedgerQuery())
        for index in report.programs.indices { report.programs[index].isConsole = false }
        session.mailbox.post(.clients(.reports([report])))
    }

    @Test func aFaultStartsNoTestWritesBesideTheShop() async throws {
        try await PlaygroundSession.run { session in
            let canary: Canary = session.runner.traffic.canary
            session.mailbox.post(.isShopOpen(true))
            try await session.add(.kill(session.followers[0]))
            #expect(!canary.isRunning)
            session.mailbox.post(.isShopOpen(false))
            try await session.perform { .healAllFaults($0) }
            try await session.wait("the test writes") { !session.canary.isEmpty }
        }
    }

    @Test func aProgramsWriteEndsOnlyTheAutomaticTestWrites() async throws {
        try await PlaygroundSession.run(nodes: 1) { session in
            let canary: Canary = session.runner.traffic.canary
            canary.arm()
            try await writeAsProgram(session)
            #expect(!canary.isWanted)
            canary.armForScenario()
            try await writeAsProgram(session)
            #expect(canary.isWanted)
            canary.disarm()
            try await session.perform { .setCanary($0, isOn: true) }
            try await writeAsProgram(session)
            #expect(canary.isWanted)
        }
    }

    @Test func theyEndDuringAnOutageAndTheirKeyIsDeletedAfterIt() async throws {
        try await PlaygroundSession.run(nodes: 1, electionMilliseconds: 1_000) { session in
            let id: MemberID = session.ids[0]
            let client: EtcdClient = try session.client(of: id)
            let canary: Canary = Canary(configuration: client.configuration, in: .started(), quiet: .seconds(2)) { _ in
            }
            func keyCount() async -> Int? {
                let query: RangeQuery = RangeQuery(.prefix(Key(Canary.prefix)), countOnly: true)
                return (try? await client.range(query)).map { Int($0.count) }
            }
            try await eventually("the key") {
                canary.arm()
                return await keyCount() == 1
            }
            canary.setHasLeader(false)
            try await session.host.kill(id)
            try await eventually("the end without a quorum") { !canary.isRunning }
            try await session.host.restart(id)
            canary.setHasLeader(true)
            try await eventually("the deletion") { await keyCount() == 0 }
            await client.close()
        }
    }
}
