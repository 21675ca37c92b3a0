import CQuarterdeckNghttp2

// These calls let a server limit the memory of clients that do not read.
extension GRPCServerSession {
    /// A stream whose client does not read its response, or does not send a request that has its window.
    package struct Stalled {
        package let stream: StreamID
        package let isInRequest: Bool
        /// The calls of `findStalled` since its last byte.
        package let looks: Int
    }

    /// The bytes that the client's window of this stream can take beyond those that wait. It may be negative.
    package func sendRoom(_ stream: StreamID) -> Int {
        Int(nghttp2_session_get_stream_remote_window_size(raw, stream)) - bufferedBytes(stream)
    }

    /// The client's window of the whole connection.
    package var connectionSendRoom: Int { Int(nghttp2_session_get_remote_window_size(raw)) }

    /// Whether `waitingBytes` leaves this stream out. Streams that share their messages must not count them each.
    package func setCountedApart(_ stream: StreamID, _ isApart: Bool) {
        guard let state = find(stream) else { return }
        state.pointee.isCountedApart = isApart
        recount(state)
    }

    /// Frees the buffer that a burst has left to a stream.
    package func trim(_ stream: StreamID) { find(stream)?.pointee.output.trim() }

    /// Call it at even times. It looks at every open stream.
    package func findStalled() -> [Stalled] {
        var found: [Stalled] = []
        for state in open {
            let isInRequest = state.pointee.grantedBytes > 0 && missingBytes(state) > 0
            guard isInRequest || state.pointee.output.count > 0 else { continue }
            let looks = Int(state.pointee.stalledLooks)
            if looks > 0 { found.append(Stalled(stream: state.pointee.id, isInRequest: isInRequest, looks: looks)) }
            state.pointee.stalledLooks = UInt16(clamping: looks + 1)
        }
        return found
    }
}
