import Base
import Testing

@testable import Client
@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// The observer over time: a model of a cluster changes, and the test moves the clock.
@Suite struct ObserverTests {
    private typealias Fault = TroubleCase.Fault

    /// A console that has been open for a while on a healthy cluster.
    private func console(_ trouble: TroubleCase = TroubleCase(), _ polling: Observer.Polling = .console)
        -> ObserverBench
    {
        let bench = ObserverBench(trouble, polling)
        bench.run(seconds: 12)
        #expect(bench.health.status == .ok && !bench.health.isOpen, "\(bench.health.sentence)")
        _ = bench.takeSent()
        return bench
    }

    // MARK: The schedule

    @Test func theSameInputsGiveTheSameProbes() {
        let trouble = TroubleCase(voters: 5, tls: true, busy: true, faults: [Fault(kind: "hang", member: 2)])
        let runs = (0..<2).map { _ in ObserverBench(trouble, .console) }
        for bench in runs { bench.run(seconds: 15) }
        #expect(runs[0].sent == runs[1].sent && runs[0].events == runs[1].events && runs[0].shown == runs[1].shown)
    }

    @Test func aQuietMinuteHasItsBudget() {
        let bench = console(TroubleCase(tls: true, login: "root"))
        bench.run(seconds: 60)
        let kinds = bench.takeSent().map { "\($0)".prefix { $0 != "(" } }
        let counts = Dictionary(kinds.map { (String($0), 1) }, uniquingKeysWith: +)
        let budget = [
            "timing": 70, "status": 180, "page": 36, "members": 24, "read": 18, "commit": 6, "backup": 6,
            "ownCertificates": 1,
        ]
        #expect(counts.allSatisfy { $0.value <= budget[$0.key] ?? 0 }, "\(counts)")
        #expect(counts["commit"] == 6 && bench.observer.isIdle)
    }

    @Test func anObserverOnDemandSendsNothingBetweenInspections() {
        let bench = ObserverBench(TroubleCase(login: "root"))
        bench.inspect()
        _ = bench.takeSent()
        bench.run(seconds: 3_600)
        #expect(bench.sent.isEmpty && bench.observer.isIdle)
    }

    @Test func aClockThatIsSetBackStopsNoProbe() {
        let bench = console()
        bench.cluster.now = bench.cluster.now.earlier(by: .seconds(10))
        bench.send(.time)
        bench.run(seconds: 3)
        #expect(bench.sent.count { if case .status = $0 { true } else { false } } >= 9)
    }

