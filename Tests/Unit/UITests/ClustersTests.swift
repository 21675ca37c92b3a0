import Testing
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The page of all clusters that have a name.
@Suite struct ClustersTests {
    private static func clusters(_ now: Moment) -> [NamedCluster] {
        func seen(_ name: String, _ port: Int, _ milliseconds: Int64, _ change: (inout NamedCluster, inout ClusterSight) -> Void) -> NamedCluster {
            var cluster = NamedCluster(name: name, endpoints: ["https://\(name).example.com:\(port)"])
            var sight = ClusterSight(at: now.earlier(by: .milliseconds(milliseconds)), leader: .member("e1"), quorum: .holds, answering: 3, members: 3)
            sight.alarms = []
            sight.databaseBytes = 412_000_000
            sight.version = "3.5.16"
            change(&cluster, &sight)
            cluster.sight = sight
            return cluster
        }
        func suffer(_ problem: Problem, for milliseconds: Int64, _ cluster: inout NamedCluster, _ sight: inout ClusterSight) {
            (sight.worst, sight.problems, sight.isUrgent) = (problem, ["\(problem.cause) \(problem.remedy)"], true)
            cluster.troubleSince = now.earlier(by: .milliseconds(milliseconds))
        }
        var broken = NamedCluster(name: "broken")
        broken.fault = "line 3, column 1: a password is not kept in a file: take the line out"
        var dead = NamedCluster(name: "old-lab", endpoints: ["10.9.0.4:2379"])
        dead.silence = ClusterSilence(since: now.earlier(by: .seconds(125)), reason: "10.9.0.4:2379: connection refused")
        return [
            broken,
            seen("eu-prod", 2379, 2_000) { cluster, sight in
                (cluster.colour, cluster.mode, cluster.isProduction, cluster.user, cluster.asksPassword) = (.red, .readOnly, true, "root", true)
                (sight.databaseBytes, sight.quotaBytes, sight.version) = (7_900_000_000, 8_000_000_000, "3.6.4")
                sight.alarms = ["NOSPACE"]
                suffer(Problem(.noSpace, .critical, cause: "Every put is refused. e1 has used up the quota (NOSPACE).", remedy: "Compact."), for: 7_500_000, &cluster, &sight)
            },
            seen("lab", 2379, 1_000) { cluster, sight in
                (sight.leader, sight.quorum, sight.answering) = (.nobody, .missing, 1)
                suffer(Problem(.noQuorum, .critical, cause: "No quorum: 1 of 3 voters works.", remedy: "Start them again."), for: 41_000, &cluster, &sight)
            },
            dead,
            seen("remote", 2379, 4_000) { _, sight in (sight.leader, sight.answering, sight.alarms, sight.databaseBytes, sight.version) = (.unnamed, 1, nil, nil, nil) },
            seen("staging", 2379, 3_000) { cluster, _ in cluster.colour = .green },
            NamedCluster(name: "test", endpoints: ["127.0.0.1:2379"]),
        ]
    }

