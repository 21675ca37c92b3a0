import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// The prefix of the place that is being typed in a form or the menu. Its names are read for the `PlaceSummary`.
struct TypedPrefix: Hashable, Sendable {
    /// Keys that are typed faster than this cause no read.
    static let pauseMilliseconds: Int64 = 300
    /// The keys beyond these are only counted.
    static let nameLimit = 1_000

    var prefix: Key
    /// The names below it have been marked for a new read since the field was opened.
    var refreshed: Key?
}

extension KeysScreen {
    /// Reads the first names below a typed prefix, after a pause in typing.
    /// - Parameter prefix: nil: no place is being typed.
    package static func readNames(below prefix: Key?, in model: inout Model) {
        guard prefix != nil || model.screens[Self.self].typedPrefix != nil else { return }
        act(in: &model) { $0.readNames(below: prefix) }
    }

    private mutating func readNames(below prefix: Key?) {
        let now = now
        guard let prefix, replay == nil, state.past == nil else {
            state.typedPrefix = nil
            console.typingPauseAt = nil
            return
        }
        let refreshed = state.typedPrefix?.refreshed
        if state.typedPrefix?.prefix != prefix {
            state.typedPrefix = TypedPrefix(prefix: prefix, refreshed: refreshed)
            console.typingPauseAt = now.later(by: .milliseconds(TypedPrefix.pauseMilliseconds))
        }
        if let due = console.typingPauseAt, now < due { return }
        console.typingPauseAt = nil
        let bounds = KeyBounds(prefix: prefix)
        if refreshed.map({ prefix.hasPrefix($0) }) != true {
            refreshNames(in: bounds)
            state.typedPrefix?.refreshed = prefix
        }
        guard !state.present.index.missing(in: bounds).isEmpty else { return }
        load([Sight(KeyTree(state.present.index, root: prefix, separator: nil, limit: TypedPrefix.nameLimit))])
    }
}
