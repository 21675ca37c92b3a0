import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The network never decides what a key press means: input reaches the place that it was typed for, or no place.
extension Model {
    /// The largest paste.
    private static let typeAheadLimitBytes = 2 << 20
    /// Nobody reacts to a screen faster. Input before such a quick answer was typed for the screen that follows it.
    private static let reactionTime: TimeSpan = .milliseconds(250)

    private var keyboard: KeyboardUse {
        overlay.map { $0.isWaiting ? .waiting : .text } ?? seenScreen.keyboard
    }

    mutating func take(_ input: TypeAhead.Input) {
        let previous = exchange(&console.lastInputAt, with: world.now)
        deliver(input, isInBurst: now.since(previous) < Self.reactionTime)
    }

    private mutating func deliver(_ input: TypeAhead.Input, isInBurst: Bool = false) {
        guard !hold(input, isInBurst: isInBurst) else { return }
        console.inputCount += 1
        switch input {
        case .key(let key): press(key)
        case .paste(let text): paste(text)
        }
    }

    /// Returns false if the input acts now.
    private mutating func hold(_ input: TypeAhead.Input, isInBurst: Bool) -> Bool {
        let now = now
        switch (input, console.typeAhead?.wait) {
        case (.key(.control("z")), _), (.key(.control("l")), _): return false
        case (.key(KeyPress(.escape)), .some) where isInBurst:
            // This Esc was typed ahead too, and so are the keys after it.
            waitForPause(after: now)
            say("cancelled: your typing was dropped", .dim)
        case (.key(KeyPress(.escape)), .escape?):
            console.typeAhead = nil
            say("cancelled: your typing was dropped", .dim)
        case (.key(KeyPress(.escape)), .data?):
            console.typeAhead = nil
            say("cancelled: nothing was written", .dim)
        case (.key(KeyPress(.escape)), .completion?):
            console.typeAhead = nil
            say("not completed: your typing since was dropped", .dim)
        case (.key(KeyPress(.escape)), _), (.key(.control("c")), _):
            console.typeAhead = nil
            return false
        case (_, nil):
            guard keyboard == .waiting else { return false }
            console.typeAhead = TypeAhead(.answer(since: now))
            console.typeAhead?.keep(input)
        case (_, .pause(let until)?) where until <= now:
            console.typeAhead = nil
            return hold(input, isInBurst: isInBurst)
        case (_, .pause?): waitForPause(after: now)
        case (_, .escape(let reason)?): waitForEscape(reason)
        case (_, .data?), (_, .answer?), (_, .completion?):
            console.typeAhead?.keep(input)
            if console.typeAhead?.sizeBytes ?? 0 > Self.typeAheadLimitBytes {
                waitForEscape("too much was typed before the cluster answered")
            }
        }
        return true
    }

    /// Returns true if the action must wait for data. It has the keyboard from now on.
    mutating func awaitData(for entry: CatalogueEntry) -> Bool {
        guard entry.verb.mayWait, !entry.changes || readOnlyObstacle == nil,
            let what = seenScreen.awaited(by: entry.verb)
        else { return false }
        let subject = seenScreen.subject(of: entry.verb)
        console.typeAhead = TypeAhead(.data(TypeAhead.Action(entry, in: console, subject: subject, awaited: what)))
        return true
    }

    /// Ends the wait if its data or its answer has arrived.
    mutating func resumeTypeAhead() {
        guard let held = console.typeAhead else { return }
        switch held.wait {
        case .data(let action): resume(action, held.typed)
        case .completion(let prefix, let path): resumeCompletion(of: prefix, typedAs: path, held.typed)
        case .answer(let since):
            guard keyboard != .waiting else { return }
            let isExpected = keyboard == .commands && refusal == nil && !opensExternalEditor
            guard isExpected, now.since(since) <= Self.reactionTime else {
                console.toast?.text += " · your typing since was dropped"
                return waitForPause(after: console.lastInputAt)
            }
            console.typeAhead = nil
            replay(held.typed)
        case .pause(let until): if until <= now { console.typeAhead = nil }
        case .escape: break
        }
    }

