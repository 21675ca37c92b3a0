import Base
import NIOCore
import QuarterdeckWire

extension EtcdClient {
    /// Lets calls continue at these endpoints when the configured ones fail. The caller has verified that they lead to
    /// the same cluster. A client that uses only TLS ignores endpoints without it.
    /// - Parameters:
    ///   - strangers: the endpoints of other clusters. Only pinned calls go there from now on.
    ///   - onLeave: runs on the client's loop if the other calls have gone to one of them so far.
    package func setLearnedEndpoints(
        _ endpoints: [Endpoint], strangers: [Endpoint], onLeave: @escaping @Sendable () -> Void
    ) {
        let (core, given) = (core, core.configuration.endpoints)
        func isTLS(_ endpoint: Endpoint) -> Bool { endpoint.isTLS ?? (core.configuration.tls != nil) }
        let usable = endpoints.filter { endpoint in
            !given.contains { $0.address == endpoint.address } && (isTLS(endpoint) || !given.allSatisfy(isTLS))
        }
        let all: [Endpoint] = (given + usable).filter { !strangers.contains($0) }
        learnedEndpoints.withLock { learned in
            guard exchange(&learned, with: all) != all else { return }
            core.loop.execute { core.pool.setMembers(all, strangers: strangers, onLeave: onLeave) }
        }
    }

    /// The configuration for another client of the same cluster, with the learned endpoints.
    package var learnedConfiguration: ClientConfiguration {
        var configuration = configuration
        configuration.endpoints = learnedEndpoints.withLock { $0 } ?? configuration.endpoints
        return configuration
    }

    /// The client URLs that the members advertise, as any member that answers knows them; nil: none did in time.
    ///
    /// Blocks the caller, which must not be an event loop. It needs no thread of the tasks' pool, so a task may call it.
    package func advertisedURLs(within limit: TimeSpan) -> [String]? {
        var request = PBMemberListRequest()
        request.linearizable = false
        let call = UnaryCall(core: core, .memberList, request.encoded(), CallOptions(timeout: limit))
        let promise = core.loop.makePromise(of: [UInt8].self)
        core.loop.execute { call.start { promise.completeWith($0) } }
        guard let bytes = try? promise.futureResult.wait(), let answer = try? PBMemberListResponse(decoding: bytes) else { return nil }
        return answer.members.flatMap(\.clientUrls)
    }
}
