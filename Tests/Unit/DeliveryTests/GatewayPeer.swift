import NIOCore

/// One call of the JSON gateway, over HTTP/1.1 or a WebSocket.
final class GatewayPeer: Peer {
    private let call: Call
    private let isWebSocket: Bool
    private var hasHead = false
    private var contentLength: Int?
    private var body = ByteBuffer()

    init(_ call: Call, path: String, _ socket: MemorySocket, _ dice: Dice) throws {
        self.call = call
        isWebSocket = dice.oneIn(3)
        super.init(socket, dice)
        calls = [call]
        call.isThroughGateway = true
        if isWebSocket {
            output.writeString("GET \(path) HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n")
            output.writeString("Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
        } else {
            let text = try call.jsonBody()
            output.writeString("POST \(path) HTTP/1.1\r\nHost: x\r\nContent-Length: \(text.count)\r\n\r\n")
            output.writeBytes(text)
        }
    }

    override func read() throws -> Bool { try !call.isUnread && super.read() }

    override func parse() throws {
        if !hasHead {
            guard let head = input.read(until: "\r\n\r\n") else { return }
            hasHead = true
            let lines = String(decoding: head, as: UTF8.self).lowercased().split(separator: "\r\n")
            contentLength = lines.first { $0.hasPrefix("content-length: ") }.flatMap { Int($0.dropFirst(16)) }
            if isWebSocket {
                // One text frame, with a mask of zeros.
                let text = try call.jsonBody()
                output.writeMultipleIntegers(UInt16(0x81ff), UInt64(text.count), UInt32(0))
                output.writeBytes(text)
            }
        }
        if let contentLength, !isWebSocket {
            guard input.readableBytes >= contentLength else { return }
            try input.passLines(to: call, isLast: true)
            return call.finish(.ok)
        }
        while try isWebSocket ? parseFrame() : parseChunk() {}
    }

    private func parseChunk() throws -> Bool {
        var rest = input
        guard let line = rest.read(until: "\r\n"), let size = Int(String(decoding: line, as: UTF8.self), radix: 16),
            let chunk = rest.readSlice(length: size), rest.readSlice(length: 2) != nil
        else { return false }
        input = rest
        body.writeImmutableBuffer(chunk)
        try body.passLines(to: call, isLast: size == 0)
        if size == 0 { call.finish(.ok) }
        return true
    }

    private func parseFrame() throws -> Bool {
        var rest = input
        guard let (first, short) = rest.readMultipleIntegers(as: (UInt8, UInt8).self) else { return false }
        var size: Int? = Int(short)
        if short == 126 { size = rest.readInteger(as: UInt16.self).map(Int.init) }
        if short == 127 { size = rest.readInteger(as: Int.self) }
        guard let size, let payload = rest.readSlice(length: size) else { return false }
        input = rest
        if first & 0x0f == 8 {
            call.finish(.ok)
        } else {
            body.writeImmutableBuffer(payload)
            try body.passLines(to: call, isLast: first & 0x80 != 0)
        }
        return true
    }
}
