import Base
import CQuarterdeckNghttp2

/// Reads both directions of an HTTP/2 connection between two other programs, and reports its gRPC calls. It never
/// sends anything. After bytes that it cannot read, it ignores the rest of the connection.
package final class GRPCSniffer {
    package static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
    private static let callLimit = 16_384
    /// The bytes that are kept of all unfinished messages. Beyond this, only the start of each is kept.
    private static let keptLimitBytes = 8 << 20
    private static let startBytes = 1 << 10

    private final class Call {
        let head: RequestHead
        let kind: CallKind
        var hasBegun = false
        var request = PartialMessage()
        var response = PartialMessage()
        /// The message of a unary call, until its status follows.
        var answer: (start: [UInt8], bytes: Int)?

        init(_ head: RequestHead, _ kind: CallKind) {
            self.head = head
            self.kind = kind
        }

        var keptBytes: Int { request.start.count + response.start.count + (answer?.start.count ?? 0) }
    }

    private let methods: MethodTable
    private let observer: any GRPCCallObserver
    private let client = FrameReader(skipping: preface.count)
    private let server = FrameReader(skipping: 0)
    private var block: RequestBlock
    private var calls: [StreamID: Call] = [:]
    private var keptBytes = 0
    private var hasIntroduced = false

    package init(methods: MethodTable, observer: any GRPCCallObserver) {
        self.methods = methods
        self.observer = observer
        block = RequestBlock(methods)
    }

    package func clientSent(_ bytes: UnsafeRawBufferPointer) {
        client.read(bytes) { frame in
            switch frame {
            case .headers(let stream, let fields, _): begin(stream, fields)
            case .data(let stream, let bytes): take(bytes, on: stream, isRequest: true)
            case .reset(let stream, _): if remove(stream) != nil { observer.cancelled(stream) }
            case .tableSize(let size): server.allowTable(bytes: size)
            }
        }
    }

    package func serverSent(_ bytes: UnsafeRawBufferPointer) {
        server.read(bytes) { frame in
            switch frame {
            case .headers(let stream, let fields, let isLast): if isLast { end(stream, fields) }
            case .data(let stream, let bytes): take(bytes, on: stream, isRequest: false)
            case .reset(let stream, let code):
                guard remove(stream) != nil else { return }
                // Go's server resets a call whose deadline has passed.
                if code == HTTP2ErrorCode.cancel.rawValue { return observer.cancelled(stream) }
                observer.ended(stream, .unavailable, "the node reset the stream")
            case .tableSize(let size): client.allowTable(bytes: size)
            }
        }
    }

    private func begin(_ stream: StreamID, _ fields: [FrameReader.Field]) {
        guard calls[stream] == nil, calls.count < Self.callLimit else { return }
        block.begin(stream)
        for field in fields {
            field.name.withUnsafeBytes { name in
                _ = field.value.withUnsafeBytes { block.take(name, $0, limit: .max, keepsFields: false) }
            }
        }
        guard let method = block.path else { return }
        if !hasIntroduced {
            hasIntroduced = true
            observer.introduce(userAgent: block.userAgent)
        }
        let call = Call(block.head, methods.kind(method))
        calls[stream] = call
        if call.kind == .bidirectional { announce(call, stream, request: nil) }
    }

    private func announce(_ call: Call, _ stream: StreamID, request: UnsafeRawBufferPointer?) {
        guard !call.hasBegun else { return }
        call.hasBegun = true
        observer.began(stream, call.head, request: request)
    }

    private func take(_ bytes: UnsafeRawBufferPointer, on stream: StreamID, isRequest: Bool) {
        guard let call = calls[stream] else { return }
        let before = call.keptBytes
        let limit = keptBytes < Self.keptLimitBytes ? Self.keptLimitBytes / 2 : Self.startBytes
        var rest = bytes[...]
        while let message = isRequest ? call.request.take(&rest, limit) : call.response.take(&rest, limit) {
            message.start.withUnsafeBytes { start in
                switch (isRequest, call.kind) {
                case (true, .bidirectional): observer.received(start, on: stream)
                case (true, _): announce(call, stream, request: start)
                case (false, .unary): call.answer = message
                case (false, _): observer.sent(start, bytes: message.bytes, on: stream)
                }
            }
        }
        keptBytes += call.keptBytes - before
    }

    private func end(_ stream: StreamID, _ trailers: [FrameReader.Field]) {
        guard let call = remove(stream) else { return }
        func value(_ name: String) -> [UInt8] { trailers.first { $0.name.elementsEqual(name.utf8) }?.value ?? [] }
        let code = UInt8(String(decoding: value("grpc-status"), as: UTF8.self)).flatMap(StatusCode.init) ?? .unknown
        guard code == .ok, let answer = call.answer else {
            return observer.ended(stream, code, value("grpc-message").withUnsafeBytes(StatusMessage.decode))
        }
        answer.start.withUnsafeBytes { observer.answered($0, bytes: answer.bytes, on: stream) }
    }

    private func remove(_ stream: StreamID) -> Call? {
        guard let call = calls.removeValue(forKey: stream) else { return nil }
        keptBytes -= call.keptBytes
        announce(call, stream, request: nil)
        return call
    }
}

