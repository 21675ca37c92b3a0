import NIOCore
import NIOHTTP1
import NIOPosix

/// One plain HTTP request to a port of 127.0.0.1, on a connection of its own.
package enum LoopbackRequest {
    private static let answerLimitBytes = 4 << 20

    /// - Parameter limit: for the whole exchange.
    /// - Throws: NIO's errors.
    package static func send(_ question: HTTPQuestion, port: Int, limit: Duration) async throws -> HTTPAnswer {
        let connection = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connect(host: "127.0.0.1", port: port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.addHTTPClientHandlers()
                    try pipeline.addHandler(NIOHTTPClientResponseAggregator(maxContentLength: answerLimitBytes))
                    return try NIOAsyncChannel<NIOHTTPClientResponseFull, HTTPClientRequestPart>(
                        wrappingChannelSynchronously: channel)
                }
            }
        let channel = connection.channel
        let timer = channel.eventLoop.scheduleTask(in: TimeAmount(limit)) { channel.close(promise: nil) }
        defer { timer.cancel() }
        var headers = HTTPHeaders(question.headers.map { ($0.key, $0.value) })
        headers.add(name: "Host", value: "127.0.0.1:\(port)")
        headers.add(name: "Content-Length", value: "\(question.body.utf8.count)")
        let method = HTTPMethod(rawValue: question.method)
        let head = HTTPRequestHead(version: .http1_1, method: method, uri: question.path, headers: headers)
        return try await connection.executeThenClose { answers, requests in
            try await requests.write(contentsOf: [
                .head(head), .body(.byteBuffer(ByteBuffer(string: question.body))), .end(nil),
            ])
            for try await answer in answers {
                return HTTPAnswer(Int(answer.head.status.code), answer.body.map { String(buffer: $0) } ?? "")
            }
            throw ChannelError.eof
        }
    }
}
