import Foundation
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckConnections

/// The observer and the verdict on the generated cases of `Tests/Campaigns/trouble`, with a plain model as the oracle.
@Suite(.needs) struct TroubleTests {
    private typealias Fault = TroubleCase.Fault

    private static func check(_ faults: Fault..., edit: (inout TroubleCase) -> Void = { _ in }) -> Health {
        var trouble = TroubleCase(faults: faults)
        edit(&trouble)
        return ObserverBench(trouble).inspect()
    }

    /// The verdict of a consumer that has inspected every few seconds for a minute.
    private static func follow(_ bench: ObserverBench) -> Health {
        for _ in 0..<3 {
            bench.inspect(.verdict(withinMilliseconds: 5_000))
            bench.run(seconds: 17)
        }
        return bench.inspect()
    }

    /// The verdict of a console, as soon as it is decided after twenty seconds.
    private static func watch(_ bench: ObserverBench) -> Health {
        bench.run(seconds: 20)
        for _ in 0..<10 where bench.health.isOpen { bench.run(seconds: 1) }
        return bench.health
    }

    /// The oracle's objections to a verdict.
    private static func objections(to health: Health, _ model: TroubleModel) -> [String] {
        let trouble = model.trouble
        // An endpoint that leads only to a cluster of one cannot show that there were others.
        if trouble.endpoints != "all", trouble.members.contains(where: model.isAlone), health.status == .ok {
            let isOnlySight =
                trouble.endpoints == "one" ? model.isAlone(0) : trouble.members.count(where: model.runs) == 1
            if isOnlySight { return [] }
        }
        var objections: [String] = []
        let defects = trouble.members.filter { model.defect(of: $0) != nil }
        // The verdict must name what it could not see: a member behind our own firewall, or data without a hash.
        let hidden = defects.filter { member in
            let lacksHash = member >= trouble.voters || trouble.login == "plain"
            return lacksHash && model.defect(of: member)?.hasSuffix("-data") == true
                && health.gaps.contains { $0.claim == .data }
                || trouble.has("unreachable", on: member)
                    && health.gaps.contains { $0.reason.contains("m\(member) ") || $0.reason.contains("/m\(member):") }
        }
        if health.status == .ok, defects != hidden || model.isFull { objections.append("green") }
        for name in health.mayFail where !model.mayFail(Int(name.dropFirst()) ?? 0) {
            objections.append("\(name) may fail")
        }
        // An endpoint that the user gave should respond.
        let alerts = health.problems.filter { $0.severity > .note && $0.kind.rule != .answersLost }
        if trouble.faults.allSatisfy({ $0.kind == "unreachable" }), !alerts.isEmpty, health.status != .unknown {
            objections.append("an alert on a healthy cluster")
        }
        if health.status == .ok, (0..<trouble.voters).contains(where: { trouble.has("unreachable", on: $0) }),
            trouble.endpoints != "balancer"
        {
            objections.append("green beside a silent voter")
        }
        if health.writes?.hasPrefix("Can write") == true, !trouble.members.contains(where: model.commits) {
            objections.append("it cannot write")
        }
        if trouble.faults.isEmpty, trouble.learners == 0 {
            let open = health.claims.filter { $0.state != .holds && ($0.kind != .data || trouble.login != "plain") }
            if !open.isEmpty { objections.append("a claim does not hold") }
            if health.mayFail.count != (trouble.voters > 1 ? trouble.voters : 0) {
                objections.append("too few may fail")
            }
        }
        return objections
    }

    /// `QUARTERDECK_TROUBLE_SEEDS` chooses others.
    private static var seeds: String {
        if let chosen = ProcessInfo.processInfo.environment["QUARTERDECK_TROUBLE_SEEDS"] { return chosen }
        return Cases.all("1-1500", inCI: "1-200")
    }

    @Test func noGeneratedTroubleIsCalledHealthy() throws {
        let cases = try TroubleCase.generate(seeds: Self.seeds)
        try #require(cases.count > 100)
        var wrong: [String] = []
        for trouble in cases {
            let first = ObserverBench(trouble)
            let once = first.inspect()
            var objections = Self.objections(to: once, first.cluster.model)
            // A console costs ten times as much here.
            let isWatched = trouble.seed % 5 == 0
            let second = ObserverBench(trouble, isWatched ? .console : .onDemand(pageMilliseconds: 30_000))
            let lasting = isWatched ? Self.watch(second) : Self.follow(second)
            objections += Self.objections(to: lasting, second.cluster.model)
            let isSteady = !trouble.faults.contains { $0.kind == "crash-loop" }
            if isSteady, once.status != lasting.status || once.mayFail != lasting.mayFail {
                objections.append("the consumers disagree: \(lasting.sentence)")
            }
            if !objections.isEmpty { wrong.append("\(objections) \(once.sentence)\n  \(trouble)") }
        }
        #expect(wrong.count == 0, "\(wrong.prefix(12).joined(separator: "\n"))")
    }

    @Test(arguments: [false, true]) func aMemberWithOldDataIsNamed(isBusy: Bool) {
        let health = Self.check(Fault(kind: "old-data", member: 2)) { $0.busy = isBusy }
        #expect(health.problems.first?.kind == .check(.revisions, [3]))
        #expect(health.status == .critical && health.mayFail.isEmpty)
    }

    @Test(arguments: ["etcd", "quarterdeck"]) func theFirstRestartOfAnOnlyMemberIsNoticed(engine: String) {
        let loop = Fault(kind: "crash-loop", member: 0, periodSeconds: 12)
        let health = ObserverBench(TroubleCase(engine: engine, voters: 1, faults: [loop])).inspect()
        // The check runs until the next crash. It then finds the member down, or started once more.
        #expect([.unanswered, .check(.restarts, [1])].contains(health.problems.first?.kind))
    }

