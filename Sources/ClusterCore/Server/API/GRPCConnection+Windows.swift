import Base
import DequeModule
import NIOCore
import QuarterdeckGRPC
import Replica

/// The requests of one connection that need more than the window that every stream has.
struct RequestWindows {
    /// The room of a request, from its grant until its answer.
    struct Grant {
        let stream: StreamID
        let bytes: Int
        /// nil for a small request. The budget counts that when it has arrived.
        var reservation: MemoryBudget.Reservation?
        var isSlow = false
        /// The looks since its grant, those in a row without a byte, and the bytes that it lacked at the last one.
        var looks = 0
        var idleLooks = 0
        var missingAtLook = 0
    }

    /// The window of a stream without a grant, as in etcd.
    static let streamBytes: Int32 = 65_535

    var waitingLarge = Deque<StreamID>()
    /// They wait only while windows are narrow.
    var waitingSmall = Deque<StreamID>()
    var grants: [Grant] = []
    var largeBytes = 0
    var smallBytes = 0
    /// It is in its loop's queue for the first large request.
    var isQueued = false
    /// The bytes of incomplete requests beyond the grants, as the budget has them.
    var ungrantedBytes = 0
    /// The bytes that arrived since the calls were added up.
    var unweighedBytes = 0

    var isWaiting: Bool { !waitingLarge.isEmpty || !waitingSmall.isEmpty }
    var isEmpty: Bool { !isWaiting && grants.isEmpty && ungrantedBytes == 0 }
}

// Flow control for requests. A large one gets its whole window at once, so every request that holds room can finish.
extension GRPCConnection {
    /// Small requests that any connection may have under way, and what each counts at least.
    private static let leastSmallBytes = 256 << 10
    private static let leastGrantBytes = 4 << 10

    private var smallShare: Int { max(GRPCConnection.leastSmallBytes, loop.budget.room(.requests) / 8) }

    /// Call it when bytes have arrived, and the session has gated streams or the calls of the node hold much memory.
    func checkWindows(received bytes: Int) {
        for stream in exchange(&session.gated, with: []) {
            let size = session.requestBytes(stream)
            if size > ClientLoop.smallBytes {
                windows.waitingLarge.append(stream)
            } else if size > 0 {
                windows.waitingSmall.append(stream)
            }
        }
        windows.unweighedBytes += bytes
        if !session.isNarrow, windows.unweighedBytes >= MemoryBudget.Meter.stepBytes {
            windows.unweighedBytes = 0
            if holdsTooMuch { session.setNarrow(true) }
        }
        if windows.isWaiting || session.isNarrow { loop.watchFlow(of: self) }
    }

    private var holdsTooMuch: Bool {
        let isShort = loop.budget.room(.slowClients) < loop.budget.limit(.slowClients) / 2
        if windows.ungrantedBytes > (isShort ? 0 : loop.bounds.fairPartialRequestBytes) { return true }
        return loop.hasManyRequests && table.all.reduce(0) { $0 + loop.calls[$1].heldBytes } > smallShare
    }

    /// Counts what has arrived of requests without a grant.
    /// - Returns: false if the client sends more than its windows can explain.
    func countUngranted() -> Bool {
        let held = session.bufferedRequestBytes + httpStreams.values.reduce(0) { $0 + $1.call.waitingBytes }
        let granted = windows.grants.reduce(0) { $0 + (session.missingRequestBytes($1.stream) > 0 ? $1.bytes : 0) }
        let bytes = max(0, held - granted)
        let counted = bytes < MemoryBudget.Meter.stepBytes / 4 ? 0 : bytes
        let growth = counted - exchange(&windows.ungrantedBytes, with: counted)
        loop.budget.add(growth, to: .slowClients)
        guard counted > 0 else { return true }
        loop.watchFlow(of: self)
        if holdsTooMuch { session.setNarrow(true) }
        let isOverrun = growth > 0 && bytes > MemoryBudget.Meter.stepBytes && loop.budget.isOverrun(.slowClients)
        return bytes <= loop.bounds.maxPartialRequestBytes && !isOverrun
    }

