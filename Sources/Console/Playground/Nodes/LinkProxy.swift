import Base
import NIOCore
import NIOPosix
import QuarterdeckProcesses
import Server

/// The links between real etcd members. Each member advertises a port of this process as its own, and a `FaultPlan` decides what happens to the traffic, for
/// each direction of each link.
///
/// Messages from A to B travel in two ways (etcd's `rafthttp`). Either B requests a stream from A (`GET /raft/stream/...` on A's port), and A's endless
/// response carries them, or A posts them (`POST /raft...` on B's port). So only one side of a connection carries messages. The other side, a request or
/// response without content, passes unchanged, and a link that is cut in one direction still works in the other. All other requests (probes, versions, leases)
/// need both directions. `X-Server-From` names the sender. Without this header, the system reports which process owns the other end of the connection.
///
/// TCP changes the effect of faults. A cut drops bytes silently. When it ends, connections that have lost bytes are reset, since the rest of their data would
/// be useless. A lost packet arrives late: the connection stalls until a sender would have sent it again. Duplicates never reach a program.
final class LinkProxy: @unchecked Sendable {
    // @unchecked: everything that changes is confined to `loop`.
    struct Place: Sendable {
        /// Member ID.
        var node: MemberID
        /// The port of 127.0.0.1 to which the others connect.
        var port: Int
        var member: InnerAddress
    }

    /// etcd's requests never have a longer head.
    fileprivate static let headLimitBytes = 16 << 10

    private var places: [Place] = []
    private let isPrivate: Bool
    private let owner: @Sendable (_ from: Int, _ to: Int) -> MemberID?
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let loop: any EventLoop
    private var plan = FaultPlan()
    /// By port. A port stays open after its member was removed, and refuses connections.
    private var listeners: [Int: any Channel] = [:]
    private var connections: [ObjectIdentifier: ProxiedConnection] = [:]

    /// - Parameter owner: returns the member whose process has the connection between these ports. nil: unknown, and no fault acts on it.
    /// - Parameter isPrivate: only processes of this user may connect.
    init(isPrivate: Bool, owner: @escaping @Sendable (_ from: Int, _ to: Int) -> MemberID?) {
        self.isPrivate = isPrivate
        self.owner = owner
        loop = group.next()
    }

    /// - Throws: `NodeHostError` with one line.
    func set(_ places: [Place]) async throws {
        let open = try await loop.submit {
            self.places = places
            return Set(self.listeners.keys)
        }.get()
        for place in places where !open.contains(place.port) {
            do {
                let listener = try await LinkConnection.listen(on: place.port, group) { try self.accept($0, place.port) }
                try await loop.submit { self.listeners[place.port] = listener }.get()
            } catch {
                throw NodeHostError("127.0.0.1:\(place.port): \(error)")
            }
        }
    }

    /// Returns when the plan applies to every connection.
    func obey(_ plan: FaultPlan) async {
        _ = try? await loop.submit {
            self.plan = plan
            for proxied in self.connections.values { proxied.obey(plan) }
        }.get()
    }

    func stop() async {
        _ = try? await loop.submit {
            for listener in self.listeners.values { listener.close(promise: nil) }
            for proxied in self.connections.values { proxied.connection.reset() }
            self.listeners = [:]
        }.get()
        try? await group.shutdownGracefully()
    }

    /// The number of open connections, for tests.
    func connectionCount() async -> Int { (try? await loop.submit { self.connections.count }.get()) ?? 0 }

    private func accept(_ channel: any Channel, _ port: Int) throws {
        guard let place = places.first(where: { $0.port == port }), !isPrivate || channel.isFromThisUser else {
            throw ChannelError.operationUnsupported
        }
        let connection = LinkConnection(channel, to: place.member.address) { [weak self] in self?.connections[$0] = nil }
        let proxied = ProxiedConnection(connection, to: place, owner: owner) { [unowned self] in plan }
        connections[ObjectIdentifier(connection)] = proxied
        try channel.pipeline.syncOperations.addHandler(LinkHandler(connection, .asking))
    }
}

/// A connection, with the links whose messages it carries.
private final class ProxiedConnection: @unchecked Sendable {
    // @unchecked: confined to the loop.
    let connection: LinkConnection
    private let place: LinkProxy.Place
    private let owner: (Int, Int) -> MemberID?
    private let plan: () -> FaultPlan
    /// The bytes that have arrived before the links of the connection are known.
    private var head = ByteBuffer()
    /// The link whose messages flow in this direction. nil: none.
    private var forth: (from: MemberID, to: MemberID)?
    private var back: (from: MemberID, to: MemberID)?

    init(_ connection: LinkConnection, to place: LinkProxy.Place, owner: @escaping (Int, Int) -> MemberID?, plan: @escaping () -> FaultPlan) {
        self.connection = connection
        self.place = place
        self.owner = owner
        self.plan = plan
        connection.inspect = { [unowned self] in look($0) }
    }

    private func look(_ buffer: ByteBuffer) {
        var buffer = buffer
        head.writeBuffer(&buffer)
        let view = head.readableBytesView
        guard let end = view.firstRange(of: [13, 10, 13, 10]) else {
            if view.count > LinkProxy.headLimitBytes { connection.reset() }
            return
        }
        know(RequestHead(String(decoding: view[..<end.lowerBound], as: UTF8.self)))
    }

    private func know(_ request: RequestHead) {
        connection.inspect = nil
        if let source = request.from ?? owner(connection.asking.remoteAddress?.port ?? 0, connection.asking.localAddress?.port ?? 0), source != place.node {
            if request.carriesMessagesForth { forth = (source, place.node) }
            if request.carriesMessagesBack { back = (place.node, source) }
            obey(plan())
        }
        // A link that is cut does not allow new connections.
        if !connection.forth.isCut { connection.connect() }
        connection.forth.put(head)
        head = ByteBuffer()
    }

    func obey(_ plan: FaultPlan) {
        func conditions(_ link: (from: MemberID, to: MemberID)?) -> LinkConditions {
            link.map { LinkConditions(plan[from: $0.from.rawValue, to: $0.to.rawValue]) } ?? LinkConditions()
        }
        connection.change(forth: conditions(forth), back: conditions(back))
    }

    /// The first request of a connection, which determines the links of all later ones: etcd uses separate connections for each purpose.
    private struct RequestHead {
        var from: MemberID?
        var carriesMessagesForth = true
        var carriesMessagesBack = true

        init(_ text: String) {
            let lines = text.split(separator: "\r\n")
            let words = lines.first?.split(separator: " ") ?? []
            if words.count >= 2, words[1].hasPrefix("/raft") {
                if words[0] == "GET", words[1].hasPrefix("/raft/stream") { carriesMessagesForth = false }
                if words[0] == "POST" { carriesMessagesBack = false }
            }
            for line in lines.dropFirst() {
                guard let colon = line.firstIndex(of: ":"), line[..<colon].lowercased() == "x-server-from" else { continue }
                from = Hexadecimal.number(line[line.index(after: colon)...].utf8.drop { $0 == UInt8(ascii: " ") })
                    .map { MemberID($0) }
            }
        }
    }
}

extension LinkConditions {
    /// Duplicates never reach a program over TCP.
    fileprivate init(_ treatment: LinkTreatment) {
        self.init()
        cut = treatment.isCut || treatment.lossShare >= 1 ? .losing : nil
        delayMicroseconds = treatment.delayMicroseconds
        jitterMicroseconds = treatment.jitterMicroseconds
        lossShare = treatment.lossShare
        bytesPerSecond = treatment.bytesPerSecond
    }
}