    private mutating func resume(_ action: TypeAhead.Action, _ typed: [TypeAhead.Input]) {
        let entry = action.entry
        // A lesson can change the screen, and a refused login can open its form.
        guard overlay == nil, action.screen == screen else { return drop(after: entry, "the screen has changed") }
        if console.toast != action.toast, let refusal { return drop(after: entry, refusal) }
        let subject = seenScreen.subject(of: entry.verb)
        let awaited = seenScreen.awaited(by: entry.verb)
        guard action.subject == nil || subject == action.subject || subject == nil && awaited != nil else {
            return drop(after: entry, "the key is gone or no longer selected")
        }
        if let awaited {
            var waiting = action
            (waiting.subject, waiting.awaited) = (action.subject ?? subject, awaited)
            console.typeAhead?.wait = .data(waiting)
            return
        }
        let receipt = refusal == nil ? console.toast : nil
        (console.typeAhead, console.toast) = (nil, receipt)
        // A small window asks before a key changes the cluster.
        let key = entry.keys.first {
            confirmsChanges && entry.changes && Catalogue.entry(for: $0, in: contexts)?.verb == entry.verb
        }
        if let key { press(key) } else { perform(entry) }
        settle()
        if opensExternalEditor {
            if !typed.isEmpty { say("the keys that you typed before $EDITOR opened were dropped", .warn) }
        } else if keyboard == .commands, let refusal {
            drop(after: entry, refusal)
        } else {
            replay(typed)
        }
    }

    /// After an action, the user may be typing a value blindly, with pauses. After a move, a pause is enough.
    private mutating func drop(after entry: CatalogueEntry, _ reason: String) {
        if entry.verb.isOwn || console.typeAhead?.typed.isEmpty == false { return waitForEscape(reason) }
        waitForPause(after: console.lastInputAt)
        say("\(reason) · your typing was dropped", .warn)
    }

    private mutating func resumeCompletion(of prefix: Key, typedAs path: String, _ typed: [TypeAhead.Input]) {
        guard let names = completions(of: prefix) else { return }
        console.typeAhead = nil
        guard complete(path, with: names) else { return waitForEscape("the screen has changed") }
        settle()
        replay(typed)
    }

    private var refusal: String? { console.toast.flatMap { $0.slot == .warn || $0.slot == .bad ? $0.text : nil } }

    private var opensExternalEditor: Bool {
        console.commands.contains { if case .console(.openEditor) = $0 { true } else { false } }
    }

    private mutating func replay(_ typed: [TypeAhead.Input]) {
        for input in typed {
            deliver(input)
            settle()
            resumeTypeAhead()
        }
    }

    private mutating func waitForPause(after input: Moment) {
        let end = input.later(by: .milliseconds(TypeAhead.pauseMilliseconds))
        console.typeAhead = end > now ? TypeAhead(.pause(until: end)) : nil
    }

    private mutating func waitForEscape(_ reason: String) {
        console.typeAhead = TypeAhead(.escape(reason: reason))
        say("\(reason) · Esc goes back", .warn, keys: ["Esc"])
    }

    /// Replaces the headline once keys were typed ahead, because a key for another view seems to do nothing.
    var typeAheadSentence: Sentence? {
        guard let held = console.typeAhead, case .data(let action) = held.wait, !held.typed.isEmpty else { return nil }
        let wait = "Waiting for \(action.awaited)."
        return Sentence(.neutral, "\(wait) Your typing is kept for it, and Esc cancels.", "\(wait) Esc cancels.", wait)
    }

    /// Replaces the hints, because the keys of the screen do not work now.
    var typeAheadHints: [Span]? {
        let escape = [Span("Esc", .key, .bold), Span(" cancels  ", .dim)]
        return switch console.typeAhead?.wait {
        case .data(let action): escape + [Span("waiting for \(action.awaited): your typing is kept", .warn)]
        case .completion: escape + [Span("completing the key: your typing is kept", .dim)]
        case .answer: [Span("waiting for the answer: keys have no effect", .warn)]
        case .pause: [Span("keys typed before the answer are dropped", .warn)]
        case .escape: escape + [Span("other keys have no effect", .warn)]
        case nil: nil
        }
    }
}
