import Base
import Store
import Testing

@testable import Replica

/// A compaction right after a large revision or a burst, while watchers are behind.
struct CompactionGraceTests {
    private let cluster = SimulatedMembers(count: 1, seed: 1) {
        $0.watchLimits.eventsPerRevision = 8
        $0.watchLimits.largeRevisionBytes = 512
        $0.watchLimits.outstandingBytes = 1_024
    }
    private let member: SimulatedMembers.Host
    private let stream = WatchStreamID(1)
    private static let keyCount = 100

    init() throws {
        let cluster = cluster
        try #require(cluster.run(for: .seconds(10)) { cluster.leader != nil })
        member = try #require(cluster.leader)
        for number in 0..<Self.keyCount { _ = cluster.put(member.id, "k\(number)", "value") }
        cluster.run(for: .seconds(1))
        let request = WatchCreateRequest(key: Array("k".utf8), rangeEnd: Array("l".utf8), previousKV: true)
        cluster.watch(member.id, stream, .open(requiresLeader: false))
        cluster.watch(member.id, stream, .request(.create(request)))
        cluster.run(for: .milliseconds(10))
    }

    @discardableResult
    private func propose(_ kind: Command.Kind, _ encode: (inout ByteWriter) -> Void) -> RequestToken {
        var body = ByteWriter()
        encode(&body)
        return cluster.ask(member.id, .propose(kind, body: body.bytes, cost: 0))
    }

    private func deleteAll() {
        propose(.deleteRange) { DeleteRangeRequest(key: Array("k".utf8), rangeEnd: Array("l".utf8)).encode(into: &$0) }
    }

    /// - Parameter revisions: counted from before the test's own writes.
    private func compact(after revisions: Int) -> RequestToken {
        let revision = Revision(Int64(1 + Self.keyCount + revisions))
        return propose(.compaction) { CompactionRequest(revision: revision, physical: true).encode(into: &$0) }
    }

    /// Reads each response within 10 ms.
    private func read() -> [WatchResponse] {
        var responses: [WatchResponse] = []
        for _ in 0..<50 {
            cluster.run(for: .milliseconds(10))
            for output in exchange(&member.watch, with: []) {
                responses.append(output.response)
                cluster.watch(member.id, stream, .delivered(responses: 1, bytes: output.response.backlogBytes))
            }
        }
        return responses
    }

    @Test(arguments: [0, 1, 3], [1, 2]) func aPromptWatcherGetsALargeDeletion(puts: Int, compactions: Int) throws {
        deleteAll()
        var tokens: [RequestToken] = []
        for round in 1...compactions {
            for _ in 0..<puts + round - 1 { _ = cluster.put(member.id, "k", "new") }
            tokens.append(compact(after: 1 + round * puts + round - 1))
        }
        let responses = read()
        let events = responses.flatMap(\.events)
        #expect(!responses.contains { $0.canceled })
        #expect(events.count == Self.keyCount + compactions * puts + compactions - 1)
        #expect(events.prefix(Self.keyCount).allSatisfy { $0.isDelete && $0.previousKV != nil })
        #expect(tokens.allSatisfy { member.answers[$0]?.isSuccess == true })
    }

    @Test func aPromptWatcherGetsABurstThatFillsItsBacklog() throws {
        for _ in 0..<20 { _ = cluster.put(member.id, "k", String(repeating: "v", count: 200)) }
        _ = compact(after: 20)
        let responses = read()
        #expect(!responses.contains { $0.canceled } && responses.flatMap(\.events).count == 20)
    }

    @Test func aWatcherThatDoesNotReadIsCancelledAndHoldsTheCompactionOnlyBriefly() throws {
        deleteAll()
        for _ in 0..<3 { _ = cluster.put(member.id, "k", "new") }
        let compaction = compact(after: 4)
        try #require(cluster.run(for: .seconds(3)) { member.answers[compaction] != nil })
        let last = try #require(member.watch.last?.response)
        #expect(last.canceled && last.compactRevision == member.replica?.compactRevision)
    }

    @Test func aNewWatcherCannotStartBeforeTheCompactionDuringTheGrace() throws {
        deleteAll()
        for _ in 0..<3 { _ = cluster.put(member.id, "k", "new") }
        _ = compact(after: 4)
        cluster.run(for: .milliseconds(200))
        let (other, request) = (WatchStreamID(2), WatchCreateRequest(key: Array("k".utf8), startRevision: Revision(5)))
        cluster.watch(member.id, other, .open(requiresLeader: false))
        cluster.watch(member.id, other, .request(.create(request)))
        cluster.run(for: .milliseconds(10))
        #expect(member.watch.filter { $0.response.canceled }.map(\.stream) == [other])
    }
}
