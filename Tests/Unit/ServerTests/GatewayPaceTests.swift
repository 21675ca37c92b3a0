import NIOCore
import NIOPosix
import Testing

@testable import Server

@Suite struct GatewayPaceTests {
    @Test func largeAnswersTakeTurnsAndSmallOnesDoNotWait() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let done = loop.makePromise(of: [Int].self)
        loop.execute {
            let pace = GatewayPace()
            var order: [Int] = []
            func translate(_ link: Int, pieces: Int) {
                var left = pieces
                while left > 0, pace.admits(GatewayPace.bytesPerTurn) {
                    order.append(link)
                    left -= 1
                }
                if left > 0 { pace.wait(on: loop) { translate(link, pieces: left) } }
                if order.count == 6 { done.succeed(order) }
            }
            translate(1, pieces: 3)
            translate(2, pieces: 2)
            if pace.admits(GatewayPace.smallBytes) { order.append(0) }
        }
        #expect(try await done.futureResult.get() == [1, 0, 1, 2, 1, 2])
    }
}