    /// Frees the room of requests that are answered, and grants windows to those that wait.
    /// - Returns: whether the session has more to send.
    func advanceWindows() -> Bool {
        var kept = exchange(&windows.grants, with: [])
        kept.removeAll { grant in
            guard !isUnderWay(grant.stream) else { return false }
            if grant.reservation == nil { windows.smallBytes -= grant.bytes } else { windows.largeBytes -= grant.bytes }
            return true
        }
        windows.grants = kept
        var hasGranted = false
        while windows.smallBytes < smallShare, let stream = windows.waitingSmall.popFirst() {
            guard case let size = session.requestBytes(stream), size > 0 else { continue }
            let bytes = max(size, GRPCConnection.leastGrantBytes)
            windows.smallBytes += bytes
            windows.grants.append(RequestWindows.Grant(stream: stream, bytes: bytes))
            session.grantWindow(stream)
            hasGranted = true
        }
        while let size = nextLargeSize() {
            // A connection has at most as much as it leaves to the others, and they go first if they have nothing.
            let room = loop.budget.roomForLargeRequests
            let fits = windows.largeBytes == 0 ? room > 0 : windows.largeBytes + size <= room
            guard fits, loop.flow.queued.isEmpty else {
                if windows.largeBytes == 0 { loop.queueForWindow(self) }
                break
            }
            grantLarge()
            hasGranted = true
        }
        return hasGranted
    }

    private func isUnderWay(_ stream: StreamID) -> Bool {
        guard let place = table.find(stream) else { return session.missingRequestBytes(stream) > 0 }
        switch loop.work(place) {
        case .answered, .range, .readTxn, .weighedTxn: return true
        default: return false
        }
    }

    /// Skips the requests that were cancelled, or that fitted into their own window.
    private func nextLargeSize() -> Int? {
        while let stream = windows.waitingLarge.first {
            if case let size = session.requestBytes(stream), size > 0 { return size }
            windows.waitingLarge.removeFirst()
        }
        return nil
    }

    /// Grants the window of the large request that has waited longest.
    func grantLarge() {
        guard let size = nextLargeSize(), let stream = windows.waitingLarge.popFirst() else { return }
        let reservation = MemoryBudget.Reservation(size, of: .partialRequests, in: loop.budget)
        windows.largeBytes += size
        windows.grants.append(RequestWindows.Grant(stream: stream, bytes: size, reservation: reservation))
        session.grantWindow(stream)
    }

    /// A large request that has waited for its window may exceed the part for requests by half. Others may have taken
    /// the room while it arrived. The reserve of small calls goes further.
    func honoursGrant(_ stream: StreamID) -> Bool {
        -loop.budget.room(.requests) < loop.budget.limit(.requests) / 2
            && windows.grants.contains { $0.stream == stream && $0.reservation != nil }
    }

    /// Call it at each look. A request that waits for its client leaves the room that all large requests share.
    func reviewWindows() {
        _ = countUngranted()
        if session.isNarrow, !windows.isWaiting, !holdsTooMuch { session.setNarrow(false) }
        var stalled: [StreamID] = []
        for at in windows.grants.indices where windows.grants[at].reservation != nil {
            var grant = windows.grants[at]
            let missing = session.missingRequestBytes(grant.stream)
            grant.looks += 1
            grant.idleLooks = exchange(&grant.missingAtLook, with: missing) == missing ? grant.idleLooks + 1 : 0
            if loop.budget.room(.slowClients) < grant.bytes {
                if missing > 0, grant.idleLooks >= ClientLoop.stalledLooks { stalled.append(grant.stream) }
            } else if !grant.isSlow, grant.looks > 1, missing > 0 || !answers.isEmpty {
                grant.isSlow = true
                grant.reservation = MemoryBudget.Reservation(grant.bytes, of: .slowClients, in: loop.budget)
            }
            windows.grants[at] = grant
        }
        for stream in stalled { reset(stream, .refusedStream) }
    }
}