    @Test func aSlowMemberDoesNotDelayTheOthers() {
        let bench = console()
        bench.cluster.trouble.faults = [Fault(kind: "hang", member: 2)]
        bench.run(seconds: 8)
        #expect(
            bench.shown?.members.prefix(2).allSatisfy { bench.cluster.now.since($0.sampledAt!) <= .milliseconds(1_100) }
                == true)
        #expect(bench.health.problems.first?.kind == .down(3))
    }

    @Test func aLeaderThatEndsAndReturnsIsReportedInOrder() {
        let bench = console()
        bench.cluster.trouble.faults = [Fault(kind: "down", member: 0)]
        bench.run(seconds: 3)
        #expect(
            bench.events.first == .memberDown(member: "m0", reason: "connection refused", byYou: false, wasLeader: true)
        )
        #expect(bench.shown?.leader?.name == "m1" && bench.health.mayFail.isEmpty)
        bench.cluster.trouble.faults = []
        bench.run(seconds: 3)
        #expect(bench.health.sentence == "Healthy." && bench.health.mayFail.count == 3)
    }

    @Test func aClusterThatIsGoneIsLostAndFoundAgain() {
        let bench = console()
        bench.cluster.trouble.faults = (0..<3).map { Fault(kind: "down", member: $0) }
        bench.run(seconds: 4)
        #expect(bench.health.problems.map(\.kind) == [.unanswered])
        bench.cluster.trouble.faults = []
        bench.run(seconds: 3)
        #expect(bench.health.sentence == "Healthy.")
    }

    @Test func alarmsComeAndGoWithStatus() {
        let bench = console()
        bench.cluster.trouble.faults = [Fault(kind: "full")]
        bench.run(seconds: 1)
        #expect(bench.shown?.alarms == [ClusterState.Alarm(member: "m0", kind: "NOSPACE", id: 1)])
        bench.cluster.trouble.faults = []
        bench.run(seconds: 1)
        #expect(bench.shown?.alarms == [])
    }

    @Test func theRecorderSeesANewMemberWithinTenSeconds() {
        let bench = console(TroubleCase(), .recorder)
        bench.cluster.trouble.learners = 1
        bench.run(seconds: 10)
        #expect(bench.events.contains(.note("m3 was added to the cluster", isBad: false)))
    }

    // MARK: A new client

    @Test(arguments: [Observer.Polling.console, .recorder]) func readsDoNotStandInForCommits(polling: Observer.Polling)
    {
        let bench = console(TroubleCase(), polling)
        bench.cluster.trouble.faults = [Fault(kind: "no-commit")]
        bench.run(seconds: polling == .console ? 20 : 40)
        #expect(bench.health.status == .critical && bench.health.mayFail.isEmpty)
        #expect(bench.health.sentence.hasPrefix("m0, m1 and m2 serve reads, and cannot commit an entry"))
        bench.cluster.trouble.faults = []
        bench.run(seconds: 6)
        #expect(bench.health.sentence == "Healthy.")
    }

    @Test(arguments: [nil, "intermediate"]) func aChainThatExpiresUnderOpenConnectionsIsCritical(link: String?) {
        let bench = console(TroubleCase(tls: true, chain: true))
        bench.cluster.keepsConnections = true
        bench.cluster.trouble.faults = [Fault(kind: "expired", members: [0, 1, 2], port: "client", link: link)]
        bench.run(seconds: 15)
        let subject = link == nil ? "m0's certificate" : "m0's intermediate certificate \"i\""
        #expect(bench.health.status == .critical && bench.health.worstCause == "\(subject) has expired.")
        #expect(bench.health.claims.first { $0.kind == .service }?.state == .fails)
        bench.cluster.trouble.faults = []
        bench.run(seconds: 4)
        #expect(bench.health.sentence == "Healthy.")
    }

    @Test func openFilesAreRoom() {
        let bench = console()
        bench.cluster.openFiles = 961
        bench.run(seconds: 15)
        #expect(bench.health.worstCause.hasPrefix("m0 has 961 of 1,024 files open."))
        #expect(bench.health.claims.first { $0.kind == .room }?.state == .fails)
        (bench.cluster.openFiles, bench.cluster.keepsConnections) = (1_024, true)
        bench.run(seconds: 25)
        #expect(bench.health.status == .critical && bench.health.sentence.contains("accepts no new connection"))
    }

    @Test func aMemberWithOtherUsersIsNamed() {
        let health = ObserverBench(TroubleCase()) { $0.authRevisions = [13, 13, 12] }.inspect()
        #expect(health.status == .critical && health.problems.first?.kind == .check(.users, [3]))
    }

    @Test func peerCertificatesAreCheckedByNamesUsagesAndIssuer() {
        let faults: [(words: String, edit: (inout PortCertificates) -> Void)] = [
            ("does not name the host", { $0.namesHost = false }),
            ("lacks the usage clientAuth", { $0.allowsClient = false }),
            ("is from another authority", { $0.issuer = "other" }),
        ]
        for (words, edit) in faults {
            let bench = ObserverBench(TroubleCase(tls: true)) { cluster in
                // It was issued after the member's start.
                cluster.editPeerCertificate = { [now = cluster.now] in
                    edit(&$0)
                    $0.chain[0].notBefore = now.earlier(by: .seconds(1))
                }
            }
            let health = bench.inspect()
            #expect(health.worstCause.hasPrefix("m2's peer certificate \(words)") && health.mayFail.isEmpty)
        }
    }

    // MARK: Failed probes

    @Test func metricsThatHaveGoneAreNotMerelyUnchecked() {
        let never = ObserverBench(TroubleCase()) { $0.hasPages = false }.inspect()
        #expect(never.status == .ok && never.gaps.contains { $0.noun == "links" })
        let bench = console()
        bench.cluster.hasPages = false
        bench.run(seconds: 15)
        #expect(bench.health.status == .warning && bench.health.sentence.contains("cannot be read any more"))
    }

    @Test func aMemberThatStopsRespondingOnlyHereIsAWarning() {
        let bench = console()
        bench.cluster.trouble.faults = [Fault(kind: "unreachable", member: 1, how: "drop")]
        bench.run(seconds: 20)
        #expect(bench.health.problems.first?.kind == .check(.answers, [2]))
        #expect(bench.shown?.verdict(at: bench.cluster.now)[2]?.state == .unreachable)
    }

    @Test func aRejectedTokenIsNotAServedRead() {
        let bench = console(TroubleCase(login: "root"))
        bench.cluster.rejectsTokens = [2]
        bench.run(seconds: 120)
        #expect(bench.health.worstCause.hasPrefix("m2 rejects the token of a login"))
        #expect(bench.sent.count { $0 == .login } <= 8)
    }

    @Test func aProxyIsNotAnotherCluster() {
        let health = ObserverBench(TroubleCase(endpoints: "one")) { $0.isProxy = true }.inspect()
        #expect(health.status == .ok && health.mayFail.isEmpty && health.problems.map(\.kind) == [.behindProxy])
        #expect(health.claims.filter { $0.state == .holds }.map(\.kind) == [.service])
    }

    // MARK: The login

    @Test func anExpiredTokenIsRenewedWithoutATrace() {
        let bench = console(TroubleCase(login: "root"))
        bench.cluster.hasToken = false
        bench.run(seconds: 12)
        #expect(bench.sent.count { $0 == .login } == 1 && bench.events.isEmpty && bench.health.sentence == "Healthy.")
    }

    @Test(arguments: [false, true], [Int64(20), 100, 350])
    func aMemberGetsTimeToApplyALogin(isStrict: Bool, lagMilliseconds: Int64) {
        func bench(_ polling: Observer.Polling) -> ObserverBench {
            ObserverBench(TroubleCase(login: "root"), polling) { cluster in
                cluster.isStrict = isStrict
                cluster.loginLagMilliseconds = lagMilliseconds
            }
        }
        let once = bench(.onDemand())
        once.inspect(.statusOnly)
        #expect(once.observer.cluster.members.map(\.refusal) == [nil, nil, nil])
        #expect(once.sent.count { $0 == .login } == 1)
        #expect(once.sent.count { if case .status = $0 { true } else { false } } <= 10)

        let console = bench(.console)
        console.run(seconds: 1)
        #expect(console.health.sentence == "Healthy." && console.sent.count { $0 == .login } == 1)
    }

    @Test(arguments: [false, true], [Observer.Polling.console, .onDemand()])
    func aLostQuorumNeedsNoLogin(isStrict: Bool, polling: Observer.Polling) {
        let trouble = TroubleCase(
            login: "root", faults: [Fault(kind: "down", member: 0), Fault(kind: "down", member: 1)])
        let bench = ObserverBench(trouble, polling) { $0.isStrict = isStrict }
        bench.run(seconds: 10)
        let health = polling == .console ? bench.health : bench.inspect()
        #expect(health.status == .critical && health.sentence.hasPrefix("No quorum: 1 of 3"), "\(health.sentence)")
        bench.cluster.trouble.faults = []
        bench.run(seconds: 10)
        #expect((polling == .console ? bench.health : bench.inspect()).sentence == "Healthy.")
        #expect(!bench.events.contains { "\($0)".contains("the cluster") }, "no member was added or removed")
    }

    @Test func aRefusedPasswordIsTriedLessAndLessOften() {
        let bench = ObserverBench(TroubleCase(login: "root"), .recorder) { $0.acceptsPassword = false }
        bench.run(seconds: 300)
        #expect((8...11).contains(bench.sent.count { $0 == .login }))
        #expect(bench.health.status == .unknown && bench.health.problems.map(\.kind) == [.loginRefused])
        #expect(bench.shown?.members.count { $0.isUp } == 3)
        #expect(bench.sent.count { if case .status = $0 { true } else { false } } < 90)
        bench.cluster.acceptsPassword = true
        bench.send(.loginChanged(hasPassword: true))
        bench.run(seconds: 2)
        #expect(bench.health.sentence == "Healthy.")
    }
}