/// Collects the start of a gRPC message, and skips its rest.
private struct PartialMessage {
    private(set) var start: [UInt8] = []
    private var prefix: [UInt8] = []
    private var seenBytes = 0

    /// Takes bytes until a message is complete. nil: all bytes are taken.
    mutating func take(_ input: inout Slice<UnsafeRawBufferPointer>, _ limit: Int) -> (start: [UInt8], bytes: Int)? {
        while prefix.count < 5 {
            guard let byte = input.popFirst() else { return nil }
            prefix.append(byte)
        }
        let length = prefix[1...].reduce(0) { $0 << 8 | Int($1) }
        let part = input.prefix(length - seenBytes)
        if start.count == seenBytes {
            start += UnsafeRawBufferPointer(rebasing: part.prefix(max(0, limit - seenBytes)))
        }
        seenBytes += part.count
        input = input.dropFirst(part.count)
        guard seenBytes == length else { return nil }
        let (message, isCompressed) = (start, prefix[0] != 0)
        self = PartialMessage()
        guard isCompressed else { return (message, length) }
        let plain = message.withUnsafeBytes { try? Gzip.decompress($0, limit: limit) }
        return (plain ?? [], plain?.count ?? length)
    }
}

/// Cuts one direction into frames, and decodes their header blocks with nghttp2's HPACK.
private final class FrameReader {
    typealias Field = (name: [UInt8], value: [UInt8])

    enum Frame {
        case headers(StreamID, [Field], isLast: Bool)
        case data(StreamID, UnsafeRawBufferPointer)
        case reset(StreamID, code: UInt32)
        /// The sender lets the other side use a larger table for headers.
        case tableSize(Int)
    }

    private static let headLimitBytes = 1 << 20

    private var inflater: OpaquePointer?
    private var pending: [UInt8] = []
    private var skipped: Int
    private var headerBlock: [UInt8] = []
    private var endsStream = false
    private var hasFailed = false

    init(skipping count: Int) {
        skipped = count
        hasFailed = nghttp2_hd_inflate_new(&inflater) != 0
    }

    deinit { if let inflater { nghttp2_hd_inflate_del(inflater) } }

    func allowTable(bytes: Int) {
        guard !hasFailed, bytes > 4_096 else { return }
        _ = nghttp2_hd_inflate_change_table_size(inflater, min(bytes, Self.headLimitBytes))
    }

