import Base
import Foundation
import QuarterdeckTestLedger
import QuarterdeckTestNeeds
import QuarterdeckWire
import Testing

@testable import QuarterdeckLedger

@Suite(.needs) struct LedgerTests {
    private func only(_ cluster: ScriptedCluster) throws -> ProgramReport {
        let programs = cluster.report().programs
        try #require(programs.count == 1)
        return programs[0]
    }

    private func authors(_ cluster: ScriptedCluster, _ revisions: ClosedRange<Int64>) -> [Int64: String] {
        var query = LedgerQuery()
        query.revisions = revisions.map { Coded(wrappedValue: Revision($0)) }
        return Dictionary(
            uniqueKeysWithValues: cluster.report(query).authors.map { ($0.revision.rawValue, $0.program.name) })
    }

    /// Calls overlap and end in any order and in any way. The model only counts.
    @Test(arguments: 1...20 as ClosedRange<UInt64>) func countsEqualThoseOfAPlainModel(seed: UInt64) {
        var dice = SeededGenerator(seed: seed)
        let cluster = ScriptedCluster()
        var programs = (1...4).map { cluster.connect("p\($0)", process: $0) }
        var open = [[Int]](repeating: [], count: 4)
        var (calls, failed) = ([Int](repeating: 0, count: 4), [Int](repeating: 0, count: 4))
        var writers: [Int64: String] = [:]
        for _ in 0..<400 {
            cluster.now += Int64.random(in: 0...40_000, using: &dice)
            let own = Int.random(in: 0..<4, using: &dice)
            let program = programs[own]
            let choice = Int.random(in: 0..<20, using: &dice)
            if choice == 0 {
                program.close(byClient: .random(using: &dice))
                calls[own] += open[own].count
                failed[own] += open[own].count
                (open[own], programs[own]) = ([], cluster.connect("p\(own + 1)", process: own + 1))
            } else if choice < 11 || open[own].isEmpty {
                open[own].append(program.begin(.put, ScriptedProgram.putRequest("/\(dice.next() % 100)/key")))
            } else {
                let call = open[own].remove(at: .random(in: open[own].indices, using: &dice))
                calls[own] += 1
                failed[own] += choice < 14 ? 1 : 0
                if choice == 11 { program.connection.cancelled(call, at: cluster.now) }
                if choice < 14 { program.fail(call, ServiceError(.unavailable, "error \(dice.next() % 30)")) }
                guard choice >= 14 else { continue }
                cluster.revision += 1
                writers[cluster.revision] = "p\(own + 1)"
                program.answer(call, PBPutResponse.with { $0.header = program.header })
            }
        }
        let reports = cluster.report().programs
        #expect(reports.map(\.callCount) == calls)
        #expect(reports.map(\.failedCount) == failed)
        #expect(reports.map { $0.usage.reduce(0) { $0 + $1.count } } == calls)
        #expect(reports.map { $0.seconds.reduce(0) { $0 + $1.calls } } == calls)
        #expect(reports.map { $0.failures.reduce(0) { $0 + $1.count } } == failed)
        #expect(authors(cluster, 1...cluster.revision) == writers)
    }

    @Test(arguments: 1...10 as ClosedRange<UInt64>) func anyBytesAreSurvived(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        let cluster = ScriptedCluster(logsWrites: true)
        let connection = cluster.connect("fuzz", process: 1).connection
        for step in 0..<5_000 {
            // Small tags and lengths, so that most bytes are read as fields.
            let parts: [[UInt8]] = [
                [0x0a], [0x12], [0x1a], [0x22], [0x08], [0x10], [0x18], [0x20], [0x5a], [1], [4], [12],
            ]
            let extreme: [[UInt8]] = [
                Array(repeating: 0xff, count: 9) + [1], Array(repeating: 0xff, count: 8) + [0x7f],
            ]
            let bytes = (0..<dice.next() % 14).flatMap { _ in (parts + extreme).randomElement(using: &dice) ?? [] }
            let call = Int(dice.next() % 6)
            let method = (MethodID.allCases.prefix(12) + [.lock, .campaign]).randomElement(using: &dice) ?? .put
            bytes.withUnsafeBytes { raw in
                switch dice.next() % 8 {
                case 0, 1: connection.began(call, method, token: bytes, request: raw, at: cluster.now)
                case 2, 3: connection.received(raw, on: call, at: cluster.now)
                case 4, 5: connection.sent(raw, bytes: raw.count, on: call, at: cluster.now)
                case 6: connection.answered(call, raw, bytes: raw.count, at: cluster.now)
                default: connection.ended(call, .notFound, "", at: cluster.now)
                }
            }
            cluster.now += 1_000
            if step % 500 == 0 { _ = try JSONEncoder().encode(cluster.report()) }
        }
        #expect(try only(cluster).callCount > 100)
    }

