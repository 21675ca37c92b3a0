import Base
import QuarterdeckIncidents
import QuarterdeckModel
import Testing

/// The three lists, and their effect on the causes. Each incident begins at 03:01.
@Suite struct FactTests {
    private static func calls(_ method: String, code: String? = nil) -> String {
        let labels = #"grpc_method="\#(method)",grpc_service="etcdserverpb.KV",grpc_type="unary""#
        return code.map { #"grpc_server_handled_total{grpc_code="\#($0)",\#(labels)}"# }
            ?? "grpc_server_started_total{\(labels)}"
    }

    private func night(logs: [String] = [], _ incident: (inout Night) -> Void) -> Night {
        var night = Night()
        night.watch = FactWatch(from: Night.start, logs: logs)
        night.pass(60) { $0.series = SeriesSample(levels: ["etcd_debugging_auth_revision": 12]) }
        incident(&night)
        night.pass(20)
        return night
    }

    @Test(arguments: ["the cluster went back from revision 56 to 11", "another cluster answers now, with ID 7"])
    func aRestoreIsInTheReport(text: String) {
        let recorded = night {
            $0.add(ClusterEvent.Kind.note(text, isBad: true))
            $0.restart(1, after: 5)
        }
        #expect(recorded.report(at: 60)["What changed"].contains(text))
    }

    /// The names mean nothing to the program, and each series has its own size and noise.
    @Test(arguments: 1...12 as ClosedRange<UInt64>)
    func theOneSeriesThatMovesIsListedAndNoiseIsNot(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let series = (0..<40).map { number in
            (name: "part\(number % 7)_thing\(number)x", size: Double.random(in: 50...50_000, using: &random))
        }
        let chosen = try #require(series.indices.randomElement(using: &random))
        let factor = try #require([0, 12, 400].randomElement(using: &random))
        func fill(_ sample: inout MetricsSample, isMoved: Bool) {
            sample.series = SeriesSample()
            for (index, one) in series.enumerated() {
                let scale = isMoved && index == chosen && sample.node == 2 ? Double(factor) : 1
                let value = one.size * Double.random(in: 0.85...1.15, using: &random) * scale
                guard value > 0 else { continue }
                if index % 2 == 0 { sample.series?.growth[one.name] = value }
                if index % 2 == 1 { sample.series?.levels[one.name] = value }
            }
        }
        var night = Night()
        night.watch = FactWatch(from: Night.start)
        night.pass(60) { fill(&$0, isMoved: false) }
        night.delay(2, for: 10)
        night.pass(10) { fill(&$0, isMoved: true) }
        night.pass(10) { fill(&$0, isMoved: false) }
        let rows = night.report(at: 60)["Counters that moved"].split(separator: "\n")
        #expect(rows.count == 1, "\(rows)")
        #expect(rows[0].hasPrefix("\(series[chosen].name) on n2: \(factor == 0 ? "down" : "up") to "))
    }

    @Test func linesThatDifferInFiguresAreOnePatternAndSteadyOnesAreNotNew() {
        var night = Night()
        night.watch = FactWatch(from: Night.start)
        for second in 0..<40 {
            night.log("n1", "health check \(second) was rude", level: .warning)
            if second == 30 {
                night.delay(2, for: 5)
                for port in 4_000..<4_019 {
                    let error = "read 10.0.0.1:\(port): bad gremlin, password=hunter\(port)"
                    night.log("n\(2 + port % 2)", "rejected  remote=\(port)  error=\(error)", level: .warning)
                }
            }
            night.pass(5)
        }
        let report = night.report(at: 150)
        #expect(report["New log lines"].hasSuffix("bad gremlin, password=(hidden) (n2 and n3, 19 times from 03:02:30)"))
        #expect(!report.markdown.contains("rude") && !report.markdown.contains("hunter"))
    }

    @Test(arguments: [true, false]) func aPlannedRestartMustExplainTheLinesOfItsTime(isStored: Bool) {
        func restart(error: String) -> Night {
            night { night in
                if !isStored { night = Night.with { _ in } }
                night.log("n2", "received signal; shutting down")
                for _ in 0..<19 { night.log("n1", "rejected connection  error=\(error)", level: .warning) }
                night.restart(1, after: 5)
            }
        }
        let second: Int64 = isStored ? 60 : 780
        #expect(restart(error: "EOF").cause(at: second) == "planned-restart n2")
        let odd = restart(error: "the moon is in the wrong house")
        #expect(odd.cause(at: second) == "unknown")
        #expect(odd.report(at: second).summary.contains("Around that time: n1 logged"))
        #expect(odd.report(at: second).summary.contains("wrong house"))
        #expect(!odd.report(at: second).markdown.contains("on purpose"))
    }

    /// gRPC's own lines in the log of etcd 3.6 have no fields. Their error is a part of the message.
    @Test(arguments: [
        (#"Server.processUnaryRPC failed to write status: connection error: desc = "transport is closing""#, true),
        (#"addrConn.createTransport failed to connect. Err: "dial tcp 10.0.0.1:2379: connection refused""#, true),
        (#"addrConn.createTransport failed to connect. Err: "x509: certificate signed by unknown authority""#, false),
    ])
    func anOutageExplainsItsErrorsAlsoInsideAMessage(message: String, isOfOutage: Bool) {
        let recorded = night { night in
            night.log("n2", "received signal; shutting down")
            for _ in 0..<15 { night.log("n1", "[core] grpc: \(message)", level: .warning) }
            night.restart(1, after: 5)
        }
        #expect(recorded.cause(at: 60) == (isOfOutage ? "planned-restart n2" : "unknown"))
    }

    @Test func aNewMemberOrANewLoadLeavesNoRoomForGuesses() {
        #expect(night { $0.delay(1, 2, 3, for: 10) }.cause(at: 60).hasSuffix("?"))
        let added = night { night in
            night.cluster.members.append(
                MemberState(id: 4, name: "n4", endpoint: "", role: .follower, presence: .answers))
            night.delay(1, 2, 3, for: 10)
        }
        #expect(added.cause(at: 60) == "unknown")
        #expect(added.report(at: 60)["What changed"].contains("member n4 was added, which makes 4 voters"))
        let loaded = night { night in
            night.delay(1, 2, 3, for: 10)
            night.pass(10) { $0.series = SeriesSample(growth: [Self.calls("Juggle"): 200]) }
        }
        #expect(loaded.cause(at: 60) == "unknown")
        #expect(loaded.report(at: 60).summary.contains("KV.Juggle calls on n1, n2 and n3: up to 40 a second"))
    }

    @Test func anEventThatWasSeenIsStatedWithTheFactThatItLeavesOpen() {
        let night = night { night in
            for _ in 0..<3 { night.log("n2", "accept failed  error=too many open files", level: .error) }
            night.restart(1, after: 5)
        }
        #expect(night.cause(at: 60) == "process-ended n2")
        #expect(night.report(at: 60)["Cause"].contains("Around that time: n2 logged"))
    }

    @Test func aRemovedMemberIsNotBlamedOnTheOOMKiller() {
        let recorded = night { night in
            night.cluster.members[2].presence = .down(since: night.now, reason: "connection refused")
            night.pass(5)
            night.cluster.members.removeLast()
        }
        let advice = recorded.report(at: 60)["What to do"]
        #expect(advice.contains("n3 was removed") && !advice.contains("OOM"))
    }

    @Test func inferredMembersAreNeitherAddedNorRemoved() {
        let recorded = night { night in
            let listed = night.cluster.members
            night.cluster.members = [MemberState(id: 9, name: "10.0.0.1:2379", endpoint: "10.0.0.1:2379")]
            night.pass(5)
            night.cluster.members = listed
        }
        #expect(recorded.report(at: 60)["What changed"].hasPrefix("No change"))
    }

    @Test func watchTrafficStaysOutOfTheOpening() {
        let series = #"grpc_server_msg_sent_total{grpc_method="Watch",grpc_service="etcdserverpb.Watch"}"#
        let recorded = night { night in
            night.delay(1, 2, 3, for: 10)
            night.pass(10) { $0.series = SeriesSample(growth: [series: 200]) }
        }
        let report = recorded.report(at: 60)
        #expect(report["Counters"].contains("Watch.Watch") && !report.summary.contains("Watch.Watch"))
    }

    @Test func aRestartDoesNotExplainAnOutageThatOutlastsIt() {
        let night = night { night in
            night.log("n2", "received signal; shutting down")
            for index in 0..<3 {
                night.cluster.members[index].hearsLeader = false
                night.cluster.members[index].role = .follower
            }
            night.restart(1, after: 5)
            night.pass(30)
        }
        #expect(night.cause(at: 60) == "unknown")
        #expect(night.report(at: 60).summary.contains("later there was still no leader"))
    }

    @Test func theWarningsOfAStartAreRoutineAndItsErrorIsNot() {
        func restart(logging lines: String...) -> Night {
            night { night in
                night.log("n2", "received signal; shutting down")
                night.cluster.members[1].presence = .down(since: night.now, reason: "connection refused")
                night.pass(5)
                for line in lines { night.log("n2", line, level: .warning) }
                night.restart(1, after: 5)
            }
        }
        let advice = "one port is not recommended"
        #expect(restart(logging: advice, advice, advice, advice).cause(at: 60) == "planned-restart n2")
        #expect(restart(logging: "failed to verify flags  error=--election-timeout").cause(at: 60) == "unknown")
    }

    @Test func anIncidentNearbyDoesNotHideAnUnusualTime() {
        let night = night { night in
            night.elect()
            night.pass(120)
            night.pass(10) { $0.series = SeriesSample(growth: [Self.calls("Juggle"): 200]) }
        }
        #expect(night.report(at: 185).summary.contains("Most unusual: KV.Juggle calls"))
        #expect(night.report(at: 120).summary.hasPrefix("n2 replaced n1"))
    }

    @Test func aRefusedLoginOfTheRecorderIsNotHarm() {
        let night = night { night in
            night.cluster.connection = .refused(since: night.now, reason: "authentication failed")
            night.pass(15) { $0.series = SeriesSample(growth: [Self.calls("Range", code: "Unauthenticated"): 20]) }
            night.cluster.connection = .connected
        }
        #expect(night.history.rows.map(\.title) == ["The cluster does not accept the login: authentication failed"])
        #expect(night.report(at: 65)["What clients felt"] == "Not known.")
    }

    @Test func aMemberUnderANewLoadIsNotCalledStarved() {
        func cause(loading member: MemberID) -> String {
            night { night in
                night.delay(2, for: 10, read: 900, echo: 600)
                night.pass(10) {
                    $0.series = SeriesSample(growth: $0.node == member ? [Self.calls("Juggle"): 200] : [:])
                }
            }.cause(at: 60)
        }
        #expect(cause(loading: 3) == "overload n2" && cause(loading: 2) == "unknown")
    }

    @Test func changesOfAnEarlierFileAreListed() {
        let night = night { night in
            func certify(until seconds: Int64) {
                let dates = CertificateDates(
                    subject: "n1's certificate", notBefore: Night.start, notAfter: Night.time(seconds))
                night.cluster.checks = ClusterChecks(certificates: [dates])
            }
            for index in 0..<3 { night.cluster.members[index].version = "3.5.1" }
            certify(until: 900_000)
            night.pass(5)
            for index in 0..<2 { night.cluster.members[index].version = "3.6.0" }
            certify(until: 100)
            night.pass(5) { $0.series = SeriesSample(levels: ["etcd_debugging_auth_revision": 13]) }
            night.pass(35)
            night.nextFile(after: 3_600)
            night.pass(10)
            night.elect()
        }
        #expect(
            night.report(at: 3_715)["What changed"] == """
                03:01:40: n1's certificate expired
                03:01:10: n1 and n2 went from version 3.5.1 to 3.6.0
                03:01:10: n1's certificate changed, now valid until 2026-12-25
                03:01:10: n1, n2 and n3 applied a change of users or roles (auth revision 12 to 13)
                """)
    }

    @Test func onlyRealChangesOfSettingsAreListedInWords() {
        let moving = "quarterdeck_memory_part_limit_bytes{use=slow_clients}"
        let night = night { night in
            for step in [0.0, 1] {
                let levels: [String: Double] = [
                    moving: 3e9 - step * 1e9, "etcd_server_quota_backend_bytes": 2e9 + step,
                    "process_max_fds": 100 + step * 100,
                ]
                night.pass(5) { if $0.node == 1 { $0.series = SeriesSample(levels: levels) } }
            }
            // As an earlier recorder stored them.
            var stored = Measurements()
            stored.facts = Facts()
            stored.facts?.changes = ["\(moving) from 3.0 GB to 3.0 GB", "process_max_fds from 100 to 200"].map {
                ClusterChange(.settings, ["n2"], at: night.now, "changed \($0)")
            }
            night.add(.measured(stored))
            night.elect()
        }
        let expected = "03:01:10: n1 and n2 changed the limit of open files from 100 to 200"
        #expect(night.report(at: 70)["What changed"] == expected)
    }

    @Test func failedProposalsAndRefusedCallsAreIncidents() {
        let stuck = night { $0.pass(20) { if $0.node == 1 { $0.proposalsFailed = 1 } } }
        #expect(stuck.history.rows.map(\.title) == ["4 proposals failed: writes were not committed in time"])
        let refused = night { night in
            night.pass(10) { $0.series = SeriesSample(growth: [Self.calls("Put", code: "PermissionDenied"): 5]) }
        }
        #expect(refused.cause(at: 60) == "unknown")
        #expect(refused.report(at: 60)["Counters"].contains("ended with PermissionDenied on n1, n2 and n3: 30 in all"))
    }

    @Test func aLogThatGivesNoUsableLinesIsNamed() {
        let night = night(logs: ["n1", "n2", "n3", "n4"]) { night in
            for (source, text) in [("n2", "tail: cannot open 'x'"), ("n3", "<event level='1'/>")] {
                let line = LogLine(at: night.now, node: 0, level: .info, part: "process", text: text, source: source)
                night.add(.logs([line]))
            }
            night.log("n1", "all is well")
            night.pass(20)
            night.elect()
        }
        let lines = night.report(at: 80)["New log lines"]
        for expected in ["n2 cannot be read (tail", "n3 is not understood", "n4 has not given a line"] {
            #expect(lines.contains("The log of \(expected)"))
        }
        #expect(!lines.contains("log of n1"))
    }

    @Test func endlessNewsStayWithinTheAllowanceAndTheCutIsCounted() {
        var watch = FactWatch(from: Night.start)
        var rows = 0
        var omitted = 0
        for period in 1...400 {
            let now = Night.time(Int64(period) * 5)
            let lines = (0..<30).map { number in
                let word = String(String(period * 30 + number).utf8.map { Character(Unicode.Scalar($0 + 49)) })
                return LogLine(at: now, node: 0, level: .warning, part: "etcd", text: word, source: "n1")
            }
            watch.receive(.logs(lines), at: now)
            let facts = watch.take(at: now)
            rows += facts.patterns?.count ?? 0
            omitted += facts.omittedCount ?? 0
        }
        #expect(rows <= 4_000 + 2 * 2_000 && rows + omitted == 400 * 30)
    }

    @Test func theHarmComesFirstAndTheListsLast() {
        let night = night { night in
            night.cluster.members[2].startedAt = night.now
            night.log("n1", "gremlins", level: .error)
            night.pass(10) { $0.series = SeriesSample(growth: ["gremlins_total": 500]) }
        }
        let page = night.report(at: 60)
        #expect(page.sections.suffix(3).map(\.title) == ["What changed", "Counters that moved", "New log lines"])
        #expect(page.sections.first?.title == "What clients felt")
    }
}
