import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

/// The page before a write of keys. It shows one change set, and `y` writes exactly that value.
struct Review: FormSequel {
    enum Stage: Hashable, Sendable {
        case reading(RequestID?)
        /// The change set could not be made.
        case failed(String)
        case ready
        case writing(RequestID)
    }

    /// The page itself receives the answer.
    private struct Plan: Request {
        let intent: KeyIntent
        let verb = "read"

        func command(_ id: RequestID) -> Command { .cluster(.keys(.plan(id, intent))) }
        func done(_ answer: Answer, in model: inout Model) {}
        func failed(_ message: String, in model: inout Model) {}
    }

    /// A write that deletes or overwrites more values is confirmed by the number of its keys.
    private static let plainLossLimit = 50

    let isQuestion = true
    let write: KeyWrite
    var form: (any Overlay)?
    /// Why the page is shown again.
    private(set) var refusal: String?
    /// The set that was refused.
    private let former: ChangeSet?
    private(set) var stage = Stage.reading(nil)
    private(set) var set: ChangeSet
    /// nil until `settle` has laid out the present set.
    private(set) var text: ReviewText?
    private(set) var page = ListCursor(isPage: true)
    private(set) var field = TextField(holdsKey: true)
    /// The text that the user must type. nil: `y` is enough.
    private(set) var proof: String?
    /// Why the last key had no effect.
    private(set) var complaint: String?

    init(_ write: KeyWrite, refusal: String? = nil, after former: ChangeSet? = nil) {
        (self.write, self.refusal, self.former) = (write, refusal, former)
        set = ChangeSet(write.intent.verb, [])
        proof = write.proof
    }

    var isWaiting: Bool { if case .writing = stage { true } else { false } }
    var needsDecision: Bool {
        stage == .ready && (!self.set.forbidden.isEmpty || text?.hasConflicts ?? true || text?.lacksLeases ?? true)
    }
    /// Whether `o` drops the conditions, since a key that changes all the time would fail them forever. A deletion
    /// does so at once. New values are first tried once more with their conditions.
    var offersForce: Bool {
        let set = set
        guard set.canBeForced, set.forbidden.isEmpty else { return false }
        guard set.hasConflicts else { return former != nil && refusal != nil && !set.lacksLeases }
        return set.onlyDeletes || former != nil && set.wasOverridden
    }
    var asksForProof: Bool {
        if case .reading = stage { return proof != nil }
        return proof != nil && stage == .ready && !needsDecision && !self.set.isEmpty
    }

    mutating func read(in model: inout Model) { stage = .reading(model.send(Plan(intent: write.intent))) }

    mutating func show(_ new: ChangeSet) { (set, stage, text, complaint) = (new, .ready, nil, nil) }

    mutating func hear(_ result: CommandResult) -> Bool {
        guard stage == .reading(result.request) else { return stage != .writing(result.request) }
        guard var new = result.changeSet else {
            (stage, text) = (.failed(result.outcome.refusal ?? "no answer"), nil)
            return true
        }
        if let former, write.intent.followsCluster { new.markConflicts(since: former) }
        if former == nil { new.markConflicts(since: write.listed) }
        let wasEarly = complaint != nil
        show(new)
        if wasEarly { complaint = "not written: you confirmed before the keys were read" }
        return true
    }

    mutating func settle(in model: Model) {
        let place = model.bodyRect.content
        if text?.columns != place.columns || text?.showsSecrets != model.console.showsSecrets {
            text = ReviewText(self, columns: place.columns, in: model)
            let limit = model.mode == .ask ? 1 : Self.plainLossLimit
            let isLarge = model.asksForProof && set.edits.count(where: \.losesValue) > limit
            proof = write.proof ?? (isLarge ? String(set.keyCount) : nil)
        }
        // The last row has the count of the lines that are out of sight, and the one above it has the proof.
        let rows = max(1, place.rows - (asksForProof ? 2 : 1))
        page.fit(Rect(column: place.column, row: place.row, columns: place.columns, rows: rows))
        text?.layOut(rows: page.top + 3 * rows)
        page.resize(to: text?.rows.count ?? 0)
    }

    // MARK: Keys

