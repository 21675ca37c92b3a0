import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The network never decides what a key press means: input reaches the place that it was typed for, or no place.
extension Model {
    /// The largest paste.
    private static let typeAheadLimitBytes = 2 << 20
    /// Nobody reacts to a screen faster. Input before such a quick answer was typed for the screen that follows it.
    private static let reactionMilliseconds: Int64 = 250
    private static let pauseMilliseconds: Int64 = 700

    private var keyboard: KeyboardUse {
        overlay.map { $0.isWaiting ? .waiting : .text } ?? shownScreen.keyboard(in: self)
    }

    mutating func take(_ input: TypeAhead.Input) {
        guard !hold(input) else { return }
        console.inputCount += 1
        switch input {
        case .key(let key): press(key)
        case .paste(let text): paste(text)
        }
    }

    /// Returns false if the input acts now.
    private mutating func hold(_ input: TypeAhead.Input) -> Bool {
        let now = now
        switch (input, console.typeAhead?.wait) {
        case (.key(.control("z")), _), (.key(.control("l")), _): return false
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
            console.typeAhead?.keep(input, at: now)
        case (_, .pause(let until)?) where until <= now:
            console.typeAhead = nil
            return hold(input)
        case (_, .pause?): waitForPause(after: now)
        case (_, .escape(let reason)?): waitForEscape(reason)
        case (_, .data?), (_, .answer?), (_, .completion?):
            console.typeAhead?.keep(input, at: now)
            if console.typeAhead?.sizeBytes ?? 0 > Self.typeAheadLimitBytes {
                waitForEscape("too much was typed before the cluster answered")
            }
        }
        return true
    }

    /// Returns true if the action must wait for data. It has the keyboard from now on.
    mutating func awaitData(for entry: CatalogueEntry) -> Bool {
        guard !entry.changes || readOnlyReason == nil, let what = shownScreen.awaited(by: entry.verb, in: self) else {
            return false
        }
        console.typeAhead = TypeAhead(.data(entry, subject: shownScreen.subject(of: entry.verb, in: self), what: what))
        return true
    }

    /// Ends the wait if its data or its answer has arrived.
    mutating func resumeTypeAhead() {
        guard let held = console.typeAhead else { return }
        switch held.wait {
        case .data(let entry, let subject, _):
            // A lesson can change the screen, and a refused login can open its form.
            guard overlay == nil, entry.context.screen == screen else { return waitForEscape("the screen has changed") }
            guard subject == nil || shownScreen.subject(of: entry.verb, in: self) == subject else {
                return waitForEscape("the key is gone or no longer selected")
            }
            guard shownScreen.awaited(by: entry.verb, in: self) == nil else { return }
            (console.typeAhead, console.toast) = (nil, nil)
            perform(entry)
            settle()
            if opensExternalEditor || keyboard == .waiting {
                if !held.typed.isEmpty { say("the keys that you typed before $EDITOR opened were dropped", .warn) }
            } else if keyboard == .commands, let refusal {
                waitForEscape(refusal)
            } else {
                replay(held.typed)
            }
        case .answer(let since):
            guard keyboard != .waiting else { return }
            let isExpected = keyboard == .commands && refusal == nil && !opensExternalEditor
            guard isExpected, now - since <= Self.reactionMilliseconds else {
                console.toast?.text += " · your typing since was dropped"
                return waitForPause(after: held.lastInputAt)
            }
            console.typeAhead = nil
            replay(held.typed)
        case .pause(let until): if until <= now { console.typeAhead = nil }
        case .escape, .completion: break
        }
    }

    /// Returns false if Tab does not wait for this page.
    mutating func resumeCompletion(with page: DirectoryPage) -> Bool {
        guard let held = console.typeAhead, case .completion(page.request, let path) = held.wait else { return false }
        console.typeAhead = nil
        if complete(path, with: page) {
            settle()
            replay(held.typed)
        } else {
            waitForEscape("the screen has changed")
        }
        return true
    }

    private var refusal: String? { console.toast.flatMap { $0.slot == .warn || $0.slot == .bad ? $0.text : nil } }

    private var opensExternalEditor: Bool {
        console.commands.contains { if case .console(.openEditor) = $0 { true } else { false } }
    }

    private mutating func replay(_ typed: [TypeAhead.Input]) {
        for input in typed {
            take(input)
            settle()
        }
    }

    private mutating func waitForPause(after input: Moment) {
        let end = input.advanced(byMilliseconds: Self.pauseMilliseconds)
        console.typeAhead = end > now ? TypeAhead(.pause(until: end)) : nil
    }

    private mutating func waitForEscape(_ reason: String) {
        console.typeAhead = TypeAhead(.escape(reason: reason))
        say("\(reason) · Esc goes back", .warn)
    }

    /// Replaces the hints, because the keys of the screen do not work now.
    var typeAheadHints: [Span]? {
        let escape = [Span("Esc", .key, .bold), Span(" cancels  ", .dim)]
        return switch console.typeAhead?.wait {
        case .data(_, _, let what): escape + [Span("waiting for \(what): your typing is kept", .warn)]
        case .completion: escape + [Span("completing the key: your typing is kept", .dim)]
        case .answer: [Span("waiting for the answer: keys have no effect", .warn)]
        case .pause: [Span("keys typed before the answer are dropped", .warn)]
        case .escape: escape + [Span("other keys have no effect", .warn)]
        case nil: nil
        }
    }
}
