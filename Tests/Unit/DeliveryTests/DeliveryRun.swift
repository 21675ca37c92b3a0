import Base
import Logging
import NIOCore
import NIOEmbedded
import QuarterdeckWire
import Replica
import Store

@testable import Server

/// One seed: the real connection layer and member on one thread, with generated clients.
///
/// A busy phase mixes calls, resets and a shortage of memory. In the quiet phase, the clients only read. No timer fires
/// then, so work that has lost its wake-up stays undone.
final class DeliveryRun {
    let dice: Dice
    let budget: MemoryBudget
    let member: SteppedMember
    let workload: Workload
    private(set) var loops: [(clients: ClientLoop, events: EmbeddedEventLoop)] = []
    var peers: [Peer] = []
    /// The memory that clients outside the run hold.
    private var ballast: MemoryBudget.Reservation?
    private var wasOverloaded = false
    private var fillsAfterGrant: Bool
    /// The totals are so low that a few unread streams use them up. Only a timeout frees that memory.
    private let isTight: Bool
    private var looksLeft = 3
    /// The number of scheduling steps. Two runs of one seed have the same.
    private(set) var steps = 0

    private static let logger = Logger(label: "delivery") { _ in SwiftLogNoOpLogHandler() }
    private static let auth = try! AuthDesk(tokens: "simple", bcryptCost: 4)
    private static let clientUses = MemoryBudget.Use.allCases.filter(\.isOfClients)

    /// - Parameter budgetBytes: nil: the seed chooses the budget, and may add other shortages.
    init(seed: UInt64, budgetBytes: Int? = nil) throws {
        dice = Dice(seed: seed)
        (isTight, fillsAfterGrant) = budgetBytes == nil ? (dice.oneIn(3), dice.oneIn(4)) : (false, false)
        let bounds = DeliveryRun.bounds(dice, isTight: isTight)
        var options = ReplicaOptions()
        (options.name, options.maxRequestBytes) = ("n1", 200_000)
        options.watchLimits.outstandingBytes = dice.pick(20_000, 4 << 20)
        options.watchLimits.largeRevisionBytes = dice.pick(30_000, 4 << 20)
        budget = MemoryBudget(
            bytes: budgetBytes ?? dice.pick(32, 32, 341) << 20, bounds: bounds,
            maxRequestBytes: options.maxRequestBytes)
        budget.limit(&options)
        member = try SteppedMember(options, budget: budget, logger: DeliveryRun.logger)
        workload = Workload(dice, member)
        for number in 0..<dice.pick(1, 2) {
            let events = EmbeddedEventLoop()
            let clients = ClientLoop(
                number: UInt8(number), eventLoop: events, port: member, bounds: bounds, budget: budget,
                auth: DeliveryRun.auth, logger: DeliveryRun.logger)
            clients.runLongRead = { [member] in member.jobs.append($0) }
            member.attach(clients)
            loops.append((clients, events))
        }
        for loop in loops { loop.clients.siblings = loops.map(\.clients) }
    }

    private static func bounds(_ dice: Dice, isTight: Bool) -> ClientBounds {
        var bounds = ClientBounds()
        let never = TimeSpan.seconds(1_000_000)
        (bounds.sniffTimeout, bounds.httpIdleTimeout, bounds.stuckTimeout) = (never, never, never)
        (bounds.stalledTimeout, bounds.keepAlive.interval) = (.seconds(16_000), .zero)
        bounds.maxBufferedResponseBytes = dice.pick(40_000, 300_000, 64 << 20)
        bounds.writeChunkBytes = dice.pick(5_000, 256 << 10)
        bounds.maxBufferedObserverBytes = dice.pick(50, 64 << 10)
        bounds.maxBufferedRangeStreamBytes = dice.pick(10_000, 512 << 10)
        bounds.maxRunningKeepAlives = dice.pick(4, 1_024)
        bounds.maxWaitingKeepAlives = dice.pick(8, 4_096)
        guard isTight else { return bounds }
        bounds.maxTotalResponseBytes = dice.pick(30_000, 400_000)
        bounds.maxTotalPartialRequestBytes = dice.pick(1, 300_000)
        return bounds
    }

    func run() throws {
        defer { tearDown() }
        // Each seed has only some kinds, so that other traffic does not hide a missing wake-up.
        let kinds = (0..<dice.pick(1, 2, 5)).compactMap { _ in dice.element(of: workload.kinds) }
        for _ in 0..<dice.pick(4, 10, 20) {
            try act(kinds)
            if dice.oneIn(5) { try settle() } else { for _ in 0..<dice.pick(0, 5, 40) { try step() } }
        }
        try settle()
        (ballast, fillsAfterGrant) = (nil, false)
        try settle()
        let calls = peers.flatMap(\.calls)
        if !isTight { for call in calls where !call.isUnread { try call.check(wasOverloaded: wasOverloaded) } }
        for call in calls { call.isUnread = false }
        try settle()
        for call in calls { try call.check(wasOverloaded: wasOverloaded) }
        try checkIdleMemory()
    }

