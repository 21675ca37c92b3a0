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
        // nghttp2 keeps each change until the client acknowledges it.
        guard isNarrow != self.isNarrow, isNarrow || unacknowledgedSettings == 0 else { return }
        unacknowledgedSettings += 1
        self.isNarrow = isNarrow
        let bytes = isNarrow ? GRPCServerSession.narrowWindowBytes : settings.streamWindowBytes
        var entry = nghttp2_settings_entry(
            settings_id: Int32(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE.rawValue), value: UInt32(bytes))
        check(nghttp2_submit_settings(raw, UInt8(NGHTTP2_FLAG_NONE.rawValue), &entry, 1), "settings")
    }

    /// The size of a request that may need more window, or 0. Of a plain request it is the part that has not arrived.
    package func requestBytes(_ stream: StreamID) -> Int {
        guard let state = find(stream), case let missing = missingBytes(state), missing > 0 else { return 0 }
        return missing + state.pointee.input.collectedBytes
    }

    /// Lets the client send the rest of a gated request.
    package func grantWindow(_ stream: StreamID, countingBytes size: Int) {
        guard let state = find(stream) else { return }
        state.pointee.grantedBytes = size
        grantedBytes += size
        recountInput(state)
        // The stream loses its own window if windows become narrow.
        let bytes = Int32(clamping: min(missingBytes(state), 1 << 30) + Int(settings.streamWindowBytes))
        _ = nghttp2_submit_window_update(raw, UInt8(NGHTTP2_FLAG_NONE.rawValue), stream, bytes)
    }

    package func grantedBytes(of stream: StreamID) -> Int { find(stream)?.pointee.grantedBytes ?? 0 }

    package func releaseGrant(_ stream: StreamID) { if let state = find(stream) { releaseGrant(state) } }

    @inline(__always)
    func releaseGrant(_ state: UnsafeMutablePointer<ServerStream>) {
        guard state.pointee.grantedBytes > 0 else { return }
        grantedBytes -= exchange(&state.pointee.grantedBytes, with: 0)
        // A call that ends early does not need the part of its request that has arrived.
        state.pointee.input.reset()
    }

    func recountInput(_ state: UnsafeMutablePointer<ServerStream>) {
        let bytes = state.pointee.grantedBytes > 0 ? 0 : state.pointee.input.collectedBytes
        ungrantedBytes += bytes - exchange(&state.pointee.ungrantedBytes, with: bytes)
    }

    /// Stops or resumes the window updates of a bidirectional call.
    package func setReceiving(_ stream: StreamID, _ isReceiving: Bool) {
        guard let state = find(stream), state.pointee.isGated == isReceiving else { return }
        state.pointee.isGated = !isReceiving
        if isReceiving { consumeStream(stream, exchange(&state.pointee.withheldBytes, with: 0)) }
    }

    func missingBytes(_ state: UnsafeMutablePointer<ServerStream>) -> Int {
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
