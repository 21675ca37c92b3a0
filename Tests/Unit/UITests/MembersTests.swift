import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

extension Sample {
    /// Everything that a release tells which tells all.
    static func tellAll(_ state: inout ClusterState, quota: Int64? = 2 << 30) {
        for index in state.members.indices {
            state.members[index].peerURLs = ["http://10.0.0.\(index + 1):2380"]
            state.members[index].clientURLs = ["http://10.0.0.\(index + 1):2379"]
            state.members[index].quotaBytes = quota
            state.members[index].errors = []
            state.members[index].clock = ClockOffset(milliseconds: 0, toleranceMilliseconds: 100)
        }
    }

    static func learner(started: Bool, applied: UInt64? = nil) -> MemberState {
        var member = MemberState(
            id: 0xc2c5_804b_d87e_2884, name: started ? "n4" : "c2c5804bd87e2884", endpoint: started ? "10.0.0.4:2379" : "no client URL", role: .learner,
            presence: started ? .answers : .starting)
        (member.peerURLs, member.clientURLs) = (["http://10.0.0.4:2380"], started ? ["http://10.0.0.4:2379"] : [])
        if started { (member.applied, member.version, member.errors, member.dbSizeBytes, member.dbSizeInUseBytes) = (applied, "3.5.16", [], 6_000_000, 5_900_000) }
        return member
    }
}

/// What the Members screen is recorded in.
enum MembersScene: String, CaseIterable {
    case sound, noSpace, twoProblems, planWithout, plan, freeing, refused, toStart, learner, dead, replace, danger, lost, waysBack, corrupt, noRights

    static func play(_ scene: MembersScene, _ size: Size, glyphs: GlyphSet = .unicode) -> Session {
        var session = Session(size, kind: .attached, mode: .ask, glyphs: glyphs)
        Sample.polled(&session) { state, now in
            Sample.tellAll(&state); scene.change(&state, now)
        }
        session.press(KeyPress("6"))
        scene.act(&session)
        return session
    }

    private func change(_ state: inout ClusterState, _ now: Moment) {
        func kill(_ index: Int) {
            state.members[index].presence = .down(since: now.earlier(by: .minutes(125)), reason: "connection refused")
            state.members[index].role = .unknown
            // The leader has lost it, too. The report stays current for the whole scene.
            let later = now.later(by: .minutes(60))
            let contact = PeerContact(id: Sample.id(index), isConnected: false, quietMilliseconds: nil, at: later)
            state.members[2].peers = [contact]
        }
        switch self {
        case .sound: break
        case .noSpace, .twoProblems, .planWithout, .plan, .freeing, .refused:
            if self == .twoProblems || self == .planWithout { kill(1) }
            for index in state.members.indices {
                (state.members[index].dbSizeBytes, state.members[index].dbSizeInUseBytes) = (2_147_000_000 - Int64(index) * 9_000_000, 310_000_000)
            }
            state.alarms = [0, 1].map { ClusterState.Alarm(member: "n\($0 + 1)", kind: "NOSPACE", id: Sample.id($0)) }
        case .toStart: state.members.append(Sample.learner(started: false))
        case .learner: state.members.append(Sample.learner(started: true, applied: 24_102))
        case .dead, .replace, .danger: kill(0)
        case .lost, .waysBack:
            kill(0)
            kill(1)
            (state.members[2].role, state.members[2].hearsLeader, state.members[2].errors) = (.unknown, false, ["etcdserver: no leader"])
        case .corrupt: state.alarms = [ClusterState.Alarm(member: "n2", kind: "CORRUPT", id: Sample.id(1))]
        case .noRights: Sample.refuse(&state)
        }
    }