    func read(_ bytes: UnsafeRawBufferPointer, _ body: (Frame) -> Void) {
        guard !hasFailed else { return }
        let skip = min(skipped, bytes.count)
        skipped -= skip
        pending += UnsafeRawBufferPointer(rebasing: bytes[skip...])
        var offset = 0
        pending.withUnsafeBytes { all in
            while !hasFailed, all.count - offset >= 9 {
                let end = offset + 9 + Int(Self.number(all[offset..<offset + 3]))
                guard end <= all.count else { return }
                let stream = StreamID(Self.number(all[offset + 5..<offset + 9]) & 0x7fff_ffff)
                take(all[offset + 9..<end], type: UInt32(all[offset + 3]), flags: all[offset + 4], stream, body)
                offset = end
            }
        }
        pending.removeFirst(offset)
        if pending.isEmpty && pending.capacity > 64 << 10 || hasFailed { pending = [] }
    }

    private static func number(_ bytes: Slice<UnsafeRawBufferPointer>) -> UInt32 {
        bytes.reduce(0) { $0 << 8 | UInt32($1) }
    }

    /// See RFC 9113, section 6.
    private func take(
        _ payload: Slice<UnsafeRawBufferPointer>, type: UInt32, flags: UInt8, _ stream: StreamID,
        _ body: (Frame) -> Void
    ) {
        func has(_ flag: nghttp2_flag) -> Bool { UInt32(flags) & flag.rawValue != 0 }
        let unpadded = has(NGHTTP2_FLAG_PADDED) ? payload.dropFirst().dropLast(Int(payload.first ?? 0)) : payload
        switch type {
        case NGHTTP2_DATA.rawValue: body(.data(stream, UnsafeRawBufferPointer(rebasing: unpadded)))
        case NGHTTP2_RST_STREAM.rawValue: body(.reset(stream, code: Self.number(payload.prefix(4))))
        case NGHTTP2_SETTINGS.rawValue:
            for start in stride(from: payload.startIndex, through: payload.endIndex - 6, by: 6)
            where Self.number(payload[start..<start + 2]) == NGHTTP2_SETTINGS_HEADER_TABLE_SIZE.rawValue {
                body(.tableSize(Int(Self.number(payload[start + 2..<start + 6]))))
            }
        case NGHTTP2_HEADERS.rawValue, NGHTTP2_CONTINUATION.rawValue:
            if type == NGHTTP2_HEADERS.rawValue {
                endsStream = has(NGHTTP2_FLAG_END_STREAM)
                headerBlock = Array(unpadded.dropFirst(has(NGHTTP2_FLAG_PRIORITY) ? 5 : 0))
            } else {
                headerBlock += payload
            }
            hasFailed = headerBlock.count > Self.headLimitBytes
            guard has(NGHTTP2_FLAG_END_HEADERS), !hasFailed else { return }
            if let fields = inflate() { body(.headers(stream, fields, isLast: endsStream)) } else { hasFailed = true }
        default: break
        }
    }

    private func inflate() -> [Field]? {
        var fields: [Field] = []
        var size = 0
        var offset = 0
        while size <= Self.headLimitBytes {
            var field = nghttp2_nv()
            var flags: Int32 = 0
            let used = headerBlock.withUnsafeBufferPointer {
                nghttp2_hd_inflate_hd2(
                    inflater, &field, &flags, $0.baseAddress?.advanced(by: offset), $0.count - offset, 1)
            }
            guard used >= 0 else { return nil }
            offset += used
            if flags & Int32(NGHTTP2_HD_INFLATE_EMIT.rawValue) != 0 {
                let name = Array(UnsafeBufferPointer(start: field.name, count: field.namelen))
                fields.append((name, Array(UnsafeBufferPointer(start: field.value, count: field.valuelen))))
                size += field.namelen + field.valuelen + 32
            } else if flags & Int32(NGHTTP2_HD_INFLATE_FINAL.rawValue) == 0, used == 0 {
                return nil
            }
            if flags & Int32(NGHTTP2_HD_INFLATE_FINAL.rawValue) != 0 {
                _ = nghttp2_hd_inflate_end_headers(inflater)
                return fields
            }
        }
        return nil
    }
}
