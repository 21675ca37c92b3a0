import Base
import Logging
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import Replica
import Synchronization
import Glibc

/// What a port serves.
public enum ClientSurface: Sendable {
    /// gRPC and the HTTP endpoints.
    case all
    /// gRPC alone: what `--listen-client-urls` serves beside `--listen-client-http-urls`.
    case calls
    /// The HTTP endpoints alone: `--listen-client-http-urls`.
    case http
    /// Of those only metrics and health: `--listen-metrics-urls`.
    case metrics
}

/// A port on which a member serves clients: gRPC and HTTP endpoints side by side. Thread-safe.
public final class ClientListener: Sendable {
    private let server: any Channel
    let loops: [ClientLoop]
    private let numbers: LoopNumbers.Lease
    /// The bound TCP port, also when 0 was asked for.
    public let boundPort: Int

    private static let backlog: Int32 = 1_024

    /// Serves at an address that the node has taken already. Connections are spread over the loops of `group`.
    /// - Parameter tls: nil: plaintext.
    /// - Parameter counting: the listeners whose calls its metrics count besides its own.
    static func start(at claimed: ClaimedPort, port: any ReplicaPort, group: any EventLoopGroup, tls: TLSPort?,
                      bounds: ClientBounds, budget: MemoryBudget, auth: AuthDesk,
                      surface: ClientSurface, access: HTTPAccess, counting: [ClientListener],
                      clients: ClientMonitor?, logger: Logger) async throws -> ClientListener {
        var eventLoops: [any EventLoop] = []
        for eventLoop in group.makeIterator() { eventLoops.append(eventLoop) }
        let numbers = LoopNumbers.take(eventLoops.count, of: port)
        let loops = zip(eventLoops, numbers.numbers).map {
            ClientLoop(number: $1, eventLoop: $0, port: port, bounds: bounds, budget: budget, auth: auth,
                       logger: logger)
        }
        let connections = ConnectionCount(bounds, budget)
        let rejections = RejectionLog(logger)
        let acceptors = tls.map { tls in loops.map { TLSAcceptor(tls, loop: $0.eventLoop, rejections: rejections) } }
        for loop in loops {
            // Before any connection exists, so nothing reads it meanwhile.
            loop.surface = surface
            loop.access = access
            loop.rejections = rejections
            loop.clients = surface == .metrics ? nil : clients
            loop.siblings = (surface == .metrics ? [] : loops) + counting.flatMap(\.loops)
            port.attach(loop)
        }
        let bootstrap = ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: backlog)
            .serverChannelInitializer(AcceptPause.add(logger))
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelInitializer { channel in
                guard let index = loops.firstIndex(where: { $0.eventLoop === channel.eventLoop }),
                      !loops[index].life.isDraining else {
                    return channel.eventLoop.makeFailedFuture(ConnectionRefused())
                }
                if let reason = connections.enter() {
                    rejections.note("rejected connection on client endpoint", remote: channel.remoteAddress, reason)
                    return channel.eventLoop.makeFailedFuture(ConnectionRefused())
                }
                channel.closeFuture.whenComplete { _ in connections.leave() }
                limitUnsentBytes(of: channel, to: bounds.writeChunkBytes)
                return loops[index].adopt(channel, through: acceptors?[index], rejections: rejections)
            }
        do {
            let listening = claimed.url.isSocketFile ? bootstrap : bootstrap.noticingLostHosts()
            let server = try await claimed.listen(listening, backlog: backlog)
            return ClientListener(server: server, loops: loops, numbers: numbers)
        } catch {
            for loop in loops { try? await loop.eventLoop.submit { loop.retire() }.get() }
            numbers.giveBack()
            throw error
        }
    }

    /// Without it the kernel takes 4 MB for each client that does not read. That counts in the node's cgroup, and the
    /// copies for a few hundred such clients keep a loop busy for seconds. Bytes in flight are not limited.
    private static func limitUnsentBytes(of channel: any Channel, to bytes: Int) {
        // A socket file does not have the option.
        let option = NIOBSDSocket.Option(rawValue: TCP_NOTSENT_LOWAT)
        try? channel.syncOptions?.setOption(.tcpOption(option), value: SocketOptionValue(bytes))
    }

    private init(server: any Channel, loops: [ClientLoop], numbers: LoopNumbers.Lease) {
        self.server = server
        self.loops = loops
        self.numbers = numbers
        boundPort = server.localAddress?.port ?? 0
    }

    /// Takes no new connections or calls, lets running calls finish for up to `deadline`, then closes.
    public func close(within deadline: TimeSpan = .seconds(2)) async {
        try? await server.close().get()
        let drained = loops.map { loop in
            loop.eventLoop.flatSubmit {
                let timer = loop.eventLoop.scheduleTask(in: .nanoseconds(deadline.nanoseconds)) { _ = loop.closeAll(abruptly: false) }
                return loop.drain().always { _ in timer.cancel() }
            }
        }
        for future in drained { try? await future.get() }
        for loop in loops { try? await loop.eventLoop.submit { loop.retire() }.get() }
        numbers.giveBack()
    }

    /// What SIGKILL does to a process's sockets: closed at once, connections reset, nothing flushed. The future completes when
    /// the port is free; the event loops must live until then.
    public func abort() -> EventLoopFuture<Void> {
        let numbers = numbers
        var ends = [server.close().recover { _ in }]
        for loop in loops {
            ends.append(loop.eventLoop.flatSubmit { loop.closeAll(abruptly: true) }.flatMap { loop.eventLoop.submit { loop.retire() } })
        }
        return EventLoopFuture.andAllComplete(ends, on: server.eventLoop).always { _ in numbers.giveBack() }
    }

    /// Stands still as a process under SIGSTOP: the kernel still takes connections and bytes, nothing reads or answers them.
    /// The future completes when it is in force; the event loops must live until then.
    public func setPaused(_ paused: Bool) -> EventLoopFuture<Void> {
        var steps = [server.setOption(.autoRead, value: !paused || loops.contains(where: \.readsWhilePaused))]
        for loop in loops { steps.append(loop.eventLoop.submit { loop.setPaused(paused) }) }
        return EventLoopFuture.andAllComplete(steps, on: server.eventLoop)
    }
}

