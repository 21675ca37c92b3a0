import Base
import Foundation
import NIOCore
import NIOPosix
import QuarterdeckHTTP
import QuarterdeckModel
import QuarterdeckTestSupport
import Synchronization
import Testing

@testable import QuarterdeckBackup

@Suite struct BackupMetricsTests {
    @Test func aNewTimelineForgetsTheOldRevisionAndClusterID() throws {
        let scratch = try Scratch(), now = Moment(milliseconds: 1_000)
        let board = BackupBoard(cluster: 7, target: "there", isRunning: true, folder: scratch.file("state"))
        board.update { $0.state.changes = BackupState.Reach(revision: Revision(56), at: now) }
        board.begin(Timeline(cluster: 8, start: now))
        #expect(!BackupMetrics.text(board.now, at: now).contains("quarterdeck_backup_revision"))
        #expect(board.now.cluster == 8 && !board.now.describes(Timeline(cluster: 7, start: now)))
    }

    /// Each would keep a descriptor that the backup needs.
    @Test func silentConnectionsAreClosed() async throws {
        let scratch = try Scratch()
        let board = BackupBoard(cluster: 7, target: "there", isRunning: true, folder: scratch.file("state"))
        let place = Mutex("")
        let address = try #require(HTTPListener.Address("127.0.0.1:0"))
        let server = Task { try await BackupMetrics.serve(board, at: address, patience: .milliseconds(200)) { found in place.withLock { $0 = found } } }
        defer { server.cancel() }
        try await eventually("the listener") { place.withLock { !$0.isEmpty } }
        let port = try #require(HTTPListener.Address(place.withLock { $0 })?.port)

        func connect(_ text: String) async throws -> (channel: any Channel, said: Said) {
            let said = Said()
            let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .channelInitializer { channel in channel.eventLoop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(said) } }
                .connect(host: "127.0.0.1", port: port).get()
            if !text.isEmpty { try await channel.writeAndFlush(ByteBuffer(string: text)).get() }
            return (channel, said)
        }
        for text in ["", "GET /metr"] {
            let silent = try await connect(text).channel
            try await eventually("the end of a connection that brought \"\(text)\"") { !silent.isActive }
        }
        let page = try await connect("GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n")
        try await eventually("the metrics") { page.said.text.withLock { $0.contains("\nquarterdeck_backup_failing 0\n") } }
        let other = try await connect("GET / HTTP/1.1\r\nHost: x\r\n\r\n")
        try await eventually("the refusal") { other.said.text.withLock { $0.hasPrefix("HTTP/1.1 404 ") } }
    }

    /// The bytes that the server has sent.
    private final class Said: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        let text = Mutex("")

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let part = String(buffer: unwrapInboundIn(data))
            text.withLock { $0 += part }
        }
    }
}