    @Test func tenThousandConnectionsAndManyKeysAreSummed() throws {
        let cluster = ScriptedCluster()
        let programs = (0..<10_000).map { cluster.connect("", address: "10.0.\($0 / 250).\($0 % 250)") }
        for (index, program) in programs.enumerated() { program.put("/\(index)/key") }
        for index in 0..<70_000 { programs[0].put("/prefix-\(index)/key") }
        let report = cluster.report()
        #expect(report.programs.count == ClientLedger.programLimit + 1)
        #expect(report.programs.reduce(0) { $0 + $1.callCount } == 80_000)
        #expect(report.programs.reduce(0) { $0 + $1.connections } == 10_000)
        #expect(report.programs.last?.summedPrograms == 10_000 - ClientLedger.programLimit)
        let usage = report.programs[0].usage
        #expect(usage.count == Account.Limit.usage + 1 && usage.last?.isRest == true)
        #expect(try JSONEncoder().encode(report).count < 500_000)
        #expect(authors(cluster, 101...101).isEmpty && authors(cluster, cluster.revision...cluster.revision).count == 1)
    }

    @Test func longPrefixesAreSummedEarlier() throws {
        let cluster = ScriptedCluster()
        let program = cluster.connect("api", process: 1)
        for index in 0..<100 { program.put("/\(index)\(String(repeating: "x", count: 200))/key") }
        let usage = try only(cluster).usage
        #expect(usage.reduce(0) { $0 + $1.prefix.bytes.count } <= Account.Limit.usagePrefixBytes)
        #expect(usage.reduce(0) { $0 + $1.count } == 100 && usage.last?.isRest == true)
    }

    @Test func programsThatHaveLeftMakeRoom() {
        let cluster = ScriptedCluster()
        for index in 0..<ClientLedger.programLimit + 50 {
            let program = cluster.connect("p\(index)", process: index + 1)
            program.put("/a")
            program.close()
            cluster.now += 1_000
        }
        let programs = cluster.report().programs
        #expect(programs.first?.identity.name == "p50")
        #expect(programs.first { $0.summedPrograms > 0 }.map { [$0.summedPrograms, $0.callCount] } == [50, 50])
    }

    @Test func aRestartedProgramKeepsItsRowAndASecondInstanceGetsItsOwn() {
        let cluster = ScriptedCluster()
        cluster.connect("api", process: 1).close()
        cluster.endedProcesses = [1]
        let (second, third) = (cluster.connect("api", process: 2), cluster.connect("api", process: 3))
        second.put("/a")
        third.put("/a")
        #expect(cluster.report().programs.map { [$0.identity.process, $0.runs] } == [[2, 2], [3, 1]])
    }

