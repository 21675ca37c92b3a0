import Base
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// The assessment of scripted metrics. No case has a quiet time before its trouble, unless it says so.
@Suite struct AssessmentTests {
    private struct Script {
        var cluster: ClusterState
        var history: ClusterHistory
        var thresholds = Thresholds()
        var trouble = TroubleHistory(Thresholds())
        var linkMilliseconds = 1
        /// The wait for n1's process.
        var processMilliseconds: Int = 0
        var now = Moment(milliseconds: 1_800_000_000_000)

        init(_ kind: ClusterState.Kind = .attached) {
            let members = ([1, 2, 3] as [MemberID]).map {
                MemberState(
                    id: $0, name: "n\($0.rawValue)", endpoint: "h", role: $0 == 1 ? .leader : .follower,
                    presence: .answers)
            }
            cluster = ClusterState(name: "c", kind: kind, connection: .connected, members: members)
            cluster.members[0].term = 2
            history = ClusterHistory(cluster)
        }

        var rules: [Alert.Rule] { cluster.metricAlerts?.map(\.rule) ?? [] }
        var reason: String { cluster.metricAlerts?.first?.reason ?? "" }

        /// n1 leads in this term. The observer reports each new term as an election.
        mutating func lead(term: Term) {
            guard let old = exchange(&cluster.members[0].term, with: term), old < term else { return }
            let kind = ClusterEvent.Kind.elected(
                leader: "n1", previous: "n1", fromTerm: old, term: term, unavailableMilliseconds: nil,
                toleranceMilliseconds: nil)
            var event = ClusterEvent(id: term.rawValue, at: now, kind: kind)
            event.describe(ElectionRecord(previous: 1, fromTerm: old, leader: 1, term: term, lostAt: now))
            history.receive(.events([event]), at: now)
        }

        /// Each step has a page of n1's metrics, and the given probes in milliseconds.
        mutating func run(
            _ count: Int, every seconds: Int64 = 1, probes: [LatencyKey.What: Int] = [:],
            _ edit: (inout MetricsSample) -> Void = { _ in }
        ) {
            for _ in 0..<count {
                now = now.later(by: .milliseconds(seconds * 1_000))
                var sample = MetricsSample(node: 1, at: now, spanMilliseconds: seconds * 1_000)
                sample.activity = MemberActivity()
                edit(&sample)
                history.receive(.cluster(cluster), at: now)
                history.receive(.metrics([sample]), at: now)
                history.record(.status, of: 2, took: .milliseconds(Int64(linkMilliseconds)), at: now)
                for (what, time) in probes { history.record(what, of: 1, took: .milliseconds(Int64(time)), at: now) }
                for member in cluster.members {
                    let wait: Int = linkMilliseconds + (member.id == 1 ? processMilliseconds : 0)
                    history.record(.localCall, of: member.id, took: .milliseconds(Int64(wait)), at: now)
                }
                trouble.take(sample, history)
                cluster.metricAlerts = Assessment(history, thresholds, trouble: trouble, at: now).alerts
            }
        }
    }

    /// With etcd's buckets.
    private func times(_ milliseconds: Int, count: Int = 8) -> LatencyHistogram {
        var histogram = LatencyHistogram(boundsMicroseconds: (0..<14).map { 1_000 << $0 })
        for _ in 0..<count { histogram.record(microseconds: milliseconds * 1_000) }
        return histogram
    }

    @Test func aSlowDiskIsAProblemUntilItIsFast() {
        var script = Script()
        script.run(3, probes: [.ownWrite: 230]) { $0.walFsync = times(110) }
        #expect(script.reason == "A test commit takes 230 ms: n1's disk is slow (fsync 110 ms).")
        #expect(script.cluster.health(at: script.now).status == .warning)
        script.run(5) { $0.walFsync = times(1_500, count: 1) }
        #expect(script.cluster.metricAlerts?.map(\.severity) == [.critical])
        script.run(13, probes: [.ownWrite: 3]) { $0.walFsync = times(2) }
        #expect(script.rules.isEmpty)
    }