    private func act(_ s: inout Session) {
        switch self {
        case .sound, .noSpace, .twoProblems, .dead, .toStart, .lost, .noRights: break
        case .plan, .planWithout: s.press(.enter)
        case .freeing, .refused:
            s.cluster.isBusy = true
            s.press(KeyPress(.enter), KeyPress("y"))
            s.answer(.done(revision: nil, detail: nil))
            s.answer(.done(revision: nil, detail: "2.1 GB → 310 MB"))
            s.wait(9_000)
            if self == .refused { s.answer(.failed("etcdserver: permission denied")) }
        case .learner:
            s.press(KeyPress("G"))
            var state = s.model.cluster
            for _ in 0..<5 {
                s.wait(1_000)
                state.members[3].applied! += 2_300
                s.tell(.cluster(state))
            }
        case .replace: s.press(KeyPress("g"), KeyPress("R"))
        case .danger: s.press(KeyPress("g"), KeyPress("j"), KeyPress("D"))
        case .waysBack: s.press(.enter)
        case .corrupt:
            s.cluster.isBusy = true
            s.press(.enter)
            let checksums = (0..<3).map { HistoryComparison.Checksum(member: Sample.id($0), hash: $0 == 1 ? 7 : 9, compactRevision: 100) }
            s.tell(.members(.histories(HistoryComparison(revision: 48_213, checksums: checksums))))
            s.answer(.done(revision: nil, detail: nil))
        }
    }
}

extension Session {
    /// The answer to the last thing that was asked of the members.
    mutating func answer(_ outcome: CommandResult.Outcome) {
        let sent: [MemberCommand] = commands.compactMap { if case .members(let command) = $0 { command } else { nil } }
        guard let last = sent.last else { return }
        tell(.finished(CommandResult(request: last.request, outcome: outcome, durationMicroseconds: 1_900)))
    }

    /// What was done to the members, in order.
    var acts: [MemberAct] { commands.compactMap { if case .members(let command) = $0 { command.act } else { nil } } }
}

@Suite(.needs) struct MembersTests {
    static let small = Size(columns: 80, rows: 24)

    @Test(arguments: MembersScene.allCases, GoldenTests.sizes) func screenIsAsRecorded(scene: MembersScene, size: Size) {
        expectGolden(MembersScene.play(scene, size), "members-\(scene.rawValue)-\(size.columns)x\(size.rows)")
    }

    @Test func coloursAndSignsAreAsRecorded() {
        expectGolden(MembersScene.play(.noSpace, Self.small).grid.styleMap, "members-noSpace-80x24-styles")
        expectGolden(MembersScene.play(.freeing, Self.small, glyphs: .ascii), "members-freeing-80x24-ascii")
    }

