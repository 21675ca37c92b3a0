import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The figures of a fault, its end, and its expected effect.
struct FaultForm: FormContent {
    private static let disks: [(title: String, kind: FaultKind)] = [("slow fsync", .diskSlow), ("stuck fsync", .diskStuck), ("full", .diskFull), ("I/O errors", .diskBroken)]
    private static let clocks: [(title: String, kind: FaultKind)] = [("jump", .clockJump), ("drift", .clockDrift)]

    let act: FaultAct
    /// As they were when the form was opened: the choices index them.
    private let members: [MemberState]
    var node, from, to, way, groups, disk, added, clock: FormField
    var delay = FormField.figure("delay", "40ms", .milliseconds(0...60_000), hint: "added to each message", ifEmpty: "none")
    var jitter = FormField.figure("jitter", "5ms", .milliseconds(0...60_000), hint: "the delay varies by up to this", ifEmpty: "none")
    var loss = FormField.figure("loss", "0%", .percent(), hint: "share of messages that are lost", ifEmpty: "none")
    var duplicate = FormField.figure("duplicate", "0%", .percent(), hint: "share of messages that arrive twice", ifEmpty: "none")
    var rate = FormField.figure("rate", "", .bytesPerSecond, ifEmpty: "no limit")
    var jump = FormField.figure("by", "+5s", .jump, hint: "once")
    var drift = FormField.figure("by", "+100ppm", .drift)
    var duration = FormField.figure("for", "", .duration, hint: "then it heals by itself", ifEmpty: "until healed")

    var title: String { act.title.prefix(1).uppercased() + act.title.dropFirst() }
    let action = "starts it"
    var fields: [FieldPath] {
        let own: [FieldPath] =
            switch act {
            case .kill, .stop, .pause, .tear: [\.node]
            case .cut: [\.from, \.to, \.way]
            case .flaky: [\.from, \.to, \.way, \.delay, \.jitter, \.loss, \.duplicate, \.rate]
            case .groups: [\.groups]
            case .disk: [\.node, \.disk, \.added]
            case .clock: [\.node, \.clock, \.jump, \.drift]
            }
        return own + [\.duration]
    }
    var unused: [FieldPath] { (disk.choice == 0 ? [] : [\.added]) + (clock.choice == 0 ? [\.drift] : [\.jump]) }
    /// The field that is changed most often.
    var start: FieldPath {
        switch act {
        case .kill, .stop, .pause, .tear, .cut: \.duration
        case .flaky: \.delay
        case .groups: \.groups
        case .disk: \.added
        case .clock: \.clock
        }
    }

    /// - Parameters:
    ///   - node, peer: the selection in the matrix. Both index `members`.
    init(_ act: FaultAct, _ members: [MemberState], node: Int, peer: Int?, support: FaultSupport) {
        (self.act, self.members) = (act, members)
        let names = members.map(\.name), nodes = names.map { FormField.Option($0) }, all = [FormField.Option("all")]
        func kinds(_ list: [(title: String, kind: FaultKind)], hint: String) -> FormField {
            .choice("what", list.map { .init($0.title, obstacle: support.reason($0.kind)) }, list.firstIndex { support.reason($0.kind) == nil } ?? 0, hint: hint)
        }
        self.node = .choice("node", nodes, node, hint: "the affected node")
        from = .choice("from", act == .flaky ? nodes + all : nodes, node, hint: "the sender")
        to = .choice("to", nodes + all, peer ?? names.count, hint: "the receiver; all: every other node")
        way = .choice("way", [.init("both ways"), .init("one way")], peer == nil ? 0 : 1, hint: "one way: the other direction works")
        let others = names.indices.filter { $0 != node }.map { names[$0] }.joined(separator: " ")
        groups = .text("groups", names.indices.contains(node) ? "\(names[node]) | \(others)" : "", hint: "split by |; nodes in no group keep their links", isProposed: true)
        disk = kinds(Self.disks, hint: "how the disk fails")
        added = .figure("added", "20ms", .milliseconds(1...60_000), hint: "every fsync takes this much longer")
        clock = kinds(Self.clocks, hint: "jump once, or run fast or slow")
    }

    // MARK: The expected effect

    func faults() throws(Refusal) -> [Fault] {
        func member(_ field: FormField) -> MemberID? { members.indices.contains(field.choice) ? members[field.choice].id : nil }
        let sender = member(from), receiver = member(to), isBothWays = way.choice == 0
        guard let target = member(node) else { throw Refusal("no node yet") }
        if act == .cut || act == .flaky, let sender, sender == receiver { throw to.refusal("a node has no link to itself") }
        switch act {
        case .kill: return [.kill(target)]
        case .stop: return [.stop(target)]
        case .pause: return [.pause(target)]
        case .tear: return [.tornTail(target)]
        case .cut:
            guard let sender else { throw Refusal("no node yet") }
            // Everything it sends, or all of its links.
            guard let receiver else { return isBothWays ? [.isolate(sender)] : members.filter { $0.id != sender }.map { .cut(from: sender, to: $0.id) } }
            return [isBothWays ? .partition([[sender], [receiver]]) : .cut(from: sender, to: receiver)]
        case .groups:
            do throws(Refusal) { return [.partition(try Self.groups(groups.text, members))] } catch { throw groups.refusal(error.reason) }
        case .flaky:
            let wire = try wire(), there = Fault.wire(from: sender, to: receiver, wire)
            return isBothWays && (sender != nil || receiver != nil) ? [there, .wire(from: receiver, to: sender, wire)] : [there]
        case .disk:
            switch disk.choice {
            case 0: return [.disk(target, .slow(milliseconds: try added.number()))]
            case 1: return [.disk(target, .stuck)]
            case 2: return [.disk(target, .full)]
            default: return [.disk(target, .broken)]
            }
        case .clock: return [.clock(target, clock.choice == 0 ? .jump(milliseconds: try jump.number()) : .drift(partsPerMillion: try drift.number()))]
        }
    }