    @Test func aLongLinkIsNotASlowCommit() {
        var script = Script()
        script.run(5, probes: [.ownWrite: 3])
        script.linkMilliseconds = 600
        for _ in 0..<8 {
            script.run(1, probes: [.ownWrite: 624])
            #expect(script.rules.isEmpty)
        }
        script.run(5, probes: [.ownWrite: 900])
        #expect(script.reason.hasPrefix("A test commit takes 300 ms in the cluster"))
    }

    @Test func harmlessLevelsAndOneStallAreNoProblem() {
        var script = Script()
        for (count, milliseconds) in [(20, 15), (20, 43), (1, 3_000), (2, 15)] {
            script.run(count) {
                ($0.calls, $0.walFsync) = (["put": times(milliseconds)], times(milliseconds, count: 1))
            }
            #expect(script.rules.isEmpty, "at \(milliseconds) ms")
        }
    }

    @Test func repeatedStallsAreAProblem() {
        var script = Script()
        for _ in 0..<3 {
            script.run(7) { $0.backendCommit = times(2) }
            script.run(1) { $0.backendCommit = times(400, count: 1) }
        }
        #expect(script.rules == [.slowCommit])
    }

    @Test func aStarvedProcessIsNotBlamedOnDiskOrNetwork() {
        var script = Script()
        script.processMilliseconds = 140
        script.run(3) { $0.walFsync = times(70) }
        #expect(script.reason == "n1's processor or disk is slow (fsync 70.0 ms).")
        #expect(script.rules == [.slowMember])
        script.run(12, probes: [.confirmation: 280]) { $0.walFsync = times(2) }
        #expect(script.reason == "n1's processor or the network is slow (round trip 280 ms).")
    }

    @Test func aBusyStoreIsNotBlamedOnTheNetwork() {
        var script = Script()
        script.run(3, probes: [.confirmation: 200]) { $0.storeWork = ["txn": times(90)] }
        #expect(script.reason == "n1's storage or the network is slow (round trip 200 ms).")
    }

    @Test func aDiskStallAtTheLastScrapeIsNotBlamedOnTheNetwork() {
        var script = Script()
        script.run(2, probes: [.confirmation: 900]) { $0.walFsync = times(2_500, count: 1) }
        script.run(12) { $0.walFsync = times(2) }
        script.run(1, probes: [.confirmation: 900])
        #expect(script.rules == [.slowMember])
    }

    @Test func recurringSlownessKeepsItsCause() {
        var script = Script()
        for _ in 0..<2 {
            for rule in [Alert.Rule.slowPeers, .slowCalls, nil] {
                let found: Problem? = rule.map { Problem(.alert($0, nil), .warning, cause: "Slow.", remedy: "") }
                script.trouble.take([found].compactMap(\.self), isConfirmed: true, at: script.now)
                script.run(1, every: 5)
            }
        }
        #expect(script.rules == [.slowPeers])
    }

    @Test(arguments: [2, 3]) func earlierStallsBelowASecondMustBeThree(count: Int) {
        var script = Script()
        let totals = StallTotals(fsyncs: times(900, count: count), commits: nil, uptimeMilliseconds: 60_000)
        script.trouble.take(totals, of: 1, at: script.now)
        script.run(1)
        #expect(script.rules == (count == 3 ? [.slowFsync] : []))
    }

    @Test func rareShortStallsAreNoProblem() {
        var script = Script()
        for _ in 0..<10 {
            script.run(8, every: 5) { $0.walFsync = times(2) }
            script.run(1, every: 5) { $0.walFsync = times(300, count: 1) }
            #expect(script.rules.isEmpty)
        }
    }

    @Test func theUsersLevelsReplaceTheDefaults() throws {
        var script = Script()
        script.run(3, probes: [.confirmation: 200]) { $0.calls = ["txn": times(410)] }
        #expect(script.reason == "Writes take 410 ms: the network between the members is slow (round trip 200 ms).")
        script.thresholds = try Thresholds("call=1s, Network = 300ms")
        script.run(1, probes: [.confirmation: 200]) { $0.calls = ["txn": times(410)] }
        #expect(script.rules.isEmpty)
        for text in ["call", "call=5", "disc=5ms", "call=0ms"] {
            #expect(throws: Thresholds.Mistake.self) { try Thresholds(text) }
        }
    }

