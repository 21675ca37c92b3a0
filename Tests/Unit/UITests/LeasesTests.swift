import Base
import QuarterdeckValues
import QuarterdeckTestLedger
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct LeasesTests {
    enum Scene: String, CaseIterable {
        case none, few, keys, many, refused, revoke, undo, failed
    }

    /// Services that renew their leases, one that does not any more, and one that nobody renews.
    static func fill(_ cluster: inout FakeCluster) {
        let start = cluster.now
        cluster.delete(Key("/svc/api/10.0.0.7:8080"))
        cluster.delete(Key("/svc/api/10.0.0.9:8080"))
        cluster.delete(Key("/locks/build/7a31"))
        for index in 0..<6 {
            let lease = cluster.leases.grant(30, every: 10, since: start.later(by: .milliseconds(Int64(-1_700 * index))))
            cluster.put("/svc/api/10.0.0.\(index):8080", #"{"w":100}"#, lease: lease)
        }
        let silent = cluster.leases.grant(30, since: start.earlier(by: .seconds(20)))
        cluster.put("/locks/build/7a31", "runner-12", lease: silent)
        cluster.put("/svc/api/10.0.0.9:8080", #"{"w":100}"#, lease: silent)
        _ = cluster.leases.grant(3_600, since: start.earlier(by: .seconds(191)))
        cluster.changes = []
    }

    static func play(_ scene: Scene, _ size: Size = Size(columns: 120, rows: 36), mode: WriteMode = .readWrite) -> Session {
        var session = Session(size, kind: scene == .refused ? .attached : .playground, mode: mode)
        session.tell(.cluster(session.model.cluster))
        switch scene {
        case .none: break
        case .many:
            let start = session.cluster.now
            for index in 0..<50_000 {
                session.cluster.leases.all.append(
                    FakeLeases.Lease(
                        id: LeaseID(0x694d_71dd_0000_0000 + Int64(index) * 7), granted: 60 + Int64(index % 3) * 60,
                        since: start.earlier(by: .milliseconds(Int64(index % 40) * 1_000)),
                        every: 50))
            }
        case .refused:
            fill(&session.cluster)
            session.cluster.leases.refusal = "etcdserver: permission denied"
            session.cluster.access = KeyAccess([.prefix(Key("/svc/"))])
        case .failed: session.cluster.failure = "time limit passed; last: etcdserver: no leader"
        default: fill(&session.cluster)
        }
        session.press(KeyPress("7"))
        session.wait(3_000)
        session.tell(.cluster(session.model.cluster))
        switch scene {
        case .keys: session.press(KeyPress("j"), KeyPress("T"), KeyPress(.enter))
        case .revoke: session.press(KeyPress("D"))
        case .undo:
            session.type("DyU")
        default: break
        }
        return session
    }

    @Test(arguments: Scene.allCases, GoldenTests.sizes)
    func screenIsAsRecorded(scene: Scene, size: Size) {
        expectGolden(Self.play(scene, size), "leases-\(scene.rawValue)-\(size.columns)x\(size.rows)")
    }

    @Test func aFilterAndAnOrderReadAllLeases() {
        var session = Session()
        let leases = (0..<700).map { session.cluster.leases.grant(3_000 + $0, since: session.cluster.now) }
        for (number, lease) in leases.enumerated() { session.cluster.put("/services/i\(number)", "", lease: lease) }
        for number in 0..<30 { session.cluster.put("/many/\(number)", "", lease: leases[600]) }
        session.type("7ss")
        #expect(session.model.leases.selected == leases[600])
        session.type("/i600\n")
        #expect(session.model.leases.rows == [leases[600]], "it is the 31st key of its lease")
        #expect(session.screen.contains("1 of 700"))
        session.cluster.put("/later/i600", "", lease: leases[650])
        for _ in 0..<45 { session.wait(1_000) }
        #expect(session.model.leases.rows == [leases[600], leases[650]])
    }

    @Test func aNewLeaseShowsItsKeyAtOnce() {
        var session = SessionTests.at("/app/api/quota/eu")
        let id = session.cluster.leases.grant(60, since: session.cluster.now)
        let lease = LeaseState(id: id, grantedSeconds: 60, leftSeconds: 60, sampledAt: session.model.now)
        session.tell(.leases(.granted(lease)))
        session.cluster.put("/app/api/quota/eu", "12", lease: id)
        session.type("7")
        #expect(session.model.leases.selectedFacts?.keys?.count == 1)
    }

    @Test func coloursAreAsRecorded() { expectGolden(Self.play(.few, Size(columns: 80, rows: 24)).grid.styleMap, "leases-few-80x24-styles") }

    @Test func everySizeIsDrawnInItsBounds() {
        for scene in Scene.allCases {
            var session = Self.play(scene, Size(columns: 80, rows: 24))
            for size in [Size(columns: 81, rows: 24), Size(columns: 100, rows: 70), Size(columns: 300, rows: 25), Size(columns: 79, rows: 5)] {
                session.act(.resized(size))
                SafetyTests.check(session.model, "\(scene) \(size)")
            }
        }
    }

    @Test func aLeaseNamesTheProgramThatHoldsIt() {
        var session = Self.play(.few)
        let id = session.model.screens[LeasesScreen.self].selected
        session.model.screens[LeasesScreen.self].holders = id.map { [$0: "billing"] } ?? [:]
        #expect(session.screen.contains("held by billing"))
        session.act(.resized(Size(columns: 200, rows: 60)))
        #expect(session.grid.lines.contains { $0.hasPrefix("▸") && $0.contains("billing") })
    }

    @Test func aRenewedLeaseWithoutALockIsARegistration() throws {
        var session = Self.play(.few, Size(columns: 200, rows: 60))
        let lease = try #require(session.model.screens[LeasesScreen.self].selected).rawValue
        let nodes = ScriptedCluster(at: session.model.now.microseconds)
        let program = nodes.connect("user-rpc", process: 1)
        program.grant(lease, seconds: 60)
        program.create("user.rpc/" + String(lease, radix: 16), lease: lease)
        program.renew(lease, seconds: 60)
        session.tell(ClientScript.news(of: nodes))
        #expect(session.screen.contains("registered") && !session.screen.contains("holds lock"), "\(session.screen)")
    }

    @Test func leasesOfAKindAreSummedUp() {
        let lines = Self.play(.few).grid.lines
        #expect(lines.contains { $0.cells.suffix(8) == ["30", "s", "7", "8", "every", "10", "s", "1"] }, "7 leases, 8 keys, 1 lease that is not renewed any more")
    }

    @Test func aScanOfSomeKeysDoesNotSpeakForAll() {
        var session = Self.play(.refused)
        let source = LeaseList.Source.keys(scanned: 12, isComplete: false, refusal: "permission denied")
        session.tell(.leases(.list(LeaseList(ids: [], count: 0, source: source))))
        #expect(session.screen.contains("No lease on the 12 keys read"))
    }

    // MARK: What it costs the cluster

    @Test func ofManyLeasesOnlyWhatIsSeenIsAsked() {
        var session = Self.play(.many)
        let rows = session.model.leases.leases.visible
        func questions() -> [[LeaseQuestion]] { session.commands.compactMap { if case .leases(.read(let list)) = $0 { list } else { nil } } }
        #expect(questions().allSatisfy { $0.count <= 16 })
        #expect(Set(questions().joined().map(\.id)).count <= 2 * rows, "the screen, and the one below it")
        #expect(session.screen.contains("50,000 · ends next") && session.screen.contains("of 50,000: the visible ones"))
        // Paging through them all the time costs no more than the rate allows.
        let before = questions().joined().count
        for _ in 0..<40 {
            session.press(KeyPress(.pageDown))
            session.wait(250)
        }
        #expect(questions().joined().count - before <= 64 * 11, "ten seconds")
        let lists = session.commands.count { if case .leases(.list) = $0 { true } else { false } }
        #expect(lists <= 4, "thirteen seconds")
        #expect(session.model.leases.facts.count <= 4_000)
        // Nobody looks: nothing is asked.
        session.press(KeyPress("1"))
        let quiet = session.commands.count
        session.wait(20_000)
        #expect(session.commands.count == quiet)
    }

    // MARK: Times

    @Test func whatIsLeftCountsDownAndJumpsUpWithARenewal() {
        var session = Self.play(.few)
        let lease = session.model.leases.rows.first { id in session.cluster.leases.all.contains { $0.id == id && $0.every != nil } }!
        var seen: [Int64] = []
        for _ in 0..<24 {
            session.wait(500)
            seen.append(session.model.leases.facts[lease]!.leftSeconds(at: session.model.now)!)
        }
        #expect(seen.min()! >= 14 && seen.max()! >= 25, "\(seen)")
        #expect(zip(seen, seen.dropFirst()).allSatisfy { $1 <= $0 || $1 >= $0 + 3 }, "only a renewal makes it longer: \(seen)")
        #expect(session.model.leases.facts[lease]!.intervalSeconds.map { (9...21).contains($0) } == true)
    }

    /// On a busy machine, the next read comes late.
    @Test(arguments: [3_000, 12_000, 40_000]) func anOldSampleAccusesNoLease(milliseconds: Int64) {
        var session = Self.play(.few)
        session.wait(20_000)
        var model = session.model
        _ = update(&model, .tick, at: model.now.later(by: .milliseconds(milliseconds)))
        let rows = view(model).lines.filter { $0.contains("api/…") }
        #expect(rows.count >= 6 && !rows.contains { $0.contains("silent ") || $0.contains(" 0 s  ") }, "\(rows)")
    }

    @Test func theOneThatWentSilentIsNamedAndOthersAreNot() {
        let session = Self.play(.few)
        let silent = session.model.leases.rows.filter { id in
            session.model.leases.facts[id].map { session.model.leases.isSilent($0) } ?? false
        }
        #expect(silent == [session.cluster.entry(Key("/locks/build/7a31"))!.summary.lease])
        #expect(session.screen.contains("silent 2") && session.screen.contains("2 keys will be deleted"))
    }

    /// Leases that nobody renews, such as Kubernetes' for events, are all alike: none of them is silent.
    @Test func leasesThatAreNeverRenewedAreNotSilent() {
        var state = LeasesState()
        let now = Moment(milliseconds: 1_763_923_327_000)
        let readings = (UInt64(1)...60).map { id -> LeaseReading in
            let left = Int64(id - 1) * 60
            return LeaseReading(id: LeaseID(Int64(id)), state: LeaseState(id: LeaseID(Int64(id)), grantedSeconds: 3_600, leftSeconds: left, sampledAt: now))
        }
        state.hear(readings, at: now)
        #expect(state.facts.values.allSatisfy { !state.isSilent($0) })
    }

    @Test(arguments: ["0", "a2", "694d", "694d71ddacfda2", "694d71ddacfda200", "ff", "zz", "A2"])
    func idsAreFoundByAnyPart(needle: String) {
        var random = Seeded(7)
        let ids = (0..<2_000).map { _ in UInt64.random(in: 1 << 60 ... .max, using: &random) } + [0x694d_71dd_acfd_a200]
        let found = LeasesState().passing(ids.map { LeaseID(Int64(bitPattern: $0)) }, Filter(needle, for: .keys))
        let expected = ids.filter { String($0, radix: 16).contains(needle.lowercased()) }
        #expect(found.map { UInt64(bitPattern: $0.rawValue) } == expected)
    }

    // MARK: Writes

    @Test func revokingNamesTheKeysAndCanBeTakenBackInTwoWays() {
        for (key, isWithLease) in [("y", true), ("wy", false)] {
            var session = Self.play(.few).kept
            let lease = session.model.leases.selected!
            #expect(session.cluster.keys(of: lease).count == 2, "what ends next is selected")
            session.press(KeyPress("D"))
            #expect(session.screen.contains("These 2 keys are deleted with it:") && session.screen.contains("/locks/build/7a31") && session.screen.contains("etcdctl lease revoke"))
            session.press(KeyPress("y"), KeyPress(.enter))
            #expect(session.cluster.keys(of: lease).count == 2, "a yes is not enough")
            session.press(.backspace)
            session.type(RevokeLease.proof(lease) + "\n")
            #expect(session.cluster.entry(Key("/locks/build/7a31")) == nil)
            #expect(session.screen.contains("2 keys deleted"))
            session.press(KeyPress("U"))
            #expect(session.screen.contains("w writes the keys without a lease, so that they stay"))
            session.type(key)
            #expect(session.cluster.entry(Key("/locks/build/7a31"))?.value == Array("runner-12".utf8))
            #expect(session.cluster.keys(of: lease).count == (isWithLease ? 2 : 0))
            #expect(session.model.console.undo.last == nil)
        }
    }

    @Test func aLeaseThatGotAKeyMeanwhileIsNotRevokedWithAYes() {
        var session = Self.play(.few).kept
        session.press(KeyPress("A"))
        session.type("5m\n")
        session.wait(600)
        let lease = session.model.leases.selected!
        #expect(session.cluster.leases.all.last?.id == lease && session.cluster.leases.all.last?.granted == 300)
        session.meanwhile { $0.put("late", "x", lease: lease) }
        session.press(KeyPress("D"), KeyPress("y"))
        #expect(session.cluster.entry(Key("late")) != nil)
        #expect(session.screen.contains("type \(RevokeLease.proof(lease))"))
    }

    @Test func aKeyThatComesDuringTheQuestionIsShownBeforeItIsDeleted() {
        var session = Self.play(.few).kept
        let lease = session.model.leases.selected!
        session.press(KeyPress("D"))
        session.meanwhile { $0.put("/late/1", "x", lease: lease) }
        session.type(RevokeLease.proof(lease) + "\n")
        #expect(session.cluster.entry(Key("/late/1")) != nil && session.screen.contains("Any new ones are deleted"))
        session.meanwhile { $0.put("/late/2", "x", lease: lease) }
        session.type(RevokeLease.proof(lease) + "\n")
        #expect(session.cluster.entry(Key("/late/1")) == nil && session.cluster.entry(Key("/late/2")) == nil)
    }

    @Test func renewingGoesOnInViewAndIsMissedWhenLeaving() {
        var session = Self.play(.few)
        let lease = session.model.leases.selected!
        session.press(KeyPress("T"))
        session.wait(500)
        #expect(session.screen.contains("RENEWS 1"))
        session.press(KeyPress("1"), .control("c"))
        #expect(session.screen.contains("A lease that this console renews ends within 30 s, with 2 keys."))
        session.press(KeyPress("n"), KeyPress("7"), KeyPress("T"))
        #expect(session.commands.contains(where: { if case .leases(.keepRenewing(_, lease, isOn: false)) = $0 { true } else { false } }))
        #expect(!session.screen.contains("RENEWS"))
    }

    @Test func aKeyGetsTheSelectedLeaseOrANewOne() {
        var session = Self.play(.few)
        let lease = session.model.leases.selected!
        session.type("2")
        session.wait()
        session.type(":go /app/web/cfg/motd\n")
        session.wait(400)
        session.press(KeyPress("L"), KeyPress(.tab), KeyPress(.enter))
        #expect(session.cluster.entry(Key("/app/web/cfg/motd"))?.summary.lease == lease)
        session.type("Uy")
        #expect(session.cluster.entry(Key("/app/web/cfg/motd"))?.summary.lease == 0)

        var keys = SessionTests.at("/app/web/cfg/motd")
        keys.press(KeyPress("L"))
        keys.type("30s\n")
        let given = keys.cluster.entry(Key("/app/web/cfg/motd"))!
        #expect(given.summary.lease != 0 && given.value == Array("Welcome aboard.\nMind the step.".utf8))
        #expect(keys.screen.contains("the lease ends in 30 s unless it is renewed"))
        keys.type("Uy")
        #expect(keys.cluster.entry(Key("/app/web/cfg/motd"))?.summary.lease == 0)
    }

    @Test func aShortNumberIsATimeInSeconds() {
        var keys = SessionTests.at("/app/web/cfg/motd")
        keys.type("L45\n")
        #expect(keys.screen.contains("the lease ends in 45 s unless it is renewed"), "\(keys.screen)")
    }

    @Test func enterLeadsToTheKey() {
        var session = Self.play(.few)
        session.press(KeyPress(.enter), KeyPress("j"), KeyPress(.enter))
        session.wait(400)
        #expect(session.model.screen == .keys && session.model.keys.selectedKey == Key("/svc/api/10.0.0.9:8080"))
    }

    @Test func eachWriteAsksWhereTheClusterSaysSo() {
        var session = Self.play(.few, mode: .ask)
        session.press(KeyPress("R"))
        #expect(session.screen.contains("Renew this lease?") && session.screen.contains("etcdctl lease keep-alive --once"))
        #expect(!session.commands.contains { $0.changesCluster })
        session.press(KeyPress("y"))
        #expect(session.commands.contains { $0.changesCluster })
    }
}

extension Model {
    var leases: LeasesState { screens[LeasesScreen.self] }
}