    @Test func twoClustersAreBothNamed() {
        let health = Self.check(Fault(kind: "new-cluster", member: 0))
        #expect(health.sentence.hasPrefix("The endpoints lead to 2 clusters: c1 (m0, m1, m2) at "))
        #expect(health.sentence.contains("f0 (m0) at http://m0:2379"))
    }

    /// The other cluster has the member's ID, and responds before the console knows which cluster is the user's.
    @Test(arguments: 0..<3) func theFirstResponseOfAnotherClusterIsNotTheMembers(member: Int) throws {
        let bench = ObserverBench(TroubleCase(faults: [Fault(kind: "new-cluster", member: member)]), .console)
        bench.run(seconds: 14)
        let (cluster, now) = (bench.observer.cluster, bench.cluster.now)
        let verdict = try #require(cluster.verdict(at: now).members.first { $0.name == "m\(member)" })
        #expect(verdict.age(at: now)?.hasPrefix("≥") == true)
        #expect(cluster.members.map { $0.commit != nil } == (0..<3).map { $0 != member })
    }

    @Test func onlyTheFollowersMayFailWhileTheyCannotReachEachOther() {
        let health = Self.check(Fault(kind: "links", how: "drop", level: "packets", cuts: [[1, 2]]))
        #expect(health.worstCause == "m1 and m2 have no connection to each other. The next election may fail.")
        #expect(health.mayFail == ["m1", "m2"])
    }

    /// No round has seen the link in between, so these may be the moments after two restarts.
    @Test func aSuspicionFromBeforeSlowMotionConfirmsNothing() {
        let cut = Fault(kind: "links", how: "drop", level: "packets", cuts: [[1, 2]])
        let bench = ObserverBench(TroubleCase(faults: [cut]), .console)
        func state(after seconds: Int64) -> Check.State? {
            bench.run(seconds: seconds)
            return bench.observer.cluster.checks?.list.first { $0.topic == .links && $0.members.count == 2 }?.state
        }
        #expect(state(after: 1) == .open)
        bench.send(.slowMotion(true))
        bench.run(seconds: 10)
        bench.send(.slowMotion(false))
        #expect(state(after: 1) == .open)
        #expect(state(after: 5) == .fails)
    }

    @Test(arguments: [0, 1]) func aMemberThatResetsOnlyOurConnectionsIsNotDown(member: Int) {
        let health = Self.check(Fault(kind: "unreachable", member: member, how: "reset"))
        #expect(health.status == .warning && health.sentence.hasPrefix("Can write: m0, m1 and m2 are its quorum."))
        #expect(health.sentence.contains("m\(member) does not respond from this machine (connection refused)."))
    }

    @Test func noAdviceRemovesAMemberWhoseCertificateHasExpired() {
        let faults = [Fault(kind: "expired", members: [0, 1, 2], port: "peer"), Fault(kind: "down", member: 2)]
        let health = ObserverBench(TroubleCase(tls: true, faults: faults)).inspect()
        #expect(health.worstCause == "m0's peer certificate has expired.")
        #expect(!health.problems.contains { $0.remedy.contains("remove") })
    }

    @Test func aLargeStoreIsHashedOnlyByAConsumerThatRunsForHours() {
        let trouble = TroubleCase(faults: [Fault(kind: "other-data", member: 1)])
        let bench = ObserverBench(trouble, .onDemand(hashesLargeStores: true)) { $0.databaseBytes = 1 << 30 }
        let first = bench.inspect()
        #expect(first.sentence == "Healthy. Not checked: hashes (a store of 1.0 GB is hashed only on request).")
        #expect(!bench.sent.contains { if case .hash = $0 { true } else { false } })
        for seconds: Int64 in [6 * 3_600, 15, 15] {
            bench.run(seconds: seconds)
            bench.inspect()
        }
        #expect(bench.inspect().problems.first?.kind == .check(.hashes, [2]))
    }

    @Test func aLearnerThatTheUserHasJustAddedIsNoTrouble() {
        let bench = ObserverBench(TroubleCase(learners: 1, faults: [Fault(kind: "lag", member: 3)]))
        bench.send(.excuse(4, milliseconds: 60_000))
        let excused = bench.inspect()
        #expect(excused.status == .ok && excused.sentence.contains("m3 is 7,000 entries behind, after your change"))
        bench.run(seconds: 60)
        #expect(bench.inspect().worstCause == "m3 is 7,000 entries behind.")
    }

    @Test func aMemberThatCannotCheckALoginYetIsNotBlamedOnTheUser() {
        let trouble = TroubleCase(login: "root", faults: [Fault(kind: "lag", member: 2)])
        let health = ObserverBench(trouble) { $0.lacksAccounts = [2] }.inspect()
        #expect(health.problems.map(\.kind) == [.check(.reads, [3])], "\(health.sentence)")
        #expect(health.gaps.contains { $0.reason == "m2 has not caught up since its start" })
        #expect(!health.gaps.contains { $0.reason.contains("login") })
    }

    @Test func aCheckWhoseTimeIsOverSaysWhatWasLeftOpen() {
        let bench = ObserverBench(TroubleCase(faults: [Fault(kind: "links", level: "packets", cuts: [[1, 2]])]))
        let health = bench.inspect(.verdict(withinMilliseconds: 0))
        #expect(health.gaps.filter(\.isOpen).map(\.noun) == ["links"])
        #expect(!health.mayFail.contains("m0"))
    }
}
