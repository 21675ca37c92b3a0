import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import QuarterdeckTestSupport
import Testing

@testable import Server

struct BusyMemberTests {
    /// A compaction asks for one turn after the other. A timer or a resume adds a turn between them.
    @Test func aMemberReadsItsSocketsDuringBackgroundWork() async throws {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            let driver = try #require(bed.cluster.node(id)).driver
            let isBusy = NIOLockedValueBox(true)
            defer { isBusy.withLockedValue { $0 = false } }
            let hasAccepted = NIOLockedValueBox(false)
            let listener = try await ServerBootstrap(group: driver.loop).childChannelInitializer { channel in
                hasAccepted.withLockedValue { $0 = true }
                return channel.close()
            }.bind(host: "127.0.0.1", port: 0).get()
            defer { listener.close(promise: nil) }

            try await driver.loop.submit {
                driver.afterEachTurn { driver in
                    let endOfStep = NIODeadline.now() + .milliseconds(1)
                    while NIODeadline.now() < endOfStep {}
                    driver.scheduleTurn()
                    return !isBusy.withLockedValue { $0 }
                }
                for isPaused in [true, false, true, false] { driver.setPaused(isPaused) }
            }.get()

            let address = try #require(listener.localAddress)
            ClientBootstrap(group: driver.loop).connect(to: address).whenSuccess { $0.close(promise: nil) }
            #expect(await eventually(within: .seconds(30)) { hasAccepted.withLockedValue { $0 } })
        }
    }
}
