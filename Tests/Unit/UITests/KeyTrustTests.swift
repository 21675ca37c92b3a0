import Base
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// What the Keys view says of itself: whether changes arrive, whether it may read, whether it is the cluster's word.
@Suite struct KeyTrustTests {
    static func open(_ size: Size = Size(columns: 120, rows: 36)) -> Session {
        var session = Session(size)
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"))
        session.wait()
        session.tell(.following(.live))
        return session
    }

    static func directoryLoads(_ session: Session) -> Int { session.commands.count { if case .loadNames = $0 { true } else { false } } }

    static func cluster(_ session: Session, hasLeader: Bool) -> ClusterState {
        var state = session.model.cluster
        for index in state.members.indices { state.members[index].role = hasLeader && index == 1 ? .leader : .follower }
        return state
    }

    /// Time passes, and the cluster goes on telling of itself.
    static func wait(_ session: inout Session, seconds: Int) {
        for _ in 0..<seconds {
            session.wait(1_000)
            session.tell(.cluster(session.model.cluster))
        }
    }

    // MARK: Streams

    @Test func aTreeThatDoesNotFollowSaysSoForAsLongAsItLasts() {
        var session = Self.open()
        #expect(session.screen.contains("◷ live"))
        let start = session.model.now
        session.tell(.following(.stopped(since: start, reason: "etcdserver: permission denied", nextTry: start.later(by: .minutes(1)))))
        Self.wait(&session, seconds: 50)
        #expect(session.screen.contains("Changes have not been followed for 50 s") && session.screen.contains("Again in 10 s."))
        #expect(session.screen.contains("keys have stopped") && !session.screen.contains("◷ live"))
        session.press(KeyPress("1"))
        #expect(!session.screen.contains("◷ live"), "nor is it live for the other views")
        session.tell(.following(.live))
        #expect(session.screen.contains("◷ live"))
        session.press(KeyPress("2"))
        #expect(!session.screen.contains("not been followed"))
    }

    @Test func aWatchThatStandsStillSaysSoForAsLongAsItLasts() {
        var session = WatchTests.open()
        session.tell(.watch(WatchID(number: 1), .live(revision: 5)))
        #expect(session.screen.contains("◷ live"))
        for _ in 0..<20 {
            session.tell(.watch(WatchID(number: 1), .stopped(reason: "etcdserver: permission denied", nextTry: session.model.now.later(by: .seconds(5)))))
            Self.wait(&session, seconds: 2)
        }
        #expect(session.screen.contains("has been interrupted for 40 s: etcdserver: permission denied. Again in 3 s."))
        #expect(session.screen.contains("▲ a watch has stopped") && !session.screen.contains("◷ live"))
        #expect(session.grid.lines.count { $0.contains("▲ stands still: ") } == 1, "one interruption, one line")
        session.press(.function(5))
        #expect(session.commands.last == .refresh)
        session.tell(.watch(WatchID(number: 1), .live(revision: 9)))
        #expect(session.screen.contains("◷ live"))
    }

    @Test func aCompactionNamesWhatWasMissedAndNothingElseIsSaid() {
        var session = WatchTests.open()
        session.type("a/app/\n")
        session.tell(.watch(WatchID(number: 2), .resuming(afterRevision: 1_204, reason: "lost n3")))
        session.tell(.watch(WatchID(number: 2), .live(revision: 1_500)))
        session.tell(.watch(WatchID(number: 2), .compacted(compactRevision: 1_388, after: 1_204)))
        #expect(session.screen.contains("what changed from rev 1,205 to 1,388 is lost: it was compacted"))
        #expect(!session.screen.contains("no event missed"))
    }

    @Test func theOverviewShowsAHeldWatchAsItIsNow() {
        var session = WatchTests.open()
        session.tell(.watch(WatchID(number: 1), .events([WatchTests.event(1, key: "/then")])))
        session.press(KeyPress(" "))
        session.tell(.watch(WatchID(number: 1), .events([WatchTests.event(2, key: "/now")])))
        #expect(!session.screen.contains("/now"))
        session.act(.resized(Size(columns: 200, rows: 60)))
        session.press(KeyPress("1"))
        #expect(session.screen.contains("/now"))
    }

    @Test(arguments: [false, true]) func aPortForwardIsNormalButALostMemberIsNot(wasReached: Bool) {
        var session = Session(kind: .attached)
        var state = session.model.cluster
        for index in 0..<2 {
            state.members[index].presence = .unknown(since: session.model.now, reason: "no connection")
            if !wasReached { state.members[index].sampledAt = nil }
        }
        session.tell(.cluster(state))
        #expect(session.screen.contains("cannot be reached"))
        session.type("2")
        #expect(session.screen.contains("cannot be reached") == wasReached, "\(session.screen)")
    }

