import Base
import QuarterdeckTestNeeds
import QuarterdeckWire
import Testing

@testable import QuarterdeckGRPC

/// A client and a server talk in memory. The server's own observer is the reference for the sniffer between them.
@Suite(.needs) struct SnifferTests {
    private final class Transcript: GRPCCallObserver {
        /// By stream, since the sniffer sees an answer later than the server makes it.
        var lines: [StreamID: [String]] = [:]

        private func add(_ stream: StreamID, _ text: String, _ message: UnsafeRawBufferPointer? = nil) {
            lines[stream, default: []].append(text + (message.map { " \(CRC32C.checksum($0))" } ?? ""))
        }

        func introduce(userAgent: [UInt8]) { add(0, String(decoding: userAgent, as: UTF8.self)) }
        func received(_ message: UnsafeRawBufferPointer, on stream: StreamID) { add(stream, "received", message) }
        func sent(_ message: UnsafeRawBufferPointer, bytes: Int, on stream: StreamID) {
            add(-stream, "\(bytes)", message)
        }
        func answered(_ message: UnsafeRawBufferPointer, bytes: Int, on stream: StreamID) {
            add(stream, "\(bytes)", message)
        }
        func ended(_ stream: StreamID, _ code: StatusCode, _ message: String) { add(stream, "\(code) \(message)") }
        func cancelled(_ stream: StreamID) { add(stream, "cancelled") }

        func began(_ stream: StreamID, _ head: RequestHead, request: UnsafeRawBufferPointer?) {
            add(stream, "began \(head.method) \(head.token)", request)
        }
    }

    /// Echoes requests. It refuses a deletion, and never answers a transaction.
    private final class Peers: GRPCServerDelegate, GRPCClientDelegate {
        func session(
            _ session: GRPCServerSession, called stream: StreamID, _ head: RequestHead, request: UnsafeRawBufferPointer
        ) {
            if head.method == MethodID.deleteRange.rawValue { session.finish(stream, .notFound, "100 % größer") }
            if head.method == MethodID.put.rawValue { session.respondUnary(stream) { $0.write(request) } }
        }

        func session(_ session: GRPCServerSession, received message: UnsafeRawBufferPointer, on stream: StreamID) {
            session.sendMessage(stream, Array(message))
        }

        func session(_ session: GRPCServerSession, opened stream: StreamID, _ head: RequestHead) {}
        func session(_ session: GRPCServerSession, halfClosed stream: StreamID) { session.finish(stream, .ok) }
        func session(_ session: GRPCServerSession, cancelled stream: StreamID) {}
        func session(_ session: GRPCServerSession, drained stream: StreamID) {}
        func sessionReady(_ session: GRPCClientSession) {}
        func session(_ session: GRPCClientSession, received message: UnsafeRawBufferPointer, on stream: StreamID) {}
        func session(_ session: GRPCClientSession, finished stream: StreamID, _ status: CallStatus) {}
        func session(_ session: GRPCClientSession, goAway code: HTTP2ErrorCode, debug: String) {}
        func session(_ session: GRPCClientSession, pong payload: UInt64) {}
    }

    @Test(arguments: 1...10 as ClosedRange<UInt64>) func itSeesWhatTheServerSees(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        let (peers, expected, seen) = (Peers(), Transcript(), Transcript())
        let server = GRPCServerSession(methods: MethodTable(MethodID.table), delegate: peers)
        let client = GRPCClientSession(delegate: peers, authority: "test", isTLS: false, userAgent: "tester/1")
        let sniffer = GRPCSniffer(methods: server.methods, observer: seen)
        server.observer = expected
        func pass(from: HTTP2Session, to: HTTP2Session, _ sniff: (UnsafeRawBufferPointer) -> Void) throws -> Bool {
            var bytes: [UInt8] = []
            _ = try from.drainOutput { bytes += $0 }
            var rest = bytes[...]
            while !rest.isEmpty {
                let piece = rest.prefix([1, 7, 100, 40_000][Int(dice.next() % 4)])
                piece.withUnsafeBytes(sniff)
                rest = rest.dropFirst(piece.count)
            }
            try bytes.withUnsafeBytes { try to.receive($0) }
            return !bytes.isEmpty
        }
        func settle() throws {
            while try pass(from: client, to: server, sniffer.clientSent)
                || pass(from: server, to: client, sniffer.serverSent)
            {}
        }
        try settle()
        for _ in 0..<40 {
            let method = [MethodID.put, .deleteRange, .txn, .watch][Int(dice.next() % 4)]
            let token = String(repeating: "t", count: [1, 40, 12_000][Int(dice.next() % 3)]) + "\(dice.next() % 3)"
            let path = Array(method.path.utf8)
            let stream = try #require(
                client.startCall(path: path, metadata: [MetadataField("token", token)], timeout: nil))
            for _ in 0..<(method == .watch ? 3 : 1) {
                let size = [0, 10, 20_000, 200_000][Int(dice.next() % 4)]
                client.sendMessage(stream, [UInt8](repeating: UInt8(dice.next() % 256), count: size))
            }
            client.halfClose(stream)
            try settle()
            if method == .txn { client.cancel(stream) }
        }
        try settle()
        #expect(seen.lines == expected.lines && seen.lines.count > 40)
        withExtendedLifetime(peers) {}
    }

    @Test func bytesThatAreNotHTTP2AreIgnored() {
        var dice = SeededGenerator(seed: 1)
        let seen = Transcript()
        for _ in 0..<2_000 {
            let sniffer = GRPCSniffer(methods: MethodTable(MethodID.table), observer: seen)
            let frames = (0..<5).flatMap { _ -> [UInt8] in
                let payload = (0..<dice.next() % 20).map { _ in UInt8(truncatingIfNeeded: dice.next()) }
                let flags = UInt8(truncatingIfNeeded: dice.next())
                return [0, 0, UInt8(payload.count), UInt8(dice.next() % 10), flags, 0, 0, 0, 1] + payload
            }
            (GRPCSniffer.preface + frames).withUnsafeBytes(sniffer.clientSent)
            frames.withUnsafeBytes(sniffer.serverSent)
        }
        #expect(seen.lines.isEmpty)
    }
}
