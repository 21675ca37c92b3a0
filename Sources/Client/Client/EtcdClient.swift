import Base
import NIOCore
import NIOPosix
import QuarterdeckGRPC
import QuarterdeckWire
import Synchronization

/// A client of an etcd v3 cluster: any server of etcd 3.4 or later, and our own.
///
/// Cheap to share: every call may be made from any task. Connections are made when first needed, on one event loop. A call
/// goes to an endpoint that answers; reads are tried again elsewhere when a member cannot serve them, writes only when
/// they certainly were not looked at, until the call's time limit passes. Cancelling the task resets the call, except for `unlock`,
/// `resign` and `revokeLease`: these are sent from a cancelled task, too.
public final class EtcdClient: Sendable {
    let core: ClientCore
    /// What the client was made with, and the user of the last `logIn`. Changes to a copy do not reach it.
    public var configuration: ClientConfiguration { settings.withLock { $0 } }
    let settings: Mutex<ClientConfiguration>
    /// nil: the configured ones.
    let learnedEndpoints = Mutex<[Endpoint]?>(nil)

    /// Reads the TLS files, if any; connects to nothing yet. Throws `EtcdError.configuration`.
    public init(configuration: ClientConfiguration, eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton) throws(EtcdError) {
        settings = Mutex(configuration)
        core = try ClientCore(loop: eventLoopGroup.next(), configuration: configuration)
    }

    /// Endpoints as `host:port` or URLs, single or joined by commas.
    public convenience init(endpoints: [String]) throws(EtcdError) {
        var configuration = ClientConfiguration(endpoints: [])
        for text in endpoints { configuration.endpoints += try ClientConfiguration(text).endpoints }
        try self.init(configuration: configuration)
    }

    /// Ends running calls with `EtcdError.closed` or a transport error, and closes the connections.
    public func close() async {
        let core = self.core
        try? await core.loop.submit { core.close() }.get()
    }

    deinit {
        let core = self.core
        core.loop.execute { core.close() }
    }

    /// How each endpoint is doing, in the order of the configuration.
    public func endpointStates() async -> [EndpointState] {
        let core = self.core
        return (try? await core.loop.submit { core.pool.states() }.get()) ?? []
    }

    // MARK: Calls

    /// One call with its encoded request, returning the encoded response. For methods that have no function here.
    package func unary(
        _ method: MethodID, _ request: [UInt8], options: CallOptions = CallOptions()
    ) async throws -> [UInt8] {
        let call = UnaryCall(core: core, method, request, options)
        #if SERVICE_SUPPORT
        if let tracer = core.tracer {
            let span = CallSpan(method, tracer, into: &call.metadata)
            do {
                let response = try await answer(to: call, method)
                span.end(.success(response), call.endpoint)
                return response
            } catch {
                span.end(.failure(error), call.endpoint)
                throw error
            }
        }
        #endif
        return try await answer(to: call, method)
    }

    private func answer(to call: UnaryCall, _ method: MethodID) async throws -> [UInt8] {
        let loop = core.loop
        func answer() async throws -> [UInt8] {
            try await withCheckedThrowingContinuation { continuation in
                loop.execute { call.start { continuation.resume(with: $0) } }
            }
        }
        if method.givesBack { return try await answer() }
        return try await withTaskCancellationHandler {
            try await answer()
        } onCancel: {
            loop.execute { call.cancel() }
        }
    }

    /// Decodes an answer, turning a decoder's fault into `malformedResponse`.
    func decode<T>(_ bytes: [UInt8], _ body: (inout ByteReader) throws(DecodingFault) -> T) throws(EtcdError) -> T {
        let result: Result<T, DecodingFault> = bytes.withUnsafeBytes { raw in
            var reader = ByteReader(raw)
            do throws(DecodingFault) {
                return .success(try body(&reader))
            } catch {
                return .failure(error)
            }
        }
        switch result {
        case .success(let value): return value
        case .failure(let fault): throw .malformedResponse("\(fault)")
        }
    }
}
