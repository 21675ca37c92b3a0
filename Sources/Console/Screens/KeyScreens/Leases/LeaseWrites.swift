import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

// MARK: Granting and renewing

struct GrantLease: Request, Question {
    var seconds: Int64

    let verb = "grant"
    func command(_ id: RequestID) -> Command { .cluster(.leases(.grant(id, seconds: seconds))) }
    func done(_ answer: Answer, in model: inout Model) { model.say((answer.detail ?? "granted") + " · T keeps renewing it") }

    func text(_ model: Model) -> QuestionText {
        QuestionText("Grant a lease?", note: [Span("ASK mode", .warn)], [[Span("It ends after \(LeaseText.seconds(seconds)) unless it is renewed.", .text)], [], sameByHand])
    }
}

struct NewLease: FormContent {
    let title = "Grant a lease", action = "grants it"
    // etcd's own limit.
    var time = FormField.figure("for", "30s", Figure(accepted: "a time, such as 30s, 5m or 1h", range: 1...9_000_000_000) { LeaseText.read($0).map(Double.init) })
    var fields: [FieldPath] { [\.time] }

    func notes(_ model: Model) -> [[Span]] {
        [[Span("It ends then unless it is renewed.", .text)], [Span("etcdctl lease grant \((try? time.number()).map { String($0) } ?? "…")", .faint)]]
    }
    func submit(in model: inout Model) throws(Refusal) { model.propose(GrantLease(seconds: Int64(try time.number()))) }
}

struct RenewLease: Request, Question {
    var lease: LeaseID

    let verb = "renew"
    func command(_ id: RequestID) -> Command { .cluster(.leases(.renew(id, lease))) }
    func done(_ answer: Answer, in model: inout Model) { model.say(answer.detail ?? "renewed") }

    func text(_ model: Model) -> QuestionText {
        QuestionText("Renew this lease?", note: [Span("ASK mode", .warn)], [[Span("Its keys live on for that time, also if their owner is gone.", .text)], [], sameByHand])
    }
}

struct KeepRenewing: Request, Question {
    var lease: LeaseID
    var isOn: Bool

    let verb = "renew"
    func command(_ id: RequestID) -> Command { .cluster(.leases(.keepRenewing(id, lease, isOn: isOn))) }
    func done(_ answer: Answer, in model: inout Model) { model.say(answer.detail ?? (isOn ? "renewed from here" : "no longer renewed from here")) }

    func text(_ model: Model) -> QuestionText {
        let line = isOn ? "Its keys stay as long as this console runs, also if their owner is gone." : "It ends in its own time unless another client renews it."
        return QuestionText(isOn ? "Keep renewing this lease?" : "Stop renewing this lease?", note: [Span("ASK mode", .warn)], [[Span(line, .text)], [], sameByHand])
    }
}

// MARK: Revoking

/// The keys are read while the question is on the screen.
struct RevokeLease: Request, Question {
    var lease: LeaseID
    /// Of the reading.
    var request: RequestID
    var isProven: Bool
    /// nil: on its way.
    var reading: LeaseReading?
    /// Why the values of its keys cannot be read.
    var obstacle: String?

    static let undoLimit = 1_000

    let verb = "revoke"
    func command(_ id: RequestID) -> Command { .cluster(.leases(.revoke(id, lease, undoLimit: Self.undoLimit))) }

    func done(_ answer: Answer, in model: inout Model) {
        let removed = answer.result.removed, count = answer.result.removedCount
        let canUndo = model.console.undo.last?.obstacle == nil
        let keys = count == 0 ? "no key went" : "\(Format.plural(count, "key")) deleted"
        let end = canUndo ? "U undoes" : answer.detail ?? "no undo"
        model.say("revoked …\(LeaseText.short(lease)), \(keys) · \(end)\(answer.receipt)", canUndo ? .ok : .warn)
        LeasesScreen.act(in: &model) { [self] screen in
            let granted = reading?.state?.grantedSeconds ?? screen.state.facts[lease]?.state?.grantedSeconds ?? 60
            let revoked = RevokedLease(id: lease, grantedSeconds: granted, keys: removed)
            if canUndo { screen.console.undo.amend(answer.result.request) { $0.reversal = .lease(revoked) } }
            screen.perform(.refresh)
        }
    }

    var waitsFor: String? { reading == nil ? "wait for its keys" : nil }

