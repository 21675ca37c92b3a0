import Base
import QuarterdeckModel

/// Faults as text for people. The Chaos view, forms, the palette, events and toasts all use it.
public enum FaultText {
    /// `n5 disk: fsync +20 ms`, `n2 → n3 cut`, `n1 n2 | n3 apart`. `name` returns the name of a member ID.
    public static func line(_ fault: Fault, _ name: (MemberID) -> String) -> String {
        switch fault {
        case .kill(let node): return "\(name(node)) killed"
        case .stop(let node): return "\(name(node)) stopped"
        case .pause(let node): return "\(name(node)) paused"
        case .tornTail(let node): return "\(name(node)) killed, its last log record torn"
        case .cut(let from, let to): return "\(name(from)) → \(name(to)) cut"
        case .isolate(let node): return "\(name(node)) cut off from its peers"
        case .partition(let groups): return groups.map { $0.map(name).joined(separator: " ") }.joined(separator: " | ") + " apart"
        case .wire(let from, let to, let wire):
            let place = switch (from, to) {
            case (nil, nil): "all links"
            case (let from?, nil): "\(name(from)) → all"
            case (nil, let to?): "all → \(name(to))"
            case (let from?, let to?): "\(name(from)) → \(name(to))"
            }
            return "\(place) \(text(wire))"
        case .disk(let node, let disk): return "\(name(node)) disk: \(text(disk))"
        case .clock(let node, let clock): return "\(name(node)) clock: \(text(clock))"
        case .client(let fault): return text(fault, name)
        case .data(let fault): return text(fault)
        }
    }

    /// The fault as the cause of an event: `kill n1`, `partition n1 n2 | n3`.
    public static func cause(_ fault: Fault, _ name: (MemberID) -> String) -> String {
        switch fault {
        case .kill(let node): "kill \(name(node))"
        case .stop(let node): "stop \(name(node))"
        case .pause(let node): "pause \(name(node))"
        case .tornTail(let node): "torn log of \(name(node))"
        case .cut(let from, let to): "cut \(name(from)) → \(name(to))"
        case .isolate(let node): "cut off \(name(node))"
        case .partition(let groups): "partition " + groups.map { $0.map(name).sorted().joined(separator: " ") }.joined(separator: " | ")
        case .wire, .disk, .clock, .client, .data: line(fault, name)
        }
    }

    /// The line of the fault's event. nil: the event of its node already shows it (down, paused, cut off).
    public static func event(_ fault: Fault, _ name: (MemberID) -> String) -> String? {
        // The event of a node that is down does not mention its log.
        if case .down(_, let shutdown) = fault.effect, shutdown.tearsLog { return line(fault, name) }
        return fault.isShownByNodeState ? nil : line(fault, name)
    }

    /// The answer after healing the fault.
    public static func healed(_ fault: Fault, _ name: (MemberID) -> String) -> String {
        switch fault.effect {
        case .down(let node, _): "\(name(node)) restarted"
        case .paused(let node): "\(name(node)) resumed"
        case .cut(.around(let node)): "\(name(node)) linked again"
        case .cut, .degraded, .disk, .clock, .client, .data: "healed: \(line(fault, name))"
        }
    }

    /// `delay 40 ms ±5, loss 1 %`.
    public static func text(_ wire: WireFault) -> String {
        var parts: [String] = []
        if wire.delayMilliseconds > 0 { parts.append("delay \(number(wire.delayMilliseconds)) ms" + (wire.jitterMilliseconds > 0 ? " ±\(number(wire.jitterMilliseconds))" : "")) }
        if wire.lossPercent > 0 { parts.append("loss \(number(wire.lossPercent)) %") }
        if wire.duplicatePercent > 0 { parts.append("duplicates \(number(wire.duplicatePercent)) %") }
        if let rate = wire.bytesPerSecond { parts.append("at most \(Format.bytes(rate))/s") }
        return parts.isEmpty ? "unchanged" : parts.joined(separator: ", ")
    }

    public static func text(_ disk: DiskFault) -> String {
        switch disk {
        case .slow(let milliseconds): "fsync +\(milliseconds) ms"
        case .stuck: "fsync stuck"
        case .full: "full (ENOSPC)"
        case .broken: "I/O errors (EIO)"
        }
    }

    package static func text(_ fault: DataFault) -> String {
        switch fault {
        case .compaction: "history compacted"
        case .leaseExpiry(let word): "leases of \(programs(namedBy: word)) expired"
        case .tokenExpiry: "tokens expired"
        case .fullQuota: "quota full (NOSPACE)"
        case .stolenLock(let name): "lock \(Format.text(name.utf8)) held by a rival"
        case .snapshot: "snapshot saved"
        case .restore: "snapshot restored"
        case .reset: "data reset"
        case .resetPoint: "data saved"
        }
    }

    public static func text(_ clock: ClockFault) -> String {
        switch clock {
        case .jump(let milliseconds): "jump \(signed(milliseconds))"
        case .drift(let ppm): "drift \(ppm > 0 ? "+" : "")\(ppm) ppm"
        }
    }