    @Test func aTransactionIsAWriteOnlyIfItsBranchWrote() {
        let cluster = ScriptedCluster(logsWrites: true)
        let program = cluster.connect("api", process: 1)
        let puts = ["/a", "/b"].map { key in PBRequestOp.with { $0.requestPut = ScriptedProgram.putRequest(key) } }
        let request = PBTxnRequest.with {
            ($0.success, $0.failure) = (puts, [.with { $0.requestRange.key = Data("/a".utf8) }])
        }
        program.answer(program.begin(.txn, request), PBTxnResponse.with { $0.header = program.header })
        program.delete("/missing", deleted: 0)
        #expect(authors(cluster, 1...200).isEmpty && cluster.ledger.loggedWrites.isEmpty)
        cluster.revision += 1
        let done = PBResponseOp.with { $0.responsePut = PBPutResponse() }
        let answer = PBTxnResponse.with {
            ($0.header, $0.succeeded, $0.responses) = (program.header, true, [done, done])
        }
        program.answer(program.begin(.txn, request), answer)
        #expect(authors(cluster, 1...200) == [101: "api"])
        #expect(
            cluster.ledger.loggedWrites.flatMap(\.changes).map(\.range) == [.single(Key("/a")), .single(Key("/b"))])
    }

    @Test func eachWriteHasTheUserOfItsOwnToken() {
        let cluster = ScriptedCluster(logsWrites: true)
        let program = cluster.connect("proxy", process: 1)
        program.logIn("alice")
        program.logIn("bob")
        for token in ["token.alice", "token.bob", "foreign", "token.alice"] {
            program.token = Array(token.utf8)
            program.put("/a")
        }
        #expect(cluster.ledger.loggedWrites.map(\.user) == ["alice", "bob", "", "alice"])
    }

    @Test func aReportHasNoPasswordTokenOrValueUnlessValuesAreAskedFor() throws {
        let cluster = ScriptedCluster()
        let program = cluster.connect("api", process: 1)
        program.logIn("alice")
        program.put("/a", "private")
        let json = String(decoding: try JSONEncoder().encode(cluster.report()), as: UTF8.self)
        for secret in ["hunter2", "token.alice", "private"] {
            #expect(!json.contains(secret) && !json.contains(Base64.text(secret.utf8)))
        }
        var query = LedgerQuery()
        (query.life, query.valuesOf) = ("a", [1])
        _ = cluster.report(query)
        program.put("/a", "shown")
        cluster.now += 6_000_000
        program.put("/a", "too late")
        #expect(try only(cluster).calls.compactMap(\.value?.wrappedValue) == [Key("shown")])
    }

    @Test func onlyAWriteThatMayHaveRunIsInDoubt() throws {
        let cluster = ScriptedCluster()
        let program = cluster.connect("api", process: 1)
        for error in [ServiceError.noLeader, .leaseNotFound, .noSpace, .timeout] {
            program.fail(program.begin(.put, ScriptedProgram.putRequest("/a")), error)
        }
        _ = program.begin(.range, PBRangeRequest())
        _ = program.begin(.put, ScriptedProgram.putRequest("/a"))
        program.close(byClient: false)
        #expect(try only(cluster).failedCalls.map { $0.doubt != nil } == [false, false, false, true, false, true])
    }

    @Test func aLostAnswerBreaksTheConnectionOnceAndOnlyAtAWrite() throws {
        let cluster = ScriptedCluster()
        let program = cluster.connect("api", process: 1)
        cluster.ledger.setLosesNextAnswer(true, program: 1)
        program.get("/a")
        #expect(!program.connection.isBroken)
        program.put("/a")
        #expect(program.connection.isBroken)
        program.close(byClient: false)
        cluster.connect("api", process: 1).put("/a")
        let report = try only(cluster)
        #expect(report.failedCalls.map(\.revision) == [Revision(101)] && report.callCount == 3)
    }

    @Test func aWatchIsBehindOnlyForWritesInItsRange() throws {
        let cluster = ScriptedCluster()
        let program = cluster.connect("api", process: 1)
        let watch = program.watch(prefix: "/config/")
        program.put("/orders/1")
        cluster.now += 2_000_000
        #expect(try only(cluster).watches.map(\.behindSince) == [0])
        program.put("/config/a")
        #expect(try only(cluster).watches.map(\.behindSince) == [0], "its event may be on its way")
        // These push the missed write out of the newest ones.
        for _ in 0..<300 { program.put("/orders/1") }
        cluster.now += 2_000_000
        #expect(try only(cluster).watches.map(\.behindRevisions) == [302])
        program.receiveEvent(watch)
        #expect(try only(cluster).watches.map(\.behindSince) == [0])
    }

    @Test(arguments: [
        ("/orders/8812", "/orders/"), ("/orders/8812/state", "/orders/"),
        ("/registry/pods/default/web", "/registry/pods/"),
        ("/v1/users/7", "/v1/users/"), ("job-17", "job-"), ("/flag", "/flag"), ("", ""),
    ]) func prefixesHaveTwoLevelsWithoutIDs(key: String, prefix: String) {
        #expect(Array(key.utf8).withUnsafeBytes(Account.prefixLength) == prefix.utf8.count)
    }

    @Test func aLatencyBucketIsAtMostAQuarterTooHigh() {
        for time in Array(0...300) + [1_023, 1_024, 999_999, 59_000_000] as [Int64] {
            let upper = LatencyBucket(index: LatencyBucket.index(ofMicroseconds: time)).upperMicroseconds
            #expect((time...time + time / 4).contains(upper), "\(time)")
        }
    }

    @Test func numbersFromOutsideAreLimited() throws {
        let json = #"{"from": -5, "to": 9223372036854775807, "calls": -1, "failed": 0, "number": 0, "sequence": 0}"#
        let stall = try JSONDecoder().decode(Stall.self, from: Data(json.utf8))
        #expect(stall.from == 0 && stall.to == 1 << 52 && stall.calls == 0)
    }
}