    @Test(arguments: MembersScene.allCases) func everySizeAndSetOfSignsIsSound(scene: MembersScene) {
        for size in [Self.small, Size(columns: 81, rows: 25), Size(columns: 110, rows: 24), Size(columns: 300, rows: 100), Size(columns: 80, rows: 70)] {
            for glyphs in [GlyphSet.unicode, .ascii] {
                let session = MembersScene.play(scene, size, glyphs: glyphs)
                SafetyTests.check(session.model, "\(scene.rawValue) \(size)")
                if glyphs == .ascii { #expect(session.screen.unicodeScalars.allSatisfy { $0.isASCII }, "\(scene.rawValue)") }
            }
        }
    }

    // MARK: The way in

    @Test func enterInTheOverviewLeadsToTheWayOut() {
        var session = MembersScene.play(.noSpace, GoldenTests.sizes[1])
        session.press(KeyPress("1"))
        #expect(session.screen.contains("↵ repair"))
        session.press(.enter)
        #expect(session.model.screen == .members && session.model.panel == .bench)
        // However often it is pressed: a question stands before the first change.
        session.press(KeyPress(.enter), KeyPress(.enter), KeyPress(.enter))
        #expect(session.acts.isEmpty && session.screen.contains("Free space"))
    }

    @Test func enterOnAHealthyNodeShowsItsDetails() {
        var session = MembersScene.play(.dead, GoldenTests.sizes[1])
        session.press(KeyPress("1"), KeyPress("j"), KeyPress(.enter))
        #expect(session.model.screen == .overview && session.screen.contains("Node n2"))
        session.press(KeyPress(.escape), KeyPress("k"), KeyPress(.enter))
        #expect(session.model.screen == .members)
    }

    // MARK: Space

    @Test func spaceIsFreedStepByStepWhileOneLooksElsewhere() {
        var session = MembersScene.play(.plan, GoldenTests.sizes[1])
        session.cluster.isBusy = true
        // A thousand revisions stay.
        session.press(KeyPress(.right), KeyPress("y"), KeyPress("2"))
        #expect(session.acts == [.compact(revision: 47_213)])
        for _ in 0..<4 { session.answer(.done(revision: nil, detail: nil)) }
        #expect(session.acts.count == 4, "the files are as full as before: the alarm would be back")
        let defragmented: [MemberID] = session.acts.compactMap { if case .defragment(let id, _) = $0 { id } else { nil } }
        #expect(defragmented == [Sample.id(0), Sample.id(1), Sample.id(2)])
        var state = session.model.cluster
        for index in state.members.indices { state.members[index].dbSizeBytes = 310_000_000 }
        session.tell(.cluster(state))
        #expect(session.acts.last == .disarm(kind: "NOSPACE"))
        state.alarms = []
        session.tell(.cluster(state))
        session.answer(.done(revision: nil, detail: nil))
        #expect(session.screen.contains("Free space: done"))
        session.press(KeyPress("6"))
        #expect(session.screen.contains("done  Esc dismisses it"))
        session.press(.escape)
        #expect(session.screen.contains("✓ within limits"))
    }

    @Test func aMissingRightIsNamedAndStopsTheSteps() {
        var session = MembersScene.play(.refused, GoldenTests.sizes[1])
        #expect(session.screen.contains("etcdserver: permission denied: this needs the root role"))
        let count = session.acts.count
        session.wait(60_000)
        #expect(session.acts.count == count)
        Sample.polled(&session) { _, _ in }
        session.press(.enter)
        #expect(session.acts.count == count + 1 && session.acts.last == session.acts[count - 1], "the same step once more")
    }

    /// Nothing is deleted while another member is away: the repair could not end.
    @Test func spaceIsFreedOnceAllMembersAreBack() {
        var session = MembersScene.play(.twoProblems, GoldenTests.sizes[1])
        #expect(session.screen.contains("start n2 again: the next steps need it"), "the steps are visible before Enter")
        #expect(session.model.cluster.members.first { $0.id == session.model.console.members.selected }?.name == "n1", "the fullest of those that report it")
        session.press(.down)
        #expect(session.model.console.members.selected == Sample.id(1))
        session.press(.up)
        session.press(.enter)
        #expect(session.screen.contains("n2 is unavailable. Nothing is deleted"))
        session.press(KeyPress("y"))
        #expect(session.acts.isEmpty && session.screen.contains("waits: n2 is away"))
        Sample.polled(&session) { state, _ in (state.members[1].presence, state.members[1].role, state.members[1].hearsLeader) = (.answers, .follower, true) }
        #expect(session.acts.first == .compact(revision: 48_213))
    }

    // MARK: Members

    @Test func aMemberIsAddedWithTheCommandForItsMachine() throws {
        var session = MembersScene.play(.sound, GoldenTests.sizes[2])
        session.cluster.isBusy = true
        session.press(KeyPress("A"), KeyPress(.tab))
        session.type("10.0.0.4:2380\n")
        let new = NewMember(name: "n4", peerURLs: ["http://10.0.0.4:2380"], isLearner: true)
        #expect(session.acts == [.add(new)])
        var state = session.model.cluster
        state.members.append(Sample.learner(started: false))
        session.tell(.cluster(state))
        session.answer(.done(revision: nil, detail: "c2c5804bd87e2884"))
        #expect(session.screen.contains("start n4 on its machine"))
        let line = ClusterLines(cluster: state).start(new)
        #expect(
            line == "--name n4 --initial-advertise-peer-urls http://10.0.0.4:2380"
                + " --initial-cluster n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380,n4=http://10.0.0.4:2380 --initial-cluster-state existing")
        session.press(.enter)
        session.press(KeyPress("y"))
        #expect(session.consoleCommands.contains { if case .copyToClipboard(_, line) = $0 { true } else { false } })
        // It has started, and comes along.
        session.press(.escape)
        state.members[3] = Sample.learner(started: true, applied: 48_230)
        session.tell(.cluster(state))
        #expect(session.acts.last == .promote(0xc2c5_804b_d87e_2884))
        session.answer(.done(revision: nil, detail: nil))
        state.members[3].role = .follower
        session.tell(.cluster(state))
        session.press(KeyPress("U"))
        #expect(session.screen.contains("add n4"))
        session.press(KeyPress("y"))
        #expect(session.acts.last == .remove(0xc2c5_804b_d87e_2884))
    }