    func checkIdleMemory() throws {
        for peer in peers { for call in peer.calls where call.end == nil { peer.cancel(call) } }
        try settle()
        for use in DeliveryRun.clientUses where budget.used(use) != 0 {
            throw Violation("an idle node holds memory for \(use); \(budget.used(use)) bytes")
        }
    }

    func tearDown() {
        for peer in peers { peer.close() }
        for loop in loops { loop.events.run() }
        for loop in loops { loop.clients.retire() }
        member.settle()
        for loop in loops { try? loop.events.syncShutdownGracefully() }
    }

    // MARK: The busy phase

    private func act(_ kinds: [() -> [Call]]) throws {
        switch dice.below(20) {
        case 0..<8: try start(dice.element(of: kinds)?() ?? [])
        case 8..<13: workload.writeElsewhere()
        case 13: member.addNotes(dice.pick(1, 30))
        case 14, 15:
            guard let peer = dice.element(of: peers), let call = dice.element(of: peer.calls) else { return }
            if dice.oneIn(5) { peer.close() } else { peer.cancel(call) }
        case 16 where looksLeft > 0:
            looksLeft -= 1
            for loop in loops { loop.events.advanceTime(by: loop.clients.lookInterval) }
        default:
            guard ballast.take() == nil, let use = dice.element(of: DeliveryRun.clientUses) else { return }
            fill(use, leaving: dice.pick(-(1 << 20), 0, 20_000, budget.limit(use) / 2))
        }
    }

    private func fill(_ use: MemoryBudget.Use, leaving left: Int) {
        ballast = MemoryBudget.Reservation(max(0, budget.room(use) - left), of: use, in: budget)
        if use == .requests || use == .watchers, left < 1 << 20 { wasOverloaded = true }
    }

    /// Others may take all room while a request that has its window arrives.
    private func fillAfterGrant() {
        guard fillsAfterGrant, ballast == nil else { return }
        guard peers.flatMap(\.calls).contains(where: { $0.isGranted && $0.end == nil }) else { return }
        fillsAfterGrant = false
        fill(.requests, leaving: -100_000)
    }

    private func start(_ calls: [Call]) throws {
        var peer = dice.element(of: peers.compactMap { $0.socket.isActive ? $0 as? HTTP2Peer : nil })
        if peer == nil || dice.oneIn(4) { peer = addPeer() }
        for call in calls {
            call.isUnread = call.method.kind != .unary && dice.oneIn(3)
            let path = call === calls[0] && dice.oneIn(5) ? call.gatewayPath : nil
            if let path, !dice.oneIn(3) {
                peers.append(try GatewayPeer(call, path: path, connect(), dice))
            } else {
                try peer?.start(call, gatewayPath: path)
            }
        }
    }

    func addPeer() -> HTTP2Peer {
        let peer = HTTP2Peer(connect(), dice)
        peers.append(peer)
        return peer
    }

    func connect() -> MemorySocket {
        let loop = loops[dice.below(loops.count)]
        let socket = MemorySocket(on: loop.events, kernelBytes: dice.pick(9_000, 70_000, 1 << 20))
        _ = loop.clients.adopt(socket, rejections: RejectionLog(DeliveryRun.logger))
        // Only a port with TLS serves the gateway over HTTP/2.
        for channel in loop.clients.connections.channels.values { channel.isSecure = true }
        return socket
    }

    // MARK: Scheduling

    func step() throws {
        steps += 1
        let peer = dice.element(of: peers)
        switch dice.below(8) {
        case 0, 1: _ = peer?.send()
        case 2: _ = try peer?.read()
        case 3: _ = peer?.openWindows()
        case 4: if member.isTurnDue { member.turn() }
        case 5: runJob()
        default: try turn(loops[dice.below(loops.count)])
        }
    }

    private func runJob() {
        if !member.jobs.isEmpty { member.jobs.remove(at: dice.below(member.jobs.count))() }
    }

    /// The gateway's pause between two turns is not a timeout, so it passes.
    private func turn(_ loop: (clients: ClientLoop, events: EmbeddedEventLoop)) throws {
        loop.events.advanceTime(by: TurnPace.pause * 4)
        try loop.clients.audit()
    }

    /// Runs until nothing moves.
    func settle() throws {
        var quietRounds = 0
        // One loop can wake the other without a visible effect.
        while quietRounds < 3 {
            steps += 1
            guard steps < 50_000 else { throw Violation("the node never comes to rest") }
            quietRounds = member.isTurnDue || !member.jobs.isEmpty ? 0 : quietRounds + 1
            if member.isTurnDue { member.turn() }
            runJob()
            fillAfterGrant()
            for loop in loops { try turn(loop) }
            for peer in peers where !peer.isFrozen {
                if [try peer.read(), peer.openWindows(), peer.send()].contains(true) { quietRounds = 0 }
            }
        }
    }
}
