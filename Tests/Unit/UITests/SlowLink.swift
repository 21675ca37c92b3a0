import Base

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// A console whose commands and events are delayed. Responses overtake each other and the watch, as on a real link.
struct SlowLink {
    var session: Session
    /// For each direction.
    var delay: ClosedRange<Int64>
    /// The console has dropped input, and has said so.
    private(set) var hasDropped = false
    private var random: SeededGenerator
    private var commands: [(due: Moment, command: Command)] = []
    private var responses: [(due: Moment, events: [DataEvent])] = []
    private var changes: [(due: Moment, events: [DataEvent])] = []

    /// - Parameter limitBytes: of the index.
    init(_ keys: [Key], delay: ClosedRange<Int64>, seed: UInt64 = 1, limitBytes: Int = IndexLoader.defaultLimitBytes) {
        (session, self.delay, random) = (Session(kind: .attached), delay, SeededGenerator(seed: seed))
        session.cluster = FakeCluster()
        for key in keys.sorted() { session.cluster.put(key, Array("v".utf8)) }
        session.model.screens[KeysScreen.self].present = IndexLoader(.all, limitBytes: limitBytes)
        session.tell(.cluster(session.model.cluster))
    }

    /// Keys is open at a round trip of 150 ms, and has read all names.
    init(showing names: [String]) {
        self.init(names.map { Key($0) }, delay: 75...75)
        enter("2")
    }

    /// Types each text, and waits for its responses.
    mutating func enter(_ texts: String...) {
        for text in texts {
            type(text)
            rest()
        }
    }

    var storedNames: [String] { session.cluster.entries.map { Format.text($0.summary.key) } }
    var listedNames: [String] { keys.search?.results.map { Format.text($0.key) } ?? [] }
    var keys: KeysState { session.model.keys }
    var nameRequests: [NameRequest] {
        session.commands.compactMap { if case .loadNames(_, let request) = $0 { request } else { nil } }
    }

    /// `⎋` is Esc, `⌫` is ^X and `⏎` is ^S.
    mutating func type(_ text: String, pause: Int64 = 0) {
        let named: [Character: KeyPress] = [
            "\n": KeyPress(.enter), "\t": KeyPress(.tab), "⎋": KeyPress(.escape), "⌫": .control("x"),
            "⏎": .control("s"), "⇞": KeyPress(.pageUp), "⇟": KeyPress(.pageDown),
        ]
        for character in text {
            act(.key(named[character] ?? KeyPress(character)))
            wait(pause)
        }
    }

    mutating func wait(_ milliseconds: Int64) {
        let end = session.model.now.later(by: .milliseconds(milliseconds))
        deliver()
        while session.model.now < end {
            let times = [commands.first?.due, changes.first?.due, session.model.nextDeadline] + responses.map(\.due)
            let next = max(times.compactMap(\.self).min() ?? end, session.model.now.later(by: .milliseconds(10)))
            act(.tick, at: min(end, next))
            deliver()
        }
    }

    /// Until nothing has been under way for a while.
    mutating func rest() {
        for _ in 0..<1_000 {
            let count = session.commands.count
            wait(400)
            if count == session.commands.count, commands.isEmpty, responses.isEmpty, changes.isEmpty { return }
        }
        preconditionFailure("the requests do not end: \(session.commands.suffix(4))")
    }

    mutating func act(_ action: Action, at time: Moment? = nil) {
        for command in update(&session.model, action, at: time ?? session.model.now) {
            commands.append((due(), command))
        }
        switch session.model.console.typeAhead?.wait {
        case .pause, .escape: hasDropped = true
        default: if session.model.console.toast?.text.contains("dropped") == true { hasDropped = true }
        }
    }

    private mutating func due() -> Moment {
        session.model.now.later(by: .milliseconds(.random(in: delay, using: &random)))
    }

    private mutating func deliver() {
        let now = session.model.now
        while true {
            if case let new = session.cluster.takeChanges(), !new.isEmpty { changes.append((due(), new)) }
            if commands.first.map({ $0.due <= now }) == true {
                let command = commands.removeFirst().command
                if case .cluster(.followKeys) = command { changes = [] }
                responses.append((due(), session.cluster.carryOut(command)))
            } else if let place = responses.firstIndex(where: { $0.due <= now }) {
                for event in responses.remove(at: place).events { act(.data(event)) }
            } else if changes.first.map({ $0.due <= now }) == true {
                for event in changes.removeFirst().events { act(.data(event)) }
            } else {
                return
            }
        }
    }
}