    @Test func lossOfTheQuorumIsSaidBeforeAndNeedsTheName() {
        var session = MembersScene.play(.danger, GoldenTests.sizes[1])
        #expect(session.screen.contains("THIS STOPS THE CLUSTER") && session.screen.contains("1 of 2 voters works and 2 are needed"))
        session.press(KeyPress("y"), KeyPress(.enter))
        #expect(session.acts.isEmpty)
        session.press(.backspace)
        session.type("n2\n")
        #expect(session.acts == [.remove(Sample.id(1))])
        // A fourth voter that does not run yet beside a dead one.
        session = MembersScene.play(.dead, GoldenTests.sizes[1])
        session.press(KeyPress("A"), KeyPress(.tab))
        session.type("10.0.0.4:2380\t ")
        session.press(.enter)
        #expect(session.screen.contains("THIS STOPS THE CLUSTER") && session.acts.isEmpty)
        session.press(.escape)
        #expect(session.screen.contains("Add a member") && session.screen.contains("http://10.0.0.4:2380"), "what was typed is still there")
    }

    @Test func aDeadMemberGoesBeforeItsSuccessorComes() {
        var session = MembersScene.play(.replace, GoldenTests.sizes[1])
        session.press(KeyPress(.enter), KeyPress(.enter))
        #expect(session.acts.isEmpty && session.screen.contains("type n1 and"), "a removal is for good")
        session.type("n1\n")
        #expect(session.acts.first == .remove(Sample.id(0)))
    }

    @Test func theWrongMemberIsFoundBeforeItIsReplaced() {
        var session = MembersScene.play(.corrupt, GoldenTests.sizes[1])
        #expect(session.acts == [.compareHistories] && session.screen.contains("n2 differs from the majority: replace it"))
        session.press(.enter)
        #expect(session.screen.contains("Replace n2"))
        session.press(.enter)
        session.type("n2\n")
        #expect(session.acts.last == .remove(Sample.id(1)) && session.model.screens[MembersScreen.self].procedure?.steps[1].job == .disarm("CORRUPT"))
    }

    @Test func peerURLsAreCheckedAndCanBeChangedBack() {
        var session = MembersScene.play(.sound, GoldenTests.sizes[1])
        session.press(KeyPress("E"), .control("u"))
        session.type("10.0.0.9\n")
        #expect(session.screen.contains("not like http://10.0.0.1:2380") && session.acts.isEmpty)
        session.press(.control("u"))
        session.type("http://10.0.0.2:2380\n")
        #expect(session.screen.contains("is n2's"))
        session.press(.control("u"))
        session.type("http://10.0.0.9:2380\ny")
        session.press(KeyPress("U"), KeyPress("y"))
        #expect(session.acts == [.changePeerURLs(Sample.id(0), ["http://10.0.0.9:2380"]), .changePeerURLs(Sample.id(0), ["http://10.0.0.1:2380"])])
    }

