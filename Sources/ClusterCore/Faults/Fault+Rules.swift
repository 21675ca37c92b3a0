import Base
import QuarterdeckLedger

extension Fault {
    /// The word by which `heal` names its kind.
    package var verb: String {
        switch self {
        case .kill: "kill"
        case .stop: "stop"
        case .pause: "pause"
        case .tornTail: "tear"
        case .cut: "cut"
        case .isolate: "isolate"
        case .partition: "partition"
        case .wire: "wire"
        case .disk: "disk"
        case .clock: "clock"
        case .client: "client"
        case .data(let fault): fault.verb ?? "data"
        }
    }

    /// Whether it acts on links, disks, clocks or programs. The others act on a node's process, or on data.
    package var isPlanned: Bool {
        switch self {
        case .kill, .stop, .pause, .tornTail, .data: false
        case .cut, .isolate, .partition, .wire, .disk, .clock, .client: true
        }
    }

    /// Whether starting the node heals the fault.
    package var isDeath: Bool {
        switch self {
        case .kill, .stop, .tornTail: true
        default: false
        }
    }

    /// The node that must run for this fault.
    package var mustRun: MemberID? {
        switch self {
        case .kill(let node), .stop(let node), .pause(let node): node
        default: nil
        }
    }

    package var clientFault: ClientFault? { if case .client(let fault) = self { fault } else { nil } }

    /// The reason why no cluster can have this fault. nil: it is possible.
    package var flaw: String? {
        switch self {
        case .cut(let from, let to) where from == to: "a node has no link to itself"
        case .wire(let from?, let to?, _) where from == to: "a node has no link to itself"
        case .wire(_, _, let wire): wire.flaw
        case .partition(let groups) where groups.count(where: { !$0.isEmpty }) < 2: "a partition needs two groups"
        case .partition where Set(nodes).count < nodes.count: "a node can be in one group only"
        case .client(let fault):
            if case .delay(let milliseconds) = fault.effect, !(1...60_000).contains(milliseconds) {
                "the delay must lie between 1 ms and a minute"
            } else {
                nil
            }
        case .disk(_, .slow(let milliseconds)) where !(1...3_600_000).contains(milliseconds):
            "the delay must lie between 1 ms and an hour"
        case .clock(_, .jump(let milliseconds)) where !(1...Self.centuryMilliseconds).contains(milliseconds.magnitude):
            "the clock must jump by something, and by a century at most"
        case .clock(_, .drift(let parts)) where parts == 0 || !(-990_000...1_000_000).contains(parts):
            "the drift must lie between -990000 and 1000000 ppm"
        default: nil
        }
    }

    private static let centuryMilliseconds: UInt = 100 * 366 * 86_400_000
}

extension WireFault {
    fileprivate var flaw: String? {
        if self == WireFault() { return "this makes no link worse: give a delay, loss, duplication or rate" }
        guard delayMilliseconds >= 0, jitterMilliseconds >= 0, delayMilliseconds + jitterMilliseconds <= 3.6e6 else {
            return "delay and jitter must lie between 0 and an hour"
        }
        guard (0...100).contains(lossPercent), (0...100).contains(duplicatePercent) else {
            return "loss and duplication must lie between 0 and 100 %"
        }
        return bytesPerSecond ?? 1 > 0 ? nil : "the rate must be above 0; cut the link to let nothing through"
    }
}