    // MARK: Without a leader

    @Test func keysComeBackWithTheLeaderByThemselves() {
        var session = Session(Size(columns: 120, rows: 36))
        session.cluster.failure = "time limit passed"
        session.tell(.cluster(Self.cluster(session, hasLeader: false)))
        session.press(KeyPress("2"))
        Self.wait(&session, seconds: 20)
        #expect(session.screen.contains("no leader: no linearizable reads"))
        #expect(session.screen.contains("▲ no leader") && !session.screen.contains("keys ━"), "nor is a count known")
        #expect(Self.directoryLoads(session) <= 6, "asked again, at growing intervals")
        session.cluster.failure = nil
        session.tell(.cluster(Self.cluster(session, hasLeader: true)))
        #expect(session.screen.contains("registry") && !session.screen.contains("no leader"))
    }

    @Test func whatFailedIsAskedAgainAtGrowingIntervalsAlsoWithALeader() {
        var session = Session(Size(columns: 80, rows: 24))
        session.cluster.failure = "connection reset"
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"))
        Self.wait(&session, seconds: 60)
        #expect(session.screen.contains("connection reset") && session.screen.contains("F5 now"))
        #expect((4...7).contains(Self.directoryLoads(session)))
        session.cluster.failure = nil
        Self.wait(&session, seconds: 31)
        #expect(session.screen.contains("registry"))
    }

    @Test func oldReadsAreMarkedAndEndWithTheNextLeader() {
        var session = Session(Size(columns: 120, rows: 36))
        session.cluster.failure = "time limit passed"
        session.tell(.cluster(Self.cluster(session, hasLeader: false)))
        session.press(KeyPress("2"))
        session.wait()
        session.press(KeyPress("o"))
        session.wait()
        #expect(session.commands.contains(.readOld(true)))
        #expect(session.screen.contains("registry") && session.screen.contains("These keys are from one member, and may be old.") && session.screen.contains("▲ may be old"))
        session.cluster.failure = nil
        session.tell(.cluster(Self.cluster(session, hasLeader: true)))
        session.wait()
        #expect(session.commands.contains(.readOld(false)))
        #expect(session.screen.contains("registry") && !session.screen.contains("may be old"))
        let later = session.commands.drop { $0 != .readOld(false) }
        #expect(later.contains { if case .loadNames = $0 { true } else { false } }, "read again from the cluster")
        session.press(KeyPress("o"))
        #expect(session.screen.contains("not needed: the cluster has a leader"))
    }

    @Test func aKeyIsNotSaidToBeMissingWhereNothingCouldBeRead() {
        var session = Session(Size(columns: 120, rows: 36))
        session.cluster.failure = "time limit passed"
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"), KeyPress(":"))
        session.act(.paste("go /app/web/cfg/motd"))
        session.press(.enter)
        for _ in 0..<10 {
            session.wait(500)
            #expect(!session.screen.contains("is not there"))
        }
        session.cluster.failure = nil
        session.wait(31_000)
        session.wait(400)
        #expect(session.model.keys.selectedKey == Key("/app/web/cfg/motd"))
    }

    // MARK: Rights

    static let webOnly = KeyAccess([.prefix(Key("/app/web/")), .single(Key("/svc/api/10.0.0.7:8080"))])

    static func limited() -> Session {
        var session = Session(Size(columns: 120, rows: 36))
        session.cluster.access = webOnly
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"))
        session.tell(.access(webOnly))
        session.tell(.following(.live))
        session.wait()
        return session
    }

    @Test func theTreeBeginsWithWhatMayBeRead() {
        var session = Self.limited()
        #expect(session.model.keys.tree.map(\.path) == [Key("/app/web/"), Key("/svc/api/")])
        #expect(session.screen.contains("› /app/web/") && session.screen.contains("You may read only") && session.screen.contains(" 16 keys "))
        session.press(KeyPress(":"))
        session.type("go /app/web/cfg/motd\n")
        session.wait(400)
        #expect(session.model.keys.selectedKey == Key("/app/web/cfg/motd") && session.screen.contains("Welcome aboard."))
        session.meanwhile { $0.put("/app/web/fresh", "x") }
        #expect(session.screen.contains("fresh") && session.screen.contains(" 17 keys "))
        session.press(KeyPress("h"), KeyPress("h"))
        session.press(KeyPress("h"))
        #expect(session.model.keys.selectedRow?.path == Key("/app/web/"))
    }

