import CQuarterdeckNghttp2

// These calls let a server send a response as its client reads, and take a request when it has room for it.
extension GRPCServerSession {
    // MARK: Responses

    /// Begins the only message of a call. It is never compressed. `continueResponse` sends the rest.
    package func beginResponse(_ stream: StreamID, bytes: Int, first: [UInt8]) {
        guard let state = find(stream), !state.pointee.isFinishing else { return }
        if let observer { first.withUnsafeBytes { observer.answered($0, bytes: bytes, on: stream) } }
        state.pointee.isInsideResponse = true
        state.pointee.output.beginMessage(of: bytes)
        continueResponse(stream, first)
    }

    package func continueResponse(_ stream: StreamID, _ bytes: [UInt8]) {
        guard let state = find(stream), !state.pointee.isFinishing else { return }
        state.pointee.output.append(plain: bytes)
        submit(state)
    }

    /// The message is complete, and the call ends with status OK.
    package func endResponse(_ stream: StreamID) {
        guard let state = find(stream), !state.pointee.isFinishing else { return }
        state.pointee.isInsideResponse = false
        state.pointee.finish(.ok, [])
        submit(state)
    }

    // MARK: Requests

    /// The window of each stream while windows are narrow. Most requests still fit.
    package static let narrowWindowBytes: Int32 = 1 << 10

    /// Changes the window that every stream has without a grant. Holding back the connection's window could not do
    /// this: clients interleave their streams, and would use it up before any request is complete.
    package func setNarrow(_ isNarrow: Bool) {
        guard isNarrow != self.isNarrow else { return }
        self.isNarrow = isNarrow
        let bytes = isNarrow ? GRPCServerSession.narrowWindowBytes : settings.streamWindowBytes
        var entry = nghttp2_settings_entry(
            settings_id: Int32(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE.rawValue), value: UInt32(bytes))
        check(nghttp2_submit_settings(raw, UInt8(NGHTTP2_FLAG_NONE.rawValue), &entry, 1), "settings")
    }

    /// The bytes that a stream's request lacks. 0: it is complete, or the stream has ended.
    package func missingRequestBytes(_ stream: StreamID) -> Int { find(stream).map(missingBytes) ?? 0 }

    /// The size of an incomplete request. Of a plain request it is only the part that has not arrived.
    package func requestBytes(_ stream: StreamID) -> Int {
        find(stream).map { missingBytes($0) + $0.pointee.input.collectedBytes } ?? 0
    }

    /// Lets the client send the rest of a gated request.
    package func grantWindow(_ stream: StreamID) {
        // The stream loses its own window if windows become narrow.
        let bytes = Int32(clamping: min(missingRequestBytes(stream), 1 << 30) + Int(settings.streamWindowBytes))
        _ = nghttp2_submit_window_update(raw, UInt8(NGHTTP2_FLAG_NONE.rawValue), stream, bytes)
    }

    private func missingBytes(_ state: UnsafeMutablePointer<ServerStream>) -> Int {
        guard !state.pointee.ignoresInput, !state.pointee.isStreaming, !state.pointee.remoteEnded else { return 0 }
        return state.pointee.isPlain ? max(0, state.pointee.missingBody) : state.pointee.input.missingBytes
    }

    /// Call it when a request is still incomplete after a chunk of data.
    func gate(_ state: UnsafeMutablePointer<ServerStream>) {
        guard !state.pointee.isGated, missingBytes(state) > (isNarrow ? 0 : gatedFromBytes) else { return }
        state.pointee.isGated = true
        gated.append(state.pointee.id)
    }
}