    mutating func paste(_ text: String) { if asksForProof { field.insert(text) } }

    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        complaint = nil
        if key.code == .escape { return close(in: &model) }
        if isForProof(key) {
            _ = field.handle(key)
            return true
        }
        switch key {
        case KeyPress("n"), KeyPress("q"): return close(in: &model)
        case KeyPress("y"), KeyPress("Y"), .control("s"), KeyPress(.function(9)), KeyPress(.enter):
            return confirm(key, in: &model)
        case KeyPress("e") where write.origin == .editor || write.origin == .text: return editAgain(in: &model)
        case KeyPress("m"), KeyPress("t"), KeyPress("o"), KeyPress("w"): return decide(key, in: &model)
        case .control("o"): return decide(KeyPress("o"), in: &model)
        case KeyPress("r"): if case .failed = stage { read(in: &model) }
        case ReadingVerb.uncoverKey: model.toggleSecrets()
        case KeyPress(.tab), KeyPress(.backTab):
            text?.layOutNextKey(after: page.top)
            page.resize(to: text?.rows.count ?? 0)
            page.jump(forward: key.code == .tab) { [text] in text?.rows[$0].isHead == true }
        case KeyPress("G"), KeyPress(.end):
            text?.layOut(rows: .max)
            page.resize(to: text?.rows.count ?? 0)
            page.move(.bottom)
        default: page.move(key)
        }
        return true
    }

    /// A name takes all characters, also before the keys are read. A number leaves the letters to the page.
    private func isForProof(_ key: KeyPress) -> Bool {
        guard case .character(let character) = key.code else { return key.code == .backspace }
        guard key.modifiers.isEmpty else { return asksForProof && [.control("u"), .control("w")].contains(key) }
        return write.proof == nil ? character.isASCII && character.isNumber : asksForProof && !isOverride(key)
    }

    /// An `o` before the name is the decision, unless the name begins with it. `^O` works in any case.
    private func isOverride(_ key: KeyPress) -> Bool {
        key == KeyPress("o") && field.isEmpty && text?.offersForce == true && overrideKey == key
    }

    /// The key that drops the conditions.
    var overrideKey: KeyPress {
        write.proof?.first == "o" && !self.set.hasConflicts ? .control("o") : KeyPress("o")
    }

    private mutating func confirm(_ key: KeyPress, in model: inout Model) -> Bool {
        if case .reading = stage {
            complaint = "wait until the keys are read"
            // The next keys were typed for the screen after the write, and must not confirm this page.
            let end = model.now.later(by: .milliseconds(TypeAhead.pauseMilliseconds))
            model.console.typeAhead = TypeAhead(.pause(until: end))
        }
        guard stage == .ready else { return true }
        if set.isEmpty { return close(in: &model) }
        if !set.forbidden.isEmpty {
            complaint = "you may not write all of these keys: t leaves those out"
        } else if needsDecision {
            complaint = set.hasConflicts ? "decide the conflicts first" : "decide about the leases first"
        } else if let proof, field.text != proof {
            complaint = "type \(proof) to continue"
        } else if proof == nil, key.code == .enter {
            complaint = "y confirms"
        } else if let request = model.send(set, of: write) {
            stage = .writing(request)
        }
        return true
    }

    private mutating func decide(_ key: KeyPress, in model: inout Model) -> Bool {
        guard stage == .ready else { return true }
        var new = set
        switch (key, set.hasConflicts) {
        case (KeyPress("t"), _) where !set.forbidden.isEmpty: new.drop { set.forbidden.contains($0.key) }
        case _ where !set.forbidden.isEmpty: return true
        case (KeyPress("o"), _) where offersForce:
            new.overwriteConflicts()
            new.isForced = true
        case (KeyPress("m"), true) where write.origin == .editor:
            guard let edit = set.edits.first, let merge = ValueMerge(edit), let theirs = edit.seen else {
                complaint = "these values cannot be merged"
                return true
            }
            KeysScreen.act(in: &model) { $0.edit { $0.take(merge, over: theirs) } }
            return false
        case (KeyPress("m"), true): new.mergeConflicts()
        case (KeyPress("o"), true): new.overwriteConflicts()
        case (KeyPress("t"), true): new.drop { $0.conflict != nil }
        case (KeyPress("t"), false): new.drop(where: set.lacksLease)
        case (KeyPress("w"), false) where set.lacksLeases || set.grant != nil && write.undoneEntry != nil:
            new.giveUpLeases()
        default: return true
        }
        guard new != set else {
            complaint = key == KeyPress("m") ? "no conflict here merges cleanly" : nil
            return true
        }
        new.checkValues()
        show(new)
        (field, refusal) = (TextField(holdsKey: true), nil)
        page.select(0)
        return new.isEmpty ? close(in: &model) : true
    }

    private func editAgain(in model: inout Model) -> Bool {
        stop(in: &model)
        if write.origin == .text { KeysScreen.act(in: &model) { $0.editTextAgain() } }
        return false
    }

    private func close(in model: inout Model) -> Bool {
        stop(in: &model)
        if stage == .ready, set.isEmpty {
            model.say("nothing is left to write: the keys stay as they are now", .dim)
            write.end(nil, in: &model)
        } else if write.origin == .text, !isWaiting {
            // "No" returns to this page, which then has to read again.
            var again = self
            if case .reading = stage { again.stage = .failed("you stopped the reading") }
            again.text = nil
            let lines = [[Span("Your text is lost, and no more of it is written.", .text)]]
            model.overlay = Confirmation("Discard this edit?", lines, form: again) { model in
                KeysScreen.act(in: &model) { $0.state.edited = nil }
            }
        } else if !isWaiting {
            model.overlay = form
        }
        return false
    }

    private func stop(in model: inout Model) {
        switch stage {
        case .reading(let request?), .writing(let request): model.ask(.keys(.stop(request)))
        case .reading, .ready, .failed: break
        }
    }
}

extension ValueMerge {
    /// nil: one side has deleted the key, or the values cannot be merged.
    init?(_ edit: KeyEdit) {
        guard case .changed(let base)? = edit.conflict, edit.partner == nil, let mine = edit.value,
            let theirs = edit.seen
        else {
            return nil
        }
        self.init(base: base?.value ?? [], mine: mine, theirs: theirs.value)
    }
}

extension ChangeSet {
    /// Takes both changes where they merge without a conflict.
    fileprivate mutating func mergeConflicts() {
        for (index, edit) in edits.enumerated() {
            guard let theirs = edit.seen, let value = ValueMerge(edit)?.value(over: theirs.value) else { continue }
            (edits[index].value, edits[index].conflict) = (value, nil)
        }
    }
}