    private func wire() throws(Refusal) -> WireFault {
        var wire = WireFault()
        wire.delayMilliseconds = try delay.figure() ?? 0
        wire.jitterMilliseconds = wire.delayMilliseconds == 0 ? 0 : try jitter.figure() ?? 0
        if wire.jitterMilliseconds > wire.delayMilliseconds { throw jitter.refusal("at most the delay, \(FaultText.number(wire.delayMilliseconds)) ms") }
        wire.lossPercent = try loss.figure() ?? 0
        wire.duplicatePercent = try duplicate.figure() ?? 0
        wire.bytesPerSecond = try rate.figure().map { Int($0) }
        if wire == WireFault() { throw delay.refusal("nothing is set: give a delay, a loss, duplicates or a rate") }
        return wire
    }

    /// `n1 n2 | n3`.
    static func groups(_ text: String, _ members: [MemberState]) throws(Refusal) -> [[MemberID]] {
        var seen: Set<MemberID> = []
        let names = members.map(\.name), groups = text.split(separator: "|", omittingEmptySubsequences: false).map { $0.split { $0 == " " || $0 == "," } }
        for word in groups.joined() {
            guard let member = members.first(where: { $0.name == word }) else { throw Refusal("\(word) is not a node; nodes are \(names.joined(separator: " "))") }
            guard seen.insert(member.id).inserted else { throw Refusal("\(word) is named twice") }
        }
        if groups.count < 2 { throw Refusal("at least two, split by |, like \(names.prefix(1).joined()) | \(names.dropFirst().joined(separator: " "))") }
        if groups.contains(where: \.isEmpty) { throw Refusal("a side of | is empty") }
        return groups.map { group in group.compactMap { word in members.first { $0.name == word }?.id } }
    }

    func notes(_ model: Model) -> [[Span]] {
        do throws(Refusal) {
            let faults = try faults(), end = try duration.figure().map { ", for \(Format.period(milliseconds: Int64($0)))" } ?? ", until healed"
            let line = [Span("▲ ", .warn, .bold), Span(faults.map(model.faultLine).joined(separator: " and ") + end, .text)]
            if let reason = model.obstacle(to: faults)?.description { return [line, [Span(reason, .warn)]] }
            if let remark = model.quorumRemark(faults) { return [line, [Span(remark, .bad)]] }
            return [line, [Span(model.quorumFacts(with: faults).sentence, .dim)]]
        } catch { return [[], []] }
    }

    func submit(in model: inout Model) throws(Refusal) {
        let milliseconds = try duration.figure().map { Int64($0) }, faults = try faults()
        if let reason = model.obstacle(to: faults)?.description { throw Refusal(reason) }
        model.add(faults, milliseconds: milliseconds)
    }
}

extension Figure {
    package static let duration = Figure(accepted: "100ms to 24h, such as 30s or 2m", range: 100...86_400_000) { time($0) }

    /// Of a clock, in milliseconds.
    static let jump = Figure(accepted: "a time with its sign, such as +5s or -2m", range: -31_536_000_000...31_536_000_000) { text in
        let isBack = text.first == "-" || text.first == "−"
        guard let size = time(isBack || text.first == "+" ? String(text.dropFirst()) : text), size > 0 else { return nil }
        return isBack ? -size : size
    }

    static let drift = Figure(accepted: "-500,000 to 500,000 ppm, not 0; below 0 the clock is too slow", range: -500_000...500_000) { text in
        whole((text.hasSuffix("ppm") ? String(text.dropLast(3)) : text).trimmed).flatMap { $0 == 0 ? nil : Double($0) }
    }

    /// `64k`, `1.5M`, `900`.
    static let bytesPerSecond = Figure(accepted: "at least 100 bytes a second, such as 900, 64k or 1M", range: 100...10_000_000_000) { text in
        var digits = text.lowercased()
        for ending in ["/s", "b"] where digits.hasSuffix(ending) { digits.removeLast(ending.count) }
        let units: [Character: Double] = ["k": 1e3, "m": 1e6, "g": 1e9]
        guard let unit = digits.last.flatMap({ units[$0] }) else { return decimal(digits.trimmed) }
        return decimal(String(digits.dropLast()).trimmed).map { $0 * unit }
    }
}
