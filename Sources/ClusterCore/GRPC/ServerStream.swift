import Base

/// One call of a server session, or one plain request. Lives in manually managed memory because nghttp2 holds pointers to it.
struct ServerStream {
    var id: StreamID = 0
    /// Index in the session's list of open streams.
    var place = 0
    var head = RequestHead()
    var input = MessageAssembler()
    var output = OutputQueue()
    var status: StatusCode = .ok
    /// Percent-encoded.
    var statusMessage: [UInt8] = []
    /// Buffered bytes at which the delegate wants to be told; -1: not at all.
    var drainMark = -1
    /// The delegate has heard of this call.
    var isAnnounced = false
    /// A bidirectional call.
    var isStreaming = false
    /// The request of a call with a single one has been delivered.
    var hasRequest = false
    /// The response has been handed to nghttp2.
    var hasSubmitted = false
    /// nghttp2 waits for `resume_data`.
    var isDeferred = false
    /// The status is known; nothing more is accepted for sending.
    var isFinishing = false
    /// The client has sent its last byte.
    var remoteEnded = false
    var isGzip = false
    var hasUnknownEncoding = false
    /// How many looks in a row found the request on its way. (`age`)
    var waits: UInt8 = 0
    /// No gRPC: body and answer are bytes without frames, and no trailers follow.
    var isPlain = false
    /// Bytes of a plain request's body that were announced and have not come; -1: it announced none.
    var missingBody = -1
    /// The bytes of `output` that the session's `waitingBytes` includes.
    var countedBytes = 0
    /// The delegate counts this stream's bytes itself.
    var isCountedApart = false
    /// The calls of `findStalled` in a row at which it waited for its client.
    var stalledLooks: UInt16 = 0
    /// Its window grows only by `grantWindow` or `setReceiving`.
    var isGated = false
    /// The bytes that have arrived since then.
    var withheldBytes = 0
    /// Its parts of the session's `grantedBytes` and `ungrantedBytes`.
    var grantedBytes = 0
    var ungrantedBytes = 0
    /// A message was begun with `beginResponse`, and is not complete.
    var isInsideResponse = false

    /// What still arrives is thrown away.
    var ignoresInput: Bool { isFinishing || hasRequest }

    mutating func finish(_ code: StatusCode, _ message: [UInt8]) {
        status = code
        statusMessage = message
        isFinishing = true
    }

    mutating func clear() {
        head = RequestHead()
        input.reset()
        output.reset()
        status = .ok
        if !statusMessage.isEmpty { statusMessage = [] }
        drainMark = -1
        isAnnounced = false
        isStreaming = false
        hasRequest = false
        hasSubmitted = false
        isDeferred = false
        isFinishing = false
        remoteEnded = false
        isGzip = false
        hasUnknownEncoding = false
        waits = 0
        isPlain = false
        missingBody = -1
        isCountedApart = false
        stalledLooks = 0
        isGated = false
        withheldBytes = 0
        isInsideResponse = false
    }

    static func allocate() -> UnsafeMutablePointer<ServerStream> {
        let pointer = UnsafeMutablePointer<ServerStream>.allocate(capacity: 1)
        pointer.initialize(to: ServerStream())
        return pointer
    }

    static func free(_ pointer: UnsafeMutablePointer<ServerStream>) {
        pointer.deinitialize(count: 1)
        pointer.deallocate()
    }
}
