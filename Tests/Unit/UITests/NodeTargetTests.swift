import Base
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// `K P X L R S H` in the three views that draw the nodes. n3 leads.
@Suite struct NodeTargetTests {
    private static let views = ["1", "4", "9"]

    private static func open(_ view: String, down: [Int] = []) -> Session {
        var session = Session(Size(columns: 200, rows: 60))
        session.model.console.hasChosenMember = false
        var cluster = Sample.cluster(now: session.model.now, nodes: 5)
        for node in down { cluster.members[node - 1].presence = .down(since: session.model.now, reason: "killed") }
        session.tell(.cluster(cluster))
        session.tell(.time(ClusterTime()))
        session.type(view)
        return session
    }

    private static func acts(_ session: Session) -> [String] {
        session.commands.compactMap { command in
            switch command {
            case .addFault(_, let fault, _): session.model.faultLine(fault)
            case .restartNode(_, let member): "restart \(session.model.name(of: member))"
            case .transferLeadership(_, let member): "lead \(session.model.name(of: member))"
            case .time(_, let change): "\(change)"
            default: nil
            }
        }
    }

    private static func lines(_ node: Int, _ session: Session) -> [String] {
        let id = session.model.cluster.members[node - 1].id
        return [Fault.kill(id), .pause(id), .isolate(id)].map(session.model.faultLine)
    }

    @Test(arguments: views) func withoutAChoiceEachKeyHasItsOwnTarget(view: String) {
        var session = Self.open(view, down: [1, 5])
        for hint in ["K kill n3", "P pause n3", "X isolate n3", "L lead n2", "R restart 2 nodes", "S slow"] {
            #expect(session.grid.lines.last?.contains(hint) == true, "\(hint)\n\(session.screen)")
        }
        session.type("KPXLRS")
        #expect(Self.acts(session) == Self.lines(3, session) + ["lead n2", "restart n1", "restart n5", "slow"])
    }

    @Test(arguments: views, views) func aChoiceHoldsInEveryViewUntilEscape(first: String, second: String) {
        var session = Self.open(first, down: [1])
        session.press(.down)
        session.type(first == second ? "" : second)
        for hint in ["K kill n4", "P pause n4", "X isolate n4", "L lead n4", "R restart n4"] {
            #expect(session.grid.lines.last?.contains(hint) == true, "\(hint)\n\(session.screen)")
        }
        session.type("KPXLR")
        #expect(Self.acts(session) == Self.lines(4, session) + ["lead n4", "restart n4"])
        session.press(.escape)
        #expect(session.screen.contains("K kill n3") && session.model.selectedMember?.name == "n3")
    }

    @Test(arguments: views) func theSelectionFollowsANewLeaderButAChoiceDoesNot(view: String) {
        for isChosen in [false, true] {
            var session = Self.open(view)
            if isChosen { session.press(KeyPress(.down), KeyPress(.up)) }
            var cluster = session.model.cluster
            for place in cluster.members.indices {
                (cluster.members[place].role, cluster.members[place].term) = (place == 0 ? .leader : .follower, 99)
            }
            session.tell(.cluster(cluster))
            session.type("K")
            #expect(Self.acts(session) == Self.lines(isChosen ? 3 : 1, session).prefix(1).map(\.self))
        }
    }

    @Test(arguments: views) func theNarrowestFooterHasTheKeyThatEndsAFault(view: String) {
        var session = Self.open(view)
        session.act(.resized(Size(columns: 80, rows: 24)))
        var cluster = session.model.cluster
        cluster.members[0].presence = .cutOff(since: session.model.now)
        cluster.members[1].presence = .down(since: session.model.now, reason: "killed")
        session.tell(.cluster(cluster))
        #expect(session.screen.contains("X rejoin n1") && session.screen.contains("R restart n2"), "\(session.screen)")
    }

    @Test(arguments: views) func aMoveThatEndsOnTheLeaderIsAChoice(view: String) {
        var session = Self.open(view)
        func elect(_ leader: Int, term: Term) {
            var cluster = session.model.cluster
            for place in cluster.members.indices {
                cluster.members[place].role = place == leader ? .leader : .follower
                cluster.members[place].term = term
            }
            session.tell(.cluster(cluster))
        }
        elect(0, term: 98)
        session.press(.up)
        elect(1, term: 99)
        #expect(session.screen.contains("K kill n1"), "\(session.screen)")
    }

    @Test func aMoveInMembersIsNoChoice() {
        var session = Self.open("6")
        session.type("j4")
        #expect(session.screen.contains("K kill n3"), "\(session.screen)")
    }

    @Test func chaosListsOnlyKeysThatDoWhatItSays() {
        for act in FaultAct.allCases {
            let entry = Catalogue.entry(for: KeyPress(act.key), in: Self.open("9").model.contexts)
            #expect(entry?.group == .faults && entry?.verb != .isolate, "\(act)")
        }
    }

    @Test func aKeyOnAPictureOfThePastOnlyReturnsToThePresent() {
        for keys in ["p", "pp"] {
            var session = Session()
            FrameScript.show(until: FrameScript.replaced, in: &session)
            session.type(keys + "K")
            #expect(Self.acts(session).isEmpty && !session.screen.contains("of election"), "\(session.screen)")
        }
    }

    @Test func aSingleNodeCannotBeIsolated() {
        var session = Session()
        session.tell(.cluster(Sample.cluster(now: session.model.now, nodes: 1)))
        session.type("X")
        #expect(Self.acts(session).isEmpty && session.screen.contains("no peers"), "\(session.screen)")
    }

    @Test func theNamesOfTheLastReleaseKeepTheirTargets() {
        var session = Self.open("4", down: [1])
        session.press(.down)
        for name in ["kill-leader", "pause-leader", "cut-off-leader", "move-leader", "restart-down", "kill-selected"] {
            session.type(":" + name)
            session.press(.enter)
        }
        #expect(Self.acts(session) == Self.lines(3, session) + ["lead n2", "restart n1", Self.lines(4, session)[0]])
    }
}