    @Test func aSnapshotShowsHowFarItIsAndCanBeStopped() throws {
        var session = MembersScene.play(.sound, GoldenTests.sizes[1])
        session.cluster.isBusy = true
        session.press(KeyPress("b"), KeyPress(.enter))
        session.wait(1_000)
        guard case .saveSnapshot(let member, _, let path)? = session.acts.last else { Issue.record("\(session.acts)"); return }
        #expect(member == Sample.id(0) && path.hasPrefix("n1-") && path.hasSuffix(".db"))
        let request = try #require(session.model.screens[MembersScreen.self].snapshot?.request)
        session.tell(.members(.snapshot(request, doneBytes: 620_000_000, totalBytes: 1_000_000_000)))
        #expect(session.screen.contains("62%") && session.screen.contains("620.0 MB of 1.0 GB of n1"))
        session.press(KeyPress("b"))
        #expect(session.acts.last == .stopSnapshot)
        session.tell(.finished(CommandResult(request: request, outcome: .failed("stopped: nothing was kept"))))
        #expect(session.model.screens[MembersScreen.self].snapshot == nil)
    }

    @Test func readOnlyLooksAndSavesButChangesNothing() {
        var session = Session(GoldenTests.sizes[1], kind: .attached, isReadOnly: true)
        Sample.polled(&session) { state, now in
            Sample.tellAll(&state)
            state.alarms = [ClusterState.Alarm(member: "n1", kind: "NOSPACE", id: Sample.id(0))]
        }
        session.press(KeyPress("6"), KeyPress(.enter))
        #expect(session.screen.contains("read-only: changes are disabled"))
        for key in "ADREPFCXULS" { session.press(KeyPress("6"), KeyPress(key), KeyPress("y"), KeyPress(.escape)) }
        #expect(session.acts.isEmpty)
        session.press(KeyPress("6"), KeyPress("b"), KeyPress(.enter))
        #expect(session.acts.count == 1)
    }

    // MARK: What is known

    @Test func whatIsNotToldIsNotMadeUp() {
        var session = Session(GoldenTests.sizes[1], kind: .attached, mode: .ask)
        // A release before 3.6 whose metrics cannot be read.
        Sample.polled(&session) { state, _ in
            Sample.tellAll(&state, quota: nil); for index in state.members.indices { state.members[index].clock = nil }
        }
        session.press(KeyPress("6"))
        #expect(session.screen.contains("quota not known") && session.grid.lines.contains { $0.contains("clock") && $0.contains("not known") })
        #expect(!session.screen.contains("% of"))
    }

    @Test func clocksDifferOnlyBeyondWhatBothMayBeWrongBy() {
        var session = Session(GoldenTests.sizes[1], kind: .attached)
        func trouble(_ offset: Int64, _ tolerance: Int64) -> Bool {
            Sample.polled(&session) { state, _ in
                Sample.tellAll(&state)
                state.members[1].clock = ClockOffset(milliseconds: offset, toleranceMilliseconds: tolerance)
            }
            return session.model.problems.contains { $0.kind == .clocks }
        }
        #expect(!trouble(1_500, 500))
        #expect(trouble(2_500, 500))
    }

    @Test func panelsTileTheBody() {
        for columns in stride(from: 80, through: 300, by: 9) {
            for rows in stride(from: 24, through: 100, by: 4) {
                let body = ScreenLayout(Size(columns: columns, rows: rows)).body
                for members in [0, 1, 3, 5, 7, 9] {
                    for lines in [1, 2, 5, 12, 40] {
                        let layout = MembersLayout(body: body, members: members, bench: lines)
                        let panels = [layout.bench, layout.table, layout.detail, layout.events].filter { !$0.isEmpty }
                        let note = "\(columns)x\(rows), \(members) members, \(lines) lines"
                        #expect(panels.reduce(0) { $0 + $1.columns * $1.rows } == body.columns * body.rows, "\(note)")
                        #expect(panels.allSatisfy { $0.rows >= 3 && $0.columns >= 20 && $0.intersection(body) == $0 }, "\(note)")
                    }
                }
            }
        }
    }
}