    @Test func nodesInOneProcessBlameTheMachine() {
        var script = Script(.playground)
        script.run(3, probes: [.confirmation: 200, .ownWrite: 400, .status: 300])
        #expect(script.reason == "A test commit takes 400 ms: this machine is busy.")
    }

    @Test func theSamplesOfAHealedFaultDoNotBlameTheMachine() {
        var script = Script(.playground)
        let delay = Fault.wire(from: nil, to: nil, WireFault(delayMilliseconds: 80))
        script.history.receive(
            .faults([ActiveFault(id: 1, fault: delay, since: script.now, by: "you")]), at: script.now)
        script.run(8, probes: [.confirmation: 200, .ownWrite: 400])
        #expect(script.rules == [.slowPeers])
        script.history.receive(.faults([]), at: script.now)
        for _ in 0..<8 {
            script.run(1, probes: [.confirmation: 1, .ownWrite: 2])
            #expect(script.rules.isEmpty, "\(script.reason)")
        }
    }

    @Test func heavyReadsAreNamed() {
        var script = Script()
        script.run(3) { sample in
            sample.calls = ["get": times(600)]
            sample.activity?[.sentBytes] = 50 << 20
        }
        #expect(script.reason == "Reads take 600 ms: clients read \(Format.bytes(50 << 20)) a second.")
    }

