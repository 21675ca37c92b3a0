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

    package enum Wait: Sendable {
        /// An action waits for the data that it needs. The editor or form that it opens gets the input.
        case data(CatalogueEntry, subject: Key?, what: String)
        /// Tab waits for the keys that begin with a path. The same field gets the input.
        case completion(DirectoryRequest, path: String)
        /// A write has the keyboard until it is answered.
        case answer(since: Moment)
        /// The input was meant for another screen. It is dropped until the user pauses.
        case pause(until: Moment)
        /// The awaited action cannot start. The input is dropped until Esc, because the user may type blindly.
        case escape(reason: String)
    }

    package var wait: Wait
    package private(set) var typed: [Input] = []
    /// A key press counts as one byte.
    package private(set) var sizeBytes = 0
    package private(set) var lastInputAt = Moment(milliseconds: 0)

    package init(_ wait: Wait) { self.wait = wait }

    package mutating func keep(_ input: Input, at now: Moment) {
        lastInputAt = now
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