    @Test(arguments: ["/app/one", "/svc/api/10.0.0.9:8080", "/locks/"]) func aMissingRightIsNotAMissingKey(path: String) {
        var session = Self.limited()
        session.press(KeyPress(":"))
        session.type("go \(path)\n")
        session.wait(2_000)
        #expect(session.screen.contains("no permission to read \(path)"))
        #expect(!session.screen.contains("is not there"))
        #expect(!session.commands.contains { if case .tryAccess = $0 { true } else { false } })
    }

    @Test func whereNobodyTellsTheRightsWhatIsTypedIsTried() {
        var session = Session(Size(columns: 120, rows: 36))
        session.cluster.access = KeyAccess([], isCertain: false)
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"))
        session.tell(.access(session.cluster.access))
        session.wait()
        #expect(session.screen.contains("this user may not list all keys") && !session.screen.contains("no keys yet"))
        session.press(KeyPress(":"))
        session.type("go /app/web/cfg/motd\n")
        session.wait(2_000)
        #expect(session.commands.contains(.tryAccess(Key("/app/web/cfg/motd"))) && !session.screen.contains("is not there"))
        session.cluster.access = KeyAccess([.prefix(Key("/app/web/cfg/motd"))], isCertain: false)
        session.tell(.access(session.cluster.access))
        session.wait(400)
        #expect(session.model.keys.selectedKey == Key("/app/web/cfg/motd"))
    }

    @Test(arguments: [31, 32, 33, 34, 35, 36] as [UInt64]) func partsAreWhatIsAllowed(seed: UInt64) {
        var random = Seeded(seed)
        let alphabet: [UInt8] = [0x00, 0x2f, 0x30, 0x61, 0xff]
        func key() -> Key { Key((0..<Int.random(in: 0...3, using: &random)).map { _ in alphabet.randomElement(using: &random)! }) }
        for _ in 0..<200 {
            let given = (0..<Int.random(in: 0...4, using: &random)).map { _ -> KeyRange in
                switch Int.random(in: 0..<4, using: &random) {
                case 0: return .single(key())
                case 1: return .prefix(key())
                case 2: return .from(key())
                default:
                    let a = key(), b = key()
                    return a == b ? .single(a) : .bounded(start: min(a, b), end: max(a, b))
                }
            }
            let access = KeyAccess(given)
            for (a, b) in zip(access.keys.intervals, access.keys.intervals.dropFirst()) { #expect(a.end.map { Key($0) < Key(b.start) } ?? false, "apart: \(access)") }
            let low = key(), high = Bool.random(using: &random) ? key() : nil
            let parts = access.parts(from: low, to: high)
            let tops = access.tops(separator: 0x2f)
            for _ in 0..<30 {
                let probe = key()
                let isAllowed = given.contains { $0.contains(probe) }
                #expect(access.allows(probe) == isAllowed, "\(probe) in \(given)")
                let isInside = !(probe < low) && high.map { probe < $0 } ?? true
                #expect(parts.contains { $0.contains(probe.bytes) } == (isAllowed && isInside), "\(probe) in \(given) from \(low) to \(String(describing: high))")
                if isAllowed, !tops.isEmpty { #expect(tops.count { probe.hasPrefix($0) } == 1, "\(probe) has one place below \(tops)") }
            }
        }
    }

    // MARK: Moving and counting

    @Test func theLastRowIsReachedWithoutLoadingALargeFolder() {
        var session = Session(Size(columns: 80, rows: 24))
        for number in 0..<5_000 { session.cluster.put("/big/one/\(Format3.pad(number / 1_000))\(Format3.pad(number % 1_000))", "x") }
        session.cluster.changes = []
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"), KeyPress(":"))
        session.type("go /big/one/000000\n")
        session.wait(400)
        let before = Self.directoryLoads(session)
        session.press(KeyPress("G"))
        session.wait(3_000)
        #expect(session.model.keys.selectedKey == Key("registry"))
        #expect(Self.directoryLoads(session) - before <= 4)
        let index = session.model.keys.tree.row(of: Key("/big/one/"))
        #expect(index.map { session.model.keys.tree[$0].kind } == .directory(isExpanded: true, keyCount: 5_000), "it stays open")
    }

    @Test func titleAndRowsCountTheSameKeys() {
        var session = Self.open()
        let all = session.cluster.entries.count
        #expect(session.screen.contains(" \(all) keys "))
        session.meanwhile { $0.put("one/more", "x") }
        #expect(session.screen.contains(" \(all + 1) keys "), "before the cluster has been counted again")
    }
}
