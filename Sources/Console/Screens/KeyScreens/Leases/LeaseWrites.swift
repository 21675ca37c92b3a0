import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

// MARK: Granting and renewing

struct GrantLease: Request, Question {
    var seconds: Int64

    let verb = "grant"
    func command(_ id: RequestID) -> Command { .cluster(.leases(.grant(id, seconds: seconds))) }
    func done(_ answer: Answer, in model: inout Model) {
        model.say((answer.detail ?? "granted") + " · T keeps renewing it", keys: ["T"])
    }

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
        QuestionText(
            "Renew this lease?", note: [Span("ASK mode", .warn)],
            [[Span("Its keys live for another TTL, even if their owner is gone.", .text)], [], sameByHand])
    }
}

struct KeepRenewing: Request, Question {
    var lease: LeaseID
    var isOn: Bool

    let verb = "renew"
    func command(_ id: RequestID) -> Command { .cluster(.leases(.keepRenewing(id, lease, isOn: isOn))) }
    func done(_ answer: Answer, in model: inout Model) { model.say(answer.detail ?? (isOn ? "renewed from here" : "no longer renewed from here")) }

    func text(_ model: Model) -> QuestionText {
        let line =
            isOn
            ? "Its keys stay as long as this console runs, even if their owner is gone."
            : "It expires unless another client renews it."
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
    /// The lease got keys during an earlier question. This one is final, or a busy lease could never be revoked.
    var isRepeated = false

    static let undoLimit = 1_000

    let verb = "revoke"
    func command(_ id: RequestID) -> Command {
        let (shown, isUnread) = (isRepeated ? nil : reading?.keys, reading?.failure != nil)
        return .cluster(.leases(.revoke(id, lease, undoLimit: Self.undoLimit, shown: shown, acceptsUnread: isUnread)))
    }

    func failed(_ message: String, in model: inout Model) {
        model.say("\(verb) failed: \(message)", .bad)
        guard message == LeaseKeys.grown, model.overlay == nil, model.screen == .leases else { return }
        LeasesScreen.act(in: &model) { [lease] in $0.askRevoke(lease, isRepeated: true) }
    }

    func done(_ answer: Answer, in model: inout Model) {
        let removed = answer.result.written?.undo ?? [], count = Int64(answer.result.written?.count ?? 0)
        let canUndo = model.console.undo.last?.obstacle == nil
        let none = answer.result.written == nil ? "with any keys that it had" : "no key deleted"
        let keys = count == 0 ? none : "\(Format.plural(count, "key")) deleted"
        let end = canUndo ? "U undoes" : answer.detail ?? "no undo"
        model.say("revoked …\(LeaseText.short(lease)), \(keys) · \(end)\(answer.receipt)", canUndo ? .ok : .warn)
        LeasesScreen.act(in: &model) { [self] screen in
            let granted = reading?.state?.grantedSeconds ?? screen.state.facts[lease]?.state?.grantedSeconds ?? 60
            let revoked = KeyReversal(removed, grant: ChangeSet.Grant(id: lease, seconds: granted))
            if canUndo { screen.console.undo.amend(answer.result.request) { $0.reversal = .keys(revoked) } }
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
                lines.append([Span("All of them are deleted, and cannot be restored from here.", .text)])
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
            lines.append([Span("All of them are deleted, and undo may not be possible.", .text)])
        } else {
            lines.append([Span("reading its keys…", .dim)])
        }
        if isRepeated {
            lines.append([Span("Keys were attached while you confirmed. Any new ones are deleted too.", .warn)])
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
    mutating func askRevoke(_ lease: LeaseID, isRepeated: Bool = false) {
        let access = others[KeysScreen.self].access
        if let refusal = state.facts[lease]?.keys?.first.lazy.compactMap(access.prefixRefusal).first {
            return say(refusal, .warn)
        }
        let request = newRequest()
        ask(.leases(.examine(request, lease)))
        let keys = state.facts[lease]?.keys
        let isHarmless = keys?.count == 0 && keys?.refusal == nil && mode != .ask && !isRepeated
        let question = RevokeLease(lease: lease, request: request, isProven: !isHarmless, isRepeated: isRepeated)
        overlay = Confirmation(question, proof: isHarmless ? nil : RevokeLease.proof(lease))
    }
}

// MARK: Attaching

extension LeasesScreen {
    /// Reads the leases again, and the keys of the selected one.
    mutating func keysChanged() {
        if let lease = state.selected { state.forgetKeys(of: lease) }
        perform(.refresh)
    }
}

/// Asks which lease a key goes with.
struct LeaseForKey: FormContent {
    var key: KeyValue
    let title = "Set TTL of this key"
    var action: String { lease.text.isEmpty && key.lease != 0 ? "detaches it from its lease" : "attaches it" }
    var lease: FormField
    var fields: [FieldPath] { [\.lease] }

    /// - Parameter selected: in the list of leases.
    init(_ key: KeyValue, selected: LeaseID?) {
        self.key = key
        let former = key.lease
        lease = .text(
            "lease", former == 0 ? "" : EtcdctlText.lease(former), hint: "an id, or 30s, 5m … for a new one · Tab: the one selected in view 7", ifEmpty: "none",
            completion: selected.map { EtcdctlText.lease($0) }, isProposed: true)
    }

    func submit(in model: inout Model) throws(Refusal) {
        let target = try Self.target(in: lease, known: model.screens[LeasesScreen.self].rows)
        if target == .lease(key.lease) || target == .none && key.lease == 0 {
            throw lease.refusal("the lease is unchanged")
        }
        // Only the lease changes, so a value that came while the form was open is not a conflict.
        let newest = model.screens[KeysScreen.self].value.current
        let isUsable = newest?.path == key.path && newest?.lease == key.lease
        model.start(KeyWrite(.attach(key.path, to: target)), seeing: [isUsable ? newest ?? key : key])
    }

    fileprivate static func target(in lease: FormField, known: [LeaseID]) throws(Refusal) -> LeaseTarget {
        let text = lease.text
        if text.isEmpty { return .none }
        if let seconds = LeaseText.read(text, needsUnit: true) { return .new(seconds: seconds) }
        // Lists show 8 digits of an ID, so a shorter number is a time in seconds, as in `etcdctl lease grant`.
        if text.utf8.count < 8, text.first != "0", let seconds = LeaseText.read(text) {
            guard !known.contains(where: { String($0.rawValue, radix: 16) == text }) else {
                throw lease.refusal("a lease has this id: write \(text)s for a time, or 0\(text) for that lease")
            }
            return .new(seconds: seconds)
        }
        guard text.utf8.count <= 16, let id = UInt64(text, radix: 16), id != 0 else { throw lease.refusal("neither a lease's id nor a time such as 30s") }
        // As it is shown: the end of an id.
        let ending = known.filter { EtcdctlText.lease($0).hasSuffix(text.lowercased()) }
        return .lease(ending.count == 1 ? ending[0] : LeaseID(Int64(bitPattern: id)))
    }
}

/// One lease for the marked keys, or for the keys of a directory.
struct LeaseForKeys: FormContent {
    let selected: SelectedKeys
    var title: String { "Set TTL of " + (selected.row == nil ? selected.title : "all keys of the directory") }
    let action = "shows the changes"
    var lease = FormField.text("lease", hint: "an id, or 30s, 5m … for a new one that they share", ifEmpty: "none")
    var fields: [FieldPath] { [\.lease] }

    func submit(in model: inout Model) throws(Refusal) {
        let target = try LeaseForKey.target(in: lease, known: model.screens[LeasesScreen.self].rows)
        model.review(KeyWrite(.attachAll(selected.keys, to: target), of: selected))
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