    func text(_ model: Model) -> QuestionText {
        var lines: [[Span]] = [[Span(EtcdctlText.lease(lease), .text, .bold)]]
        if let state = reading?.state, state.leftSeconds >= 0 {
            lines[0].append(Span("  \(LeaseText.seconds(state.leftSeconds)) left of \(LeaseText.seconds(state.grantedSeconds))", .dim))
        }
        var note = ""
        if let keys = reading?.keys {
            if let refusal = keys.refusal {
                lines.append([Span("Its keys cannot be listed: \(refusal)", .warn)])
                lines.append([Span("All of them are deleted, and cannot be brought back from here.", .text)])
            } else if keys.count == 0 {
                lines.append([Span("It has no keys: nothing is deleted.", .text)])
            } else {
                lines.append([Span(keys.count == 1 ? "This key is deleted with it:" : "These \(Format.count(keys.count)) keys are deleted with it:", .bad, .bold)])
                lines += keys.first.prefix(5).map { [Span("  " + Format.fittedTail(Format.text($0), 64), .text)] }
                if keys.count > 5 { lines.append([Span("  … and \(Format.count(keys.count - 5)) more", .dim)]) }
                if let obstacle {
                    lines.append([Span("No undo, since their values may not be read: \(obstacle)", .warn)])
                } else if keys.count > Self.undoLimit {
                    lines.append([Span("More than \(Format.count(Self.undoLimit)): undo will not be possible.", .warn)])
                } else {
                    note = model.lacksSpace ? "undo needs space first" : "U writes the keys again"
                }
            }
        } else if let failure = reading?.failure {
            lines.append([Span("Its keys cannot be read: \(failure)", .bad)])
        } else {
            lines.append([Span("reading its keys…", .dim)])
        }
        return QuestionText("Revoke this lease?", note: [Span(note, .dim)], lines + [sameByHand])
    }

    func confirmed(in model: inout Model) {
        // It was thought to have no keys.
        guard isProven || reading?.keys?.count == 0 && reading?.keys?.refusal == nil else {
            var question = self
            question.isProven = true
            model.overlay = Confirmation(question, proof: Self.proof(lease))
            return
        }
        model.send(self)
    }

    static func proof(_ lease: LeaseID) -> String { String(EtcdctlText.lease(lease).suffix(4)) }
}

extension LeasesScreen {
    mutating func askRevoke(_ lease: LeaseID) {
        let request = newRequest()
        ask(.leases(.examine(request, lease)))
        let keys = state.facts[lease]?.keys
        let isHarmless = keys?.count == 0 && keys?.refusal == nil && mode != .ask
        overlay = Confirmation(RevokeLease(lease: lease, request: request, isProven: !isHarmless), proof: isHarmless ? nil : RevokeLease.proof(lease))
    }
}

// MARK: Undoing

/// A lease that was revoked cannot come back as it was: its owner has given it up. Its keys can, in two ways.
struct ReviveChoice: Overlay {
    var lease: RevokedLease
    var entry: RequestID

    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        switch key.code {
        case .escape, .character("n"), .character("q"): return false
        case .character("l"): model.send(UndoLease(lease: lease, isWithLease: true, reverts: entry))
        case .character("w") where !lease.keys.isEmpty:
            model.send(UndoLease(lease: lease, isWithLease: false, reverts: entry))
        default: return true
        }
        return false
    }

    func draw(_ canvas: inout Canvas, _ model: Model) {
        let inside = model.overlayBox(
            &canvas, columns: 76, rows: lease.keys.isEmpty ? 7 : 10, title: "Undo the revocation of …\(LeaseText.short(lease.id))", right: [Span("Esc", .dim)])
        var lines: [[Span]] = []
        let keys = Format.plural(Int64(lease.keys.count), "key")
        if !lease.keys.isEmpty { lines += [[Span("\(keys) can be written again, where they do not exist now:", .text)], []] }
        lines.append([Span("l", .key, .bold), Span("  with the lease: granted again for \(LeaseText.seconds(lease.grantedSeconds)), with its id", .text)])
        lines.append([Span("   it ends then unless its owner, or T here, renews it", .dim)])
        if !lease.keys.isEmpty {
            lines.append([Span("w", .key, .bold), Span("  without a lease: they stay until they are deleted", .text)])
        }
        for (index, line) in lines.prefix(max(0, inside.rows - 1)).enumerated() { canvas.put(line, inside.column + 2, inside.row + 1 + index, width: inside.columns - 4) }
    }
}

struct UndoLease: Request {
    var lease: RevokedLease
    var isWithLease: Bool
    var reverts: RequestID?

    let verb = "undo"

    func command(_ id: RequestID) -> Command {
        if isWithLease { return .cluster(.leases(.revive(id, lease))) }
        var keys = lease.keys
        for index in keys.indices { keys[index].lease = 0 }
        return .cluster(.restore(id, keys))
    }

    func done(_ answer: Answer, in model: inout Model) {
        let detail = answer.detail.map { " · \($0)" } ?? ""
        let count = Format.plural(Int64(lease.keys.count), "key")
        let keys = "\(count) written again \(isWithLease ? "with the lease" : "without a lease")"
        model.say("undone: \(lease.keys.isEmpty ? "the lease is granted again" : keys)\(answer.receipt)\(detail)")
        LeasesScreen.act(in: &model) { screen in
            if isWithLease { screen.state.granted = lease.id }
            screen.perform(.refresh)
        }
    }
}

// MARK: Attaching

/// Gives a key a lease, or takes it from it. Its value stays.
struct AttachKey: Request, Question {
    var key: Key
    var target: LeaseTarget
    /// Its keys, if they were read.
    var former: LeaseID?
    var isFromKeys: Bool

    let verb = "attach"
    func command(_ id: RequestID) -> Command { .cluster(.leases(.attach(id, key: key, to: target, insteadOf: former))) }