    @Test func onlyLastingRefusalsAreAProblem() {
        func page(_ count: Int) -> MetricsReading {
            MetricsReading(
                #"grpc_server_handled_total{grpc_code="PermissionDenied",grpc_method="Txn"} \#(count)"# + "\n")
        }
        var script = Script()
        let refused = page(18).since(page(10), node: 1, at: script.now, spanMilliseconds: 1_000).activity
        script.run(2) { $0.activity = refused }
        #expect(script.rules.isEmpty)
        script.run(1) { $0.activity = refused }
        #expect(script.reason == "The members refuse most writes of clients (8 of 8 a second).")
        script.run(4) { $0.activity?[.servedWrites] = 8 }
        #expect(script.rules.isEmpty)
    }

    @Test(arguments: [("NotFound", "Txn", 0, "their lease does not exist"), ("OutOfRange", "Range", 12, "compacted")])
    func refusalsNameTheirCause(code: String, method: String, served: Int, cause: String) {
        func page(_ count: Int) -> MetricsReading {
            MetricsReading(
                #"grpc_server_handled_total{grpc_code="\#(code)",grpc_method="\#(method)"} \#(count)"# + "\n")
        }
        var script = Script()
        var activity = page(18).since(page(10), node: 1, at: script.now, spanMilliseconds: 1_000).activity
        activity?[.servedReads] = served
        script.run(5) { $0.activity = activity }
        #expect(
            script.rules.isEmpty == (method == "Range"), "a console's own watches cause such reads for some seconds")
        script.run(5) { $0.activity = activity }
        #expect(script.rules == [.refusedCalls] && script.reason.contains(cause), "\(script.reason)")
    }

    @Test func anOverloadExplainsSlowRoundTrips() {
        var script = Script()
        script.run(3, probes: [.ownWrite: 300, .confirmation: 250])
        #expect(script.rules == [.slowPeers])
        script.run(6, probes: [.ownWrite: 300, .confirmation: 250]) { $0.activity?[.sentBytes] = 200 << 20 }
        #expect(script.rules == [.slowCalls] && script.reason.contains("clients read"), "\(script.reason)")
    }

    @Test func oldSamplesOfACauseKeepTheCheckOpen() {
        var script = Script()
        script.run(3, probes: [.ownWrite: 300, .confirmation: 250])
        script.run(1, every: 10, probes: [.ownWrite: 300])
        #expect(Assessment(script.history, script.thresholds, at: script.now).isOpen)
    }

    @Test(arguments: [(false, 1, true), (true, 1, false), (false, 0, false)] as [(Bool, UInt64, Bool)])
    func leaderChangesNeedNewTermsThatTheUserHasNotCaused(byYou: Bool, terms: UInt64, isProblem: Bool) {
        var script = Script()
        for round in UInt64(1)...4 {
            script.run(1, every: 30)
            let death = ClusterEvent.Kind.memberDown(member: "n2", reason: "", byYou: byYou, wasLeader: true)
            script.history.receive(.events([ClusterEvent(id: round, at: script.now, kind: death)]), at: script.now)
            script.lead(term: Term(2 + round * terms))
            script.run(1) { $0.leaderChanges = 2 }
            #expect(script.rules == (isProblem && round == 4 ? [.leaderChanges] : []))
        }
        script.run(14, every: 60)
        #expect(script.rules.isEmpty)
    }

    @Test(arguments: [false, true]) func theElectionsOfAnUpgradeAreNotCounted(isUpgrade: Bool) {
        var script = Script()
        var log = RestartLog()
        for round in UInt64(1)...5 {
            script.run(1, every: 30)
            script.lead(term: Term(2 + round))
            script.run(1) { $0.leaderChanges = 1 }
            log.add(1, at: script.now)
            if isUpgrade { log.noteChange(of: 1, at: script.now) }
            script.history.excuseElections(for: log)
        }
        #expect(script.rules == (isUpgrade ? [] : [.leaderChanges]))
    }

    @Test(arguments: [4, 6]) func moreThanFiveProposalsMustFail(perSecond: Int) {
        var script = Script()
        script.run(12, every: 5) { $0.proposalsFailed = 5 * perSecond }
        #expect(script.rules == (perSecond > 5 ? [.failedProposals] : []))
    }

    @Test(arguments: [2_000, 200_000] as [Int64]) func growthCountsAgainstTheQuota(quota: Int64) {
        var script = Script()
        (script.cluster.members[1].dbSizeBytes, script.cluster.members[1].dbSizeInUseBytes) = (900 << 20, 200 << 20)
        script.cluster.members[0].quotaBytes = quota
        for minute in Int64(0)..<20 {
            script.cluster.members[0].dbSizeBytes = 880 + 6 * minute
            script.run(1, every: 60)
        }
        #expect(script.rules == (quota == 2_000 ? [.databaseGrows] : []) + [.fragmentedDatabase])
    }

    @Test func theHistoryIsBoundedAndForgetsOldFsyncs() {
        var script = Script()
        script.run(1, every: 5) { $0.walFsync = times(100) }
        #expect(script.history.fsyncs(of: 1, at: script.now)?.quantile(0.99) == 128_000)
        script.run(1_000, every: 5) { $0.walFsync = times(2) }
        let history = script.history
        #expect(history.fsyncs(of: 1, at: script.now)?.quantile(0.99) == 2_000)
        #expect(history.counts.count <= 13 && history.sizes.count <= 21)
        #expect(history.latency.series.values.allSatisfy { $0.fine.count + $0.coarse.count < 80 })
    }

    // MARK: With the observer

    @Test(arguments: [Observer.Polling.console, .recorder, .onDemand()])
    func eachConsumerFindsSlowLinksWithoutABaseline(polling: Observer.Polling) {
        let bench = ObserverBench(TroubleCase(), polling) { $0.roundTripMilliseconds = 200 }
        func problems() -> [Alert.Rule?] {
            bench.run(seconds: 8)
            return (polling.isContinuous ? bench.health : bench.inspect()).problems.map(\.kind.rule)
        }
        #expect(problems() == [.slowPeers])
        bench.cluster.roundTripMilliseconds = 0
        #expect(problems().isEmpty)
    }

    @Test func aMemberThatRespondsLateGetsLongerTimeouts() throws {
        let (timeouts, endpoint) = (ProbeTimeouts(longest: .seconds(5)), ObserverBench(TroubleCase()).cluster.given[0])
        for (milliseconds, expected) in [(2, 1_000), (1_200, 4_800), (4_000, 5_000)] as [(Int64, Int64)] {
            timeouts.record(nanoseconds: milliseconds * 1_000_000, at: endpoint)
            #expect(timeouts.timeout(at: endpoint, atLeast: .seconds(1)) == .milliseconds(expected))
        }
    }
}