/// The connection is closed because the listener has as many as it may, or is ending.
struct ConnectionRefused: Error {}

/// Connections of all loops of a listener, within those of all listeners of the process.
private final class ConnectionCount: Sendable {
    private static let all = Atomic<Int>(0)
    private let count = Atomic<Int>(0)
    private let limit: Int
    private let limitOfAll = DescriptorLimit.connections
    private let setting: String

    init(_ bounds: ClientBounds, _ budget: MemoryBudget) {
        let isAutomatic = bounds.maxConnections == ClientBounds.automaticConnections
        limit = isAutomatic ? budget.maxConnections : bounds.maxConnections
        setting = isAutomatic ? "--memory-budget-bytes" : "ClientBounds.maxConnections"
    }

    /// - Returns: the reason if the connection is refused.
    func enter() -> String? {
        let isWithin = count.add(1, ordering: .relaxed).newValue <= limit
        if ConnectionCount.all.add(1, ordering: .relaxed).newValue <= limitOfAll, isWithin { return nil }
        leave()
        return "the limit of \(isWithin ? limitOfAll : limit) client connections is reached: look for a client that "
            + "leaks connections, or raise \(isWithin ? "ulimit -n" : setting)"
    }
    func leave() {
        count.subtract(1, ordering: .relaxed)
        ConnectionCount.all.subtract(1, ordering: .relaxed)
    }
}

extension ServerBootstrap {
    /// The kernel finds out about hosts that are gone, with etcd's times instead of its own two hours. For TCP only.
    func noticingLostHosts() -> ServerBootstrap {
        let bootstrap = childChannelOption(.socketOption(.so_keepalive), value: 1)
        return bootstrap.childChannelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: 30).childChannelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: 30)
    }
}

/// Numbers for client loops, unique among all listeners of a member.
enum LoopNumbers {
    private static let used = NIOLockedValueBox<[ObjectIdentifier: Set<UInt8>]>([:])

    struct Lease: Sendable {
        let numbers: [UInt8]
        fileprivate let owner: ObjectIdentifier

        func giveBack() {
            used.withLockedValue { used in
                used[owner]?.subtract(numbers)
                if used[owner]?.isEmpty ?? false { used[owner] = nil }
            }
        }
    }

    static func take(_ count: Int, of port: any ReplicaPort) -> Lease {
        let owner = ObjectIdentifier(port)
        return used.withLockedValue { used in
            let taken = used[owner] ?? []
            let free = (0...UInt8.max).filter { !taken.contains($0) }.prefix(count)
            precondition(free.count == count, "more than 256 client loops of one member")
            used[owner] = taken.union(free)
            return Lease(numbers: Array(free), owner: owner)
        }
    }
}
