import NIOCore
import NIOEmbedded

/// The server's end of a socket. It has NIO's water marks and write promises, and the test moves the bytes.
final class MemorySocket: Channel, ChannelCore, NIOSynchronousChannelOptions, @unchecked Sendable {
    // @unchecked: a run has one thread.
    let eventLoop: any EventLoop
    let allocator = ByteBufferAllocator()
    let localAddress: SocketAddress? = nil
    let remoteAddress: SocketAddress? = nil
    let parent: (any Channel)? = nil
    private(set) var isActive = true
    private(set) var isWritable = true
    private(set) lazy var pipeline = ChannelPipeline(channel: self)

    private let closed: EventLoopPromise<Void>
    private var writes = CircularBuffer<(bytes: ByteBuffer, promise: EventLoopPromise<Void>?)>()
    private var flushedWrites = 0
    private var unsentBytes = 0
    private var isSending = false
    /// The kernel's buffer. A write that does not fit is a short write.
    private var kernel = ByteBuffer()
    private let kernelBytes: Int

    init(on loop: EmbeddedEventLoop, kernelBytes: Int) {
        eventLoop = loop
        closed = loop.makePromise()
        self.kernelBytes = kernelBytes
    }

    // MARK: The client's end

    var readableBytes: Int { kernel.readableBytes }

    func receive(_ bytes: ByteBuffer) {
        guard isActive else { return }
        pipeline.fireChannelRead(bytes)
        pipeline.fireChannelReadComplete()
    }

    func read(upTo count: Int) -> ByteBuffer {
        let bytes = kernel.readSlice(length: min(count, kernel.readableBytes))!
        kernel = ByteBuffer(buffer: kernel)
        send()
        return bytes
    }

    /// As in NIO, a flush from inside a promise or a change of writability only extends the running one.
    private func send() {
        guard !isSending else { return }
        isSending = true
        defer { isSending = false }
        while isActive {
            while flushedWrites > 0 {
                var write = writes.removeFirst()
                let count = min(write.bytes.readableBytes, kernelBytes - kernel.readableBytes)
                kernel.writeImmutableBuffer(write.bytes.readSlice(length: count)!)
                unsentBytes -= count
                guard write.bytes.readableBytes == 0 else {
                    writes.prepend(write)
                    break
                }
                flushedWrites -= 1
                write.promise?.succeed()
            }
            guard isActive, !isWritable, unsentBytes < 32 << 10 else { return }
            isWritable = true
            pipeline.fireChannelWritabilityChanged()
        }
    }

    // MARK: The server's end

    func write0(_ data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard isActive else { return promise?.fail(ChannelError.ioOnClosedChannel) ?? () }
        let bytes = unwrapData(data, as: ByteBuffer.self)
        writes.append((bytes, promise))
        unsentBytes += bytes.readableBytes
        guard isWritable, unsentBytes > 64 << 10 else { return }
        isWritable = false
        pipeline.fireChannelWritabilityChanged()
    }

    func flush0() {
        flushedWrites = writes.count
        send()
    }

    func close0(error: any Error, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        guard isActive else { return promise?.fail(ChannelError.alreadyClosed) ?? () }
        (isActive, flushedWrites, unsentBytes) = (false, 0, 0)
        for write in exchange(&writes, with: []) { write.promise?.fail(error) }
        promise?.succeed()
        pipeline.fireChannelInactive()
        eventLoop.execute { [self] in
            removeHandlers(pipeline: pipeline)
            closed.succeed()
        }
    }

    func getOption<Option: ChannelOption>(_ option: Option) throws -> Option.Value {
        guard option is ChannelOptions.Types.BufferedWritableBytesOption, let bytes = unsentBytes as? Option.Value
        else { throw ChannelError.operationUnsupported }
        return bytes
    }

    func getOption<Option: ChannelOption>(_ option: Option) -> EventLoopFuture<Option.Value> {
        eventLoop.makeFailedFuture(ChannelError.operationUnsupported)
    }

    func setOption<Option: ChannelOption>(_ option: Option, value: Option.Value) throws {}

    func setOption<Option: ChannelOption>(_ option: Option, value: Option.Value) -> EventLoopFuture<Void> {
        eventLoop.makeSucceededVoidFuture()
    }

    var closeFuture: EventLoopFuture<Void> { closed.futureResult }
    var syncOptions: (any NIOSynchronousChannelOptions)? { self }
    var _channelCore: any ChannelCore { self }
    func localAddress0() throws -> SocketAddress { throw ChannelError.operationUnsupported }
    func remoteAddress0() throws -> SocketAddress { throw ChannelError.operationUnsupported }
    func register0(promise: EventLoopPromise<Void>?) { promise?.succeed() }
    func bind0(to: SocketAddress, promise: EventLoopPromise<Void>?) { promise?.succeed() }
    func connect0(to: SocketAddress, promise: EventLoopPromise<Void>?) { promise?.succeed() }
    func triggerUserOutboundEvent0(_ event: Any, promise: EventLoopPromise<Void>?) { promise?.succeed() }
    func read0() {}
    func channelRead0(_ data: NIOAny) {}
    func errorCaught0(error: any Error) {}
}