    private static func session(_ size: Size = Size(columns: 120, rows: 36), kind: ClusterState.Kind = .attached, glyphs: GlyphSet = .unicode) -> Session {
        var session = Session(size, kind: kind, glyphs: glyphs)
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("@"))
        session.tell(.clusters(.list(clusters(session.model.now))))
        return session
    }

    private static func select(_ name: String, _ session: inout Session) {
        session.press(KeyPress("g"))
        for _ in 0..<10 where session.model.screens[ClustersScreen.self].list.selected != name {
            session.press(KeyPress("j"))
        }
    }

    @Test(arguments: GoldenTests.sizes) func thePageIsAsRecorded(size: Size) {
        expectGolden(Self.session(size), "clusters-\(size.columns)x\(size.rows)")
    }

    @Test func asciiPageIsAsRecorded() {
        let screen = Self.session(Size(columns: 80, rows: 24), glyphs: .ascii).screen
        expectGolden(screen, "clusters-80x24-ascii")
        #expect(screen.unicodeScalars.allSatisfy { $0.isASCII })
    }

    @Test func withoutClustersItSaysHowToAddOne() {
        var session = Session(Size(columns: 80, rows: 24))
        session.press(KeyPress("@"))
        #expect(session.screen.contains("reading the configuration…"))
        session.tell(.clusters(.list([])))
        #expect(session.screen.contains("quarterdeck clusters add"))
        session.tell(.clusters(.unreadable("~/.config/quarterdeck/clusters: permission denied")))
        #expect(session.screen.contains("permission denied"))
    }

    /// They are asked only while somebody looks.
    @Test func theyAreWatchedWhileThePageIsShown() {
        var session = Self.session()
        session.press(KeyPress("1"))
        #expect(session.consoleCommands == [.watchClusters(true), .watchClusters(false)])
    }

    @Test func enterGoesToTheClusterAtOnceWhereNothingEndsWithTheOldOne() {
        var session = Self.session()
        Self.select("lab", &session)
        session.press(.enter)
        guard case .openCluster(_, "lab", nil)? = session.consoleCommands.last else { Issue.record("\(String(describing: session.consoleCommands.last))"); return }
        session.wait(1_000)
        #expect(session.screen.contains("open lab…"))
        // One at a time.
        Self.select("remote", &session)
        session.press(.enter)
        #expect(session.screen.contains("lab is being opened"))
    }

    @Test func whatEndsWithTheOldOneIsAskedAbout() {
        var session = Self.session(kind: .playground)
        Self.select("lab", &session)
        session.press(.enter)
        #expect(session.screen.contains("Go to lab?") && session.screen.contains("3 nodes of this playground stop"))
        session.press(KeyPress("n"))
        #expect(!session.consoleCommands.contains { if case .openCluster = $0 { true } else { false } })
        session.press(KeyPress(.enter), KeyPress("y"))
        #expect(session.consoleCommands.contains { if case .openCluster(_, "lab", _) = $0 { true } else { false } })
    }

    @Test func aPasswordIsTypedUnseen() {
        var session = Self.session()
        Self.select("eu-prod", &session)
        session.press(.enter)
        #expect(session.screen.contains("password of root"))
        session.type("sesame!")
        #expect(!session.screen.contains("sesame") && session.screen.contains("•••••••"))
        session.press(.enter)
        guard case .openCluster(_, "eu-prod", let password)? = session.consoleCommands.last else { Issue.record("nothing was opened"); return }
        #expect(password?.revealed == "sesame!")
        #expect(!"\(session.consoleCommands)".contains("sesame"))
    }

    @Test func aFileThatCannotBeUsedSaysWhyAndOpensNothing() {
        var session = Self.session()
        Self.select("broken", &session)
        session.press(.enter)
        #expect(session.screen.contains("broken: line 3"))
        #expect(!session.consoleCommands.contains { if case .openCluster = $0 { true } else { false } })
    }

    @Test func theListIsNarrowedByNameAndEndpoint() {
        var session = Self.session()
        session.press(KeyPress("/"))
        session.type("10.9")
        #expect(session.model.screens[ClustersScreen.self].list.selected == "old-lab")
        #expect(!session.screen.contains("remote"))
        session.press(KeyPress(.escape))
        #expect(session.screen.contains("remote"))
    }

    /// Nothing that was heard of one cluster is shown of the next.
    @Test func theConsoleBeginsAnewWithAnotherCluster() {
        var session = Self.session()
        session.tell(.events([ClusterEvent(id: 1, at: session.model.now, kind: .note("of the old cluster", isBad: false))]))
        var cluster = ClusterState(name: "lab", kind: .attached, mode: .ask)
        cluster.colour = .purple
        let next = session.model.moved(to: cluster, at: session.model.now)
        #expect(next.cluster.name == "lab" && next.cluster.members.isEmpty && next.events.isEmpty && next.screen == .overview)
        let screen = view(next).lines.joined(separator: "\n")
        #expect(screen.contains("lab") && screen.contains("connecting…") && !screen.contains("old cluster"))
        #expect(next.menuItems("cluster stag").first?.title == "cluster staging")
    }

    /// etcd 3.6 refuses Status without a user, which 3.5 answers.
    @Test func aClusterThatWantsALoginSaysSo() {
        var sight = ClusterSight(
            at: Moment(milliseconds: 0), leader: .member("e1"), quorum: .holds, answering: 3, members: 3)
        sight.refusal = "etcdserver: user name is empty"
        var cluster = NamedCluster(name: "prod")
        cluster.sight = sight
        #expect(cluster.health?.status == .unknown)
        #expect(cluster.health?.text == "Log in to see its state.")
    }
}
