import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckSession
@testable import QuarterdeckTestProgram
@testable import QuarterdeckUI

extension Integration {
    /// The Members screen on clusters that are broken, with the runtime that a person's console has.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct MemberRepairTests {}
}

private typealias Bench = ConsoleBench

extension Integration.MemberRepairTests {
    @Test(arguments: EtcdRelease.allCases) func aFullClusterIsHealed(release: EtcdRelease) async throws {
        try await withEtcd(3, release, extra: ["--quota-backend-bytes", "\(8 << 20)"]) { cluster in
            try await cluster.etcdctl("put", "kept", "value")
            let value = String(repeating: "x", count: 500_000)
            var isFull = false
            for _ in 0..<40 where !isFull { isFull = try await cluster.etcdctl.run(["put", "same"], input: value).status != 0 }
            #expect(isFull)
            let bench = try Bench(cluster.endpoints)
            try await bench.wait("the alarm and everybody's size") {
                bench.model.lacksSpace && bench.model.cluster.members.allSatisfy { $0.dbSizeBytes != nil && $0.quotaBytes == 8 << 20 }
            }
            #expect(bench.screen.contains("↵ repair"))
            bench.press(.init(.enter))
            #expect(bench.screen.contains("(NOSPACE).") && bench.screen.contains("Every put is refused."))
            let leader = try #require(bench.model.cluster.leader)
            bench.press(.init(.enter), .init("y"))
            try await bench.wait("the end of it") { bench.procedure?.state == .finished }
            #expect(bench.procedure?.steps.allSatisfy { if case .done = $0.progress { true } else { false } } == true, "\(bench.screen)")
            // One after the other, the leader last; each with its line in the journal.
            try await bench.wait("the journal") { bench.journal.count >= 5 }
            let lines = bench.journal.compactMap { $0.components(separatedBy: " · ").last }
            #expect(lines.count == 5 && lines[0].hasPrefix("etcdctl compaction ") && lines[3].contains(leader.endpoint) && lines[4] == "etcdctl alarm disarm", "\(lines)")
            #expect(lines[1...3].allSatisfy { $0.hasSuffix("etcdctl defrag --command-timeout=5m") })
            try await bench.wait("small files and no alarm") { !bench.model.lacksSpace && bench.model.cluster.members.allSatisfy { $0.dbSizeBytes ?? .max < 4 << 20 } }
            try await cluster.etcdctl("put", "after", "x")
            #expect(try await cluster.etcdctl("get", "kept", "--print-value-only") == "value\n")
            await bench.end()
        }
    }

    /// The dead member goes, its successor starts by the line that the console gives, comes along and votes.
    @Test(arguments: EtcdRelease.allCases) func aDeadMemberIsReplaced(release: EtcdRelease) async throws {
        try await withEtcd(3, release) { cluster in
            let writer = try EtcdClient(endpoints: cluster.endpoints)
            for number in 0..<200 { try await writer.put("k\(number % 20)", "v\(number)") }
            await writer.close()
            let bench = try Bench(cluster.endpoints)
            try await bench.wait("all three") { bench.model.cluster.members.count(where: \.isUp) == 3 && bench.model.cluster.leader != nil }
            let dead = try #require(bench.model.cluster.members.firstIndex { $0.role != .leader })
            try await cluster.kill(dead)
            try await bench.wait("its end") { bench.model.cluster.members[dead].presence.state == .down }
            let heir = try await replace(bench, dead, binary: release.server(), more: ["--log-level", "error", "--unsafe-no-fsync"], in: cluster.scratch)
            let list = try await cluster.etcdctl("member", "list")
            #expect(list.components(separatedBy: ", started, ").count == 4 && !list.contains(", true"), "\(list)")
            // It has the data itself.
            let client = try EtcdClient(endpoints: [cluster.endpoints[dead]])
            try await eventually("its data") { try await client.range(RangeQuery(.single(Key(Array("k19".utf8))), isSerializable: true)).kvs.first?.valueText == "v199" }
            await client.close()
            await bench.end()
            try await heir.killNow()
        }
    }

    @Test func aDeadMemberOfOurOwnIsReplaced() async throws {
        try await withServers(3) { cluster in
            for number in 0..<50 { try await cluster.client.put("k\(number)", "v") }
            let bench = try Bench(cluster.endpoints)
            try await bench.wait("all three, with their clocks") {
                bench.model.cluster.leader != nil && bench.model.cluster.members.allSatisfy { $0.clock != nil && $0.quotaBytes != nil }
            }
            let dead = try #require(bench.model.cluster.members.firstIndex { $0.role != .leader })
            try await cluster.nodes[dead].kill()
            try await bench.wait("its end") { bench.model.cluster.members[dead].presence.state == .down }
            let heir = try await replace(bench, dead, binary: quarterdeck, more: ["serve"], in: cluster.scratch)
            try await bench.wait("three voters that work") {
                bench.model.cluster.members.count { $0.isUp && $0.role != .learner } == 3 && bench.model.problems.allSatisfy { $0.kind == .badRelease }
            }
            await bench.end()
            try await heir.killNow()
        }
    }

