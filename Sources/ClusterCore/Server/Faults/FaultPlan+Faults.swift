import Base
import QuarterdeckFaults

extension FaultPlan {
    /// Combines faults into one plan. A cut takes precedence on its link. Delays, jitters, clock jumps and drifts add
    /// up, losses combine, and the lowest rate applies. fsync delays add up, too, and EIO takes precedence over ENOSPC.
    package init(of faults: [Fault], nodes: [MemberID]) {
        var plan = FaultPlan()
        func cut(_ from: MemberID, _ to: MemberID) {
            if from != to { plan[from: from.rawValue, to: to.rawValue].isCut = true }
        }
        for fault in faults {
            switch fault {
            case .kill, .stop, .pause, .tornTail, .client, .data: break
            case .cut(let from, let to): cut(from, to)
            case .isolate(let node):
                for other in nodes {
                    cut(node, other)
                    cut(other, node)
                }
            case .partition(let groups):
                for (number, group) in groups.enumerated() {
                    for (other, rest) in groups.enumerated() where other != number {
                        for from in group { for to in rest { cut(from, to) } }
                    }
                }
            case .wire(let from, let to, let wire):
                for a in from.map({ [$0] }) ?? nodes {
                    for b in to.map({ [$0] }) ?? nodes where a != b { plan[from: a.rawValue, to: b.rawValue].add(wire) }
                }
            case .disk(let node, let disk):
                switch disk {
                case .slow(let milliseconds):
                    plan[disk: node.rawValue].syncDelayMicroseconds += Int64(milliseconds) * 1_000
                case .stuck: plan[disk: node.rawValue].isStuck = true
                case .full: if plan[disk: node.rawValue].failure == nil { plan[disk: node.rawValue].failure = .full }
                case .broken: plan[disk: node.rawValue].failure = .broken
                }
            case .clock(let node, .jump(let milliseconds)):
                plan[clock: node.rawValue].offsetMilliseconds += Int64(milliseconds)
                plan[clock: node.rawValue].leapMilliseconds += Int64(max(0, milliseconds))
            case .clock(let node, .drift(let partsPerMillion)):
                plan[clock: node.rawValue].driftPartsPerMillion += Int64(partsPerMillion)
            }
        }
        self = plan
    }
}

extension LinkTreatment {
    fileprivate mutating func add(_ wire: WireFault) {
        delayMicroseconds += Int64(wire.delayMilliseconds * 1_000)
        jitterMicroseconds += Int64(wire.jitterMilliseconds * 1_000)
        lossShare = 1 - (1 - lossShare) * (1 - wire.lossPercent / 100)
        duplicateShare = 1 - (1 - duplicateShare) * (1 - wire.duplicatePercent / 100)
        if let rate = wire.bytesPerSecond { bytesPerSecond = min(rate, bytesPerSecond ?? rate) }
    }
}
