import Base
import Testing

@testable import QuarterdeckClusterScreens
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// A phrase never does the opposite of its words.
@Suite struct ActionStateTests {
    private static let size = Size(columns: 120, rows: 36)
    private static let names = Set(Catalogue.entries.filter { !$0.states.isEmpty }.map(\.name)).sorted()

    private static func run(_ text: String, in session: inout Session) {
        session.type(":")
        session.act(.paste(text))
        session.type("\n")
    }

    /// Sessions in which the action works. A toggle has one for each state, and a cycle one for each of its values.
    private static func sessions(for entry: CatalogueEntry) -> [Session] {
        var session = ToggleScenes.open(entry, size)
        var all = [session]
        for _ in 0..<(entry.isCycle ? 3 : 1) {
            ToggleScenes.advance(entry, &session)
            all.append(session)
        }
        return all
    }

    /// The key is the judge: a phrase must do what the key does, or nothing.
    @Test(arguments: names) func eachPhraseLeadsToItsStateFromEachState(name: String) throws {
        let entry = try #require(Catalogue.entries.first { $0.name == name })
        let keys = entry.keys + Catalogue.entries.filter { $0.verb == entry.verb.nodeAct }.flatMap(\.keys)
        let sessions = Self.sessions(for: entry)
        for state in entry.states {
            let held = sessions.map { state.holds(ActionScope($0.model)) }
            #expect(entry.isCycle || held.contains(true) && held.contains(false), "\(state.fact): \(held)")
            for (start, holds) in zip(sessions, held) {
                var pressed = start
                pressed.act(.key(keys[0]))
                for phrase in state.phrases {
                    var typed = start
                    Self.run(phrase, in: &typed)
                    let note: Comment = "\(phrase), \(holds ? "" : "not ")\(state.fact)\n\(typed.screen)"
                    if holds {
                        #expect(state.holds(ActionScope(typed.model)) && typed.model.overlay == nil, note)
                        #expect(ToggleScenes.changes(typed) == ToggleScenes.changes(start), note)
                        #expect(typed.model.console.toast?.slot == .warn, note)
                    } else if entry.isCycle {
                        let isRefused = typed.model.console.toast?.text.hasPrefix("not possible here") == true
                        #expect(state.holds(ActionScope(typed.model)) || isRefused, note)
                    } else {
                        #expect(ToggleScenes.changes(typed) == ToggleScenes.changes(pressed), note)
                        #expect(state.holds(ActionScope(typed.model)) == state.holds(ActionScope(pressed.model)), note)
                        #expect((typed.model.overlay == nil) == (pressed.model.overlay == nil), note)
                    }
                }
            }
        }
    }

    @Test func onlyAPhraseThatSaysSoToggles() {
        for entry in Catalogue.entries where !entry.states.isEmpty && !entry.isCycle {
            let neutral = Set(entry.phrases).subtracting(entry.states.flatMap(\.phrases))
            #expect(neutral.allSatisfy { $0.hasPrefix("toggle") }, "\(entry.name): \(neutral)")
        }
    }

    @Test(arguments: [
        ("hide secrets", false), ("hide the secret", false), ("hide secrts", false), ("do not show secrets", false),
        ("secrets off", false), ("don't show passwords", false), ("show the passwords", true), ("reveal", true),
        ("don't hide secrets", true),
    ])
    func otherWordsAlsoSayWhichStateTheyWant(text: String, showsSecrets: Bool) {
        for start in [false, true] {
            var session = Scene.play(.keys, Self.size)
            session.model.console.showsSecrets = start
            Self.run(text, in: &session)
            #expect(session.model.console.showsSecrets == showsSecrets, "\(session.screen)")
        }
    }

    @Test(arguments: [("unpause the stream", "3"), ("unpause the log", "0")])
    func anUnknownOppositeNeverFreezes(text: String, view: String) throws {
        let entry = try #require(Catalogue.entries.first { $0.title == (view == "3" ? "Freeze stream" : "Freeze log") })
        var session = ToggleScenes.open(entry, Self.size)
        Self.run(text, in: &session)
        #expect(!entry.states[0].holds(ActionScope(session.model)), "\(session.screen)")
    }

    @Test func aSecondKeepAliveKeepsTheLease() {
        var session = Session(Self.size)
        let lease = session.cluster.leases.grant(60, since: session.cluster.now)
        session.type("7")
        for _ in 0..<2 { Self.run("keep alive", in: &session) }
        #expect(session.model.leases.renewing.contains(lease))
        #expect(session.screen.contains("the lease is kept alive already"))
    }

    @Test func aPausedNodeIsNotResumedByItsName() {
        var session = Session(Self.size)
        var cluster = session.model.cluster
        cluster.members[1].presence = .paused(since: session.model.now)
        session.tell(.cluster(cluster))
        Self.run("freeze n2", in: &session)
        #expect(ToggleScenes.changes(session).isEmpty && session.screen.contains("paused already"))
    }
}