    private func replace(_ bench: Bench, _ dead: Int, binary: String, more: [String], in scratch: Scratch) async throws -> ChildProcess {
        let name = bench.model.cluster.members[dead].name
        let old: MemberState = bench.model.cluster.members[dead]
        let unit: [String] = [
            "--listen-peer-urls", try #require(old.peerURLs?.first), "--listen-client-urls", "http://\(old.endpoint)",
            "--advertise-client-urls", "http://\(old.endpoint)",
        ]
        bench.press(.init("6"), .init(.escape), .init("6"))
        bench.model.selectMember(dead)
        bench.press(.init("R"))
        #expect(bench.screen.contains("Replace \(name)"))
        bench.press(.init(.enter))
        #expect(bench.screen.contains("is removed permanently"))
        bench.type("\(name)\n")
        try await bench.wait("the new member's turn") { bench.procedure?.holdup?.reason == "\(name) has not reported yet" }
        bench.press(.init(.enter), .init("y"), .init(.escape))
        let line = try #require(bench.copied.last)
        let words = line.split(separator: " ").map(String.init)
        #expect(words.contains("existing"))
        let directory = scratch.file("heir")
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let heir = try ChildProcess([binary] + more + unit + words, directory: directory, in: scratch)
        try await bench.wait("its promotion; it wrote \(heir.errors.suffix(2_000))") { bench.procedure?.state == .finished }
        return heir
    }

    /// The alarm names a member; whether that one is wrong is asked of all.
    @Test(arguments: EtcdRelease.allCases) func anAlarmForCorruptionIsLookedInto(release: EtcdRelease) async throws {
        try await withEtcd(3, release) { cluster in
            try await cluster.etcdctl("put", "k", "v")
            let client = try EtcdClient(endpoints: cluster.endpoints)
            let member = try #require(try await client.members().members.first)
            let bench = try Bench(cluster.endpoints)
            try await bench.wait("all three") { bench.model.cluster.members.count(where: \.isUp) == 3 && bench.model.cluster.leader != nil }
            try await client.raise(Alarm(member: member.id, kind: .corrupt))
            try await bench.wait("the alarm, as soon as a member reports it", seconds: 9) { bench.model.problems.first?.kind == .corrupt }
            bench.press(.init(.enter), .init(.enter))
            try await bench.wait("the comparison") { bench.screen.contains("the members' hashes match now: disarm") }
            bench.press(.init(.enter), .init("y"))
            try await bench.wait("its end") { bench.model.problems.allSatisfy { $0.kind == .badRelease } }
            try await client.put("k", "again")
            await client.close()
            await bench.end()
        }
    }

    @Test func aUserWithoutRightsIsToldWhichOneIsMissing() async throws {
        try await withEtcd { cluster in
            try await cluster.protect()
            let bench = try Bench(cluster.endpoints, user: "web")
            try await bench.wait("the member") { bench.model.cluster.members.first?.isUp == true }
            bench.press(.init("6"), .init("F"), .init("y"))
            try await bench.wait("the refusal") { bench.procedure?.state == .stopped }
            #expect(bench.screen.contains("permission denied: this needs the root role"), "\(bench.screen)")
            await bench.end()
        }
    }

    @Test func aSnapshotIsSavedAndNeverReplacesAFile() async throws {
        try await withRealEtcd { endpoint, scratch in
            let client = try EtcdClient(endpoints: [endpoint])
            for number in 0..<20 { try await client.put("k\(number)", String(repeating: "x", count: 100_000)) }
            await client.close()
            let bench = try Bench([endpoint])
            try await bench.wait("the member") { bench.model.cluster.leader != nil }
            let file = scratch.file("saved.db")
            for attempt in 1...2 {
                bench.press(.init("6"), .init("b"), .control("u"))
                bench.type("\(file)\n")
                try await bench.wait("attempt \(attempt)") { bench.screen.contains(attempt == 1 ? "checksum right" : "exists already") }
            }
            #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.path).filter { $0.hasPrefix("saved") } == ["saved.db"])
            let status = try await Etcdctl([endpoint], scratch).run(["snapshot", "status", file])
            #expect(status.status == 0, "\(status.errors)")
            await bench.end()
        }
    }
}

extension Integration.MemberRepairTests {
    /// The lines that stand beside the steps, pasted into a shell that has an endpoint set already.
    @Test(arguments: EtcdRelease.allCases) func theLinesOfTheStepsWork(release: EtcdRelease) async throws {
        try await withRealEtcd(release) { endpoint, scratch in
            let client = try EtcdClient(endpoints: [endpoint])
            for number in 0..<10 { try await client.put("k", "\(number)") }
            func paste(_ act: MemberAct) async throws -> String {
                let head = "export ETCDCTL_API=3 ETCDCTL_ENDPOINTS='\(endpoint)'\netcdctl() { '\(try release.etcdctl())' \"$@\"; }\n"
                let process = try ChildProcess(["/bin/bash", "-c", head + (try #require(act.etcdctl))], in: scratch)
                #expect(try await process.exit(seconds: 60) == 0, "\(act): \(process.errors)")
                return process.output
            }
            _ = try await paste(.compact(revision: 8))
            await #expect(throws: EtcdError.self) { try await client.range(RangeQuery(.single(Key(Array("k".utf8))), revision: Revision(5))) }
            let new = NewMember(name: "n 2", peerURLs: ["http://127.0.0.1:1"], isLearner: true)
            #expect(try await paste(.add(new)).contains("ETCD_NAME=\"n 2\""))
            let learner = try #require(try await client.members().members.first { $0.isLearner })
            _ = try await paste(.remove(learner.id))
            #expect(try await client.members().members.count == 1)
            _ = try await paste(.defragment(0, endpoint: endpoint))
            _ = try await paste(.disarm(kind: "NOSPACE"))
            _ = try await paste(.compareHistories)
            _ = try await paste(.saveSnapshot(of: 0, endpoint: endpoint, path: scratch.file("it's.db")))
            #expect(FileManager.default.fileExists(atPath: scratch.file("it's.db")))
            await client.close()
        }
    }
}

extension Model {
    fileprivate mutating func selectMember(_ index: Int) { console.member = index }
}