    /// A link's fault in the few columns of a matrix cell: `+40 ±5`, `loss 5%`, `+40 5%`.
    package static func cell(_ wire: WireFault) -> String {
        if wire.delayMilliseconds > 0 {
            let delay = "+\(number(wire.delayMilliseconds))"
            if wire.lossPercent > 0 { return "\(delay) \(number(wire.lossPercent))%" }
            return delay + (wire.jitterMilliseconds > 0 ? " ±\(number(wire.jitterMilliseconds))" : "")
        }
        if wire.lossPercent > 0 { return "loss \(number(wire.lossPercent))%" }
        if wire.duplicatePercent > 0 { return "dup \(number(wire.duplicatePercent))%" }
        return wire.bytesPerSecond.map { Format.shortBytes(Int64($0)) + "/s" } ?? "ok"
    }

    package static func cell(_ disk: DiskFault) -> String {
        switch disk {
        case .slow(let milliseconds): "+\(milliseconds) ms"
        case .stuck: "stuck"
        case .full: "full"
        case .broken: "EIO"
        }
    }

    package static func cell(_ clock: ClockFault) -> String {
        switch clock {
        case .jump(let milliseconds): signed(milliseconds)
        case .drift(let ppm): "\(ppm > 0 ? "+" : "")\(ppm)ppm"
        }
    }

    private static func signed(_ milliseconds: Int) -> String {
        (milliseconds < 0 ? "-" : "+") + Format.period(milliseconds: Int64(milliseconds.magnitude))
    }

    /// Reads a duration: `30s`, `1.5s`, `2m`, `1m30s`, `500ms`, `1h`. A number without a unit means seconds. nil: not a duration.
    package static func duration(of text: String) -> TimeSpan? {
        Written.milliseconds(text, unit: 1_000).flatMap { $0 < 1_000_000_000_000 ? .milliseconds($0) : nil }
    }

    /// With a fraction only if there is one: 40, 0.5.
    package static func number(_ value: Double) -> String {
        let tenths = (value * 10).rounded() / 10
        return tenths == tenths.rounded() && abs(tenths) < 1e15 ? String(Int64(tenths)) : String(tenths)
    }
}

/// The kinds of faults in the order of the Add a fault panel, each with its key.
package enum FaultAct: CaseIterable, Hashable, Sendable {
    case kill, stop, pause, tear, cut, groups, flaky, disk, clock

    package var key: Character {
        switch self {
        case .kill: "K"
        case .stop: "E"
        case .pause: "P"
        case .tear: "T"
        case .cut: "O"
        case .groups: "B"
        case .flaky: "F"
        case .disk: "I"
        case .clock: "C"
        }
    }

    package var title: String {
        switch self {
        case .kill: "kill"
        case .stop: "stop gently"
        case .pause: "pause"
        case .tear: "tear the log"
        case .cut: "cut"
        case .groups: "partition"
        case .flaky: "degrade link"
        case .disk: "disk"
        case .clock: "clock"
        }
    }

    package var detail: String {
        switch self {
        case .kill: "as SIGKILL: nothing flushed"
        case .stop: "hands leadership over first"
        case .pause: "frozen; connections stay open"
        case .tear: "power loss: last record torn"
        case .cut: "one link, or a node's links"
        case .groups: "into groups: n1 n2 | n3"
        case .flaky: "delay jitter loss dup rate"
        case .disk: "slow · stuck · full · errors"
        case .clock: "jump · drift"
        }
    }

    package var kinds: [FaultKind] { FaultKind.allCases.filter { $0.act == self } }

    /// The key enables the fault at once. The other keys open a form for its figures. (Every fault has a form, which also sets its end.)
    package var isImmediate: Bool {
        switch self {
        case .kill, .stop, .pause, .cut: true
        case .tear, .groups, .flaky, .disk, .clock: false
        }
    }
}

extension FaultKind {
    /// nil: only a phrase or another view adds it.
    package var act: FaultAct? {
        switch self {
        case .kill: .kill
        case .stop: .stop
        case .pause: .pause
        case .tornTail: .tear
        case .cut, .isolate: .cut
        case .partition: .groups
        case .wire: .flaky
        case .diskSlow, .diskStuck, .diskFull, .diskBroken: .disk
        case .clockJump, .clockDrift: .clock
        case .client, .data: nil
        }
    }
}

extension FaultText {
    /// `kill n3` → `You killed n3`.
    package static func byYou(_ words: String) -> String {
        let past = ["kill": "killed", "stop": "stopped", "pause": "paused", "cut": "cut", "partition": "cut the cluster into", "torn": "tore"]
        let verb = String(words.prefix { $0 != " " })
        guard let done = past[verb] else { return "You: \(words)" }
        return "You \(done)" + (verb == "torn" ? " the" : "") + words.dropFirst(verb.count)
    }
}
