import Base
import QuarterdeckModel
import QuarterdeckWidgets

/// Input that arrives while the cluster's answer is still open, and with it the meaning of that input.
///
/// Without this, a slow cluster would turn the letters of a value into commands. `UI/UpdateTypeAhead.swift` has the
/// rules.
package struct TypeAhead: Sendable {
    package enum Input: Hashable, Sendable {
        case key(KeyPress)
        case paste(String)
    }

    /// An action or a move that waits.
    package struct Action: Sendable {
        package let entry: CatalogueEntry
        package let screen: ViewID
        /// The message at its start. A later warning means that the rest was typed for another outcome.
        package let toast: Toast?
        /// The key that it applies to, as soon as that is known.
        package var subject: Key?
        package var awaited: String

        package init(_ entry: CatalogueEntry, in console: Console, subject: Key?, awaited: String) {
            (self.entry, screen, toast) = (entry, console.screen, console.toast)
            (self.subject, self.awaited) = (subject, awaited)
        }
    }

    package enum Wait: Sendable {
        /// An action waits for the data that it needs. The editor or form that it opens gets the input.
        case data(Action)
        /// Tab waits for the keys that begin with a path. The same field gets the input.
        case completion(Key, path: String)
        /// A write has the keyboard until it is answered.
        case answer(since: Moment)
        /// The input was meant for another screen. It is dropped until the user pauses.
        case pause(until: Moment)
        /// The awaited action cannot start. The input is dropped until Esc, because the user may type blindly.
        case escape(reason: String)
    }

    package static let pauseMilliseconds: Int64 = 700

    package var wait: Wait
    package private(set) var typed: [Input] = []
    /// A key press counts as one byte.
    package private(set) var sizeBytes = 0

    package init(_ wait: Wait) { self.wait = wait }

    package mutating func keep(_ input: Input) {
        typed.append(input)
        if case .paste(let text) = input { sizeBytes += text.utf8.count } else { sizeBytes += 1 }
    }
}

/// The present use of a screen's keyboard.
package enum KeyboardUse: Sendable {
    case commands
    case text
    /// An answer will decide between the two.
    case waiting
}

extension Verb {
    package var isOwn: Bool { if case .own = self { true } else { false } }

    /// False for the ways out of a screen, and for whatever else does not depend on its rows.
    package var mayWait: Bool {
        switch self {
        case .view, .lastView, .back, .goBack, .quit, .palette, .help, .enlarge, .refresh, .redraw, .suspend,
            .saveScreen, .savePage, .workload, .workloadSettings, .healAll, .shop, .replay, .lesson:
            false
        default: true
        }
    }
}

extension ConsoleUser {
    /// Work that takes long must not block the keyboard. A key that is pressed a second after its progress has
    /// appeared was not typed ahead: it is meant for the rows as they are.
    package func hasSeen(since start: Moment?) -> Bool {
        guard let start, console.typeAhead == nil else { return false }
        return !(0..<1_000).contains(now.since(start).milliseconds)
    }
}