    func done(_ answer: Answer, in model: inout Model) {
        let name = Format.fittedTail(Format.text(key), 40)
        let text =
            switch target {
            case .none: "\(name) has no lease: it stays until it is deleted"
            case .lease(let lease): "\(name) goes with lease …\(LeaseText.short(lease))"
            case .new(let seconds): "\(name) goes in \(LeaseText.seconds(seconds)) unless its new lease is renewed (view 7)"
            }
        model.say(text + answer.receipt)
        if isFromKeys {
            KeysScreen.act(in: &model) { $0.wrote(key) }
        } else {
            LeasesScreen.act(in: &model) { $0.keysChanged() }
        }
    }

    func conflicted(with current: KeyValue?, in model: inout Model) {
        model.say(current == nil ? "\(Format.text(key)) does not exist" : "\(Format.text(key)) has got another lease: nothing was changed", .warn)
    }

    func text(_ model: Model) -> QuestionText {
        let line =
            switch target {
            case .none: "It stays until it is deleted."
            case .lease(let lease): "It is deleted when lease …\(LeaseText.short(lease)) ends."
            case .new(let seconds): "It is deleted after \(LeaseText.seconds(seconds)) unless a client renews its new lease."
            }
        return QuestionText(
            target == .none ? "Take the lease from this key?" : "Give this key a lease?", note: [Span("ASK mode", .warn)],
            [[Span(Format.fittedTail(Format.text(key), 66), .text, .bold)], [Span(line, .text)], sameByHand])
    }
}

extension LeasesScreen {
    /// Of the selected lease: they are asked for again.
    mutating func keysChanged() { if let lease = state.selected { state.forgetKeys(of: lease) } }
}

/// Asks which key goes with a lease.
struct KeyForLease: FormContent {
    var lease: LeaseID
    let action = "attaches it"
    var key: FormField

    var title: String { "Attach a key to lease …\(LeaseText.short(lease))" }
    var fields: [FieldPath] { [\.key] }

    init(_ lease: LeaseID, _ key: Key?) {
        self.lease = lease
        self.key = .key("key", key?.bytes ?? [], hint: "it keeps its value, and is deleted when the lease ends", isProposed: true)
    }

    func submit(in model: inout Model) throws(Refusal) { model.propose(AttachKey(key: try key.key(), target: .lease(lease), former: nil, isFromKeys: false)) }
}

/// Asks which lease a key goes with.
struct LeaseForKey: FormContent {
    var key: Key
    var former: LeaseID
    let title = "Lease of this key", action = "attaches it"
    var lease: FormField
    var fields: [FieldPath] { [\.lease] }

    /// - Parameter selected: in the list of leases.
    init(_ key: Key, former: LeaseID, selected: LeaseID?) {
        (self.key, self.former) = (key, former)
        lease = .text(
            "lease", former == 0 ? "" : EtcdctlText.lease(former), hint: "an id, or 30s, 5m … for a new one · Tab: the one selected in view 7", ifEmpty: "none",
            completion: selected.map { EtcdctlText.lease($0) }, isProposed: true)
    }

    func submit(in model: inout Model) throws(Refusal) {
        let target = try target(known: model.screens[LeasesScreen.self].rows)
        if target == .lease(former) || target == .none && former == 0 { throw lease.refusal("that is what it has now") }
        model.propose(AttachKey(key: key, target: target, former: former, isFromKeys: true))
    }

    private func target(known: [LeaseID]) throws(Refusal) -> LeaseTarget {
        let text = lease.text
        if text.isEmpty { return .none }
        if let seconds = LeaseText.read(text, needsUnit: true) { return .new(seconds: seconds) }
        guard text.utf8.count <= 16, let id = UInt64(text, radix: 16), id != 0 else { throw lease.refusal("neither a lease's id nor a time such as 30s") }
        // As it is shown: the end of an id.
        let ending = known.filter { EtcdctlText.lease($0).hasSuffix(text.lowercased()) }
        return .lease(ending.count == 1 ? ending[0] : LeaseID(Int64(bitPattern: id)))
    }
}

// MARK: Leaving

extension Model {
    /// Leases that this console renews, for the header.
    package var renewingSpans: [Span] {
        let count = screens[LeasesScreen.self].renewing.count
        return count == 0 ? [] : [Span(size.columns >= 110 ? "   " : " ", .faint), Span("RENEWS \(count)", .warn, .bold)]
    }

    /// What ends with the console, for the question before it closes.
    var renewingLines: [[Span]] {
        let state = screens[LeasesScreen.self]
        guard !state.renewing.isEmpty else { return [] }
        let facts = state.renewing.compactMap { state.facts[$0] }
        let keys = facts.reduce(0) { $0 + ($1.keys?.count ?? 0) }
        let longest = facts.compactMap { $0.state?.grantedSeconds }.max()
        let what = state.renewing.count == 1 ? "A lease that this console renews ends" : "\(state.renewing.count) leases that this console renews end"
        let time = longest.map { " within \(LeaseText.seconds($0))" } ?? ""
        return [[Span("\(what)\(time)" + (keys == 0 ? "." : ", with \(Format.plural(Int64(keys), "key"))."), .warn)]]
    }
}
