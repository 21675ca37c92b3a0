import Base
import Store
import Testing

@testable import Replica

/// A member stops applying by the bytes that entries have made, whatever their requests look like.
struct UnwrittenBytesTests {
    private static let limit = 64 << 10
    private let cluster = SimulatedMembers(count: 3, seed: 1) {
        $0.maxUnwrittenBytes = limit
    }
    private let leader: SimulatedMembers.Host
    private let keys = (10..<26).map { Array("k\($0)".utf8) }

    init() throws {
        let cluster = cluster
        try #require(cluster.run(for: .seconds(10)) { cluster.leader != nil })
        leader = try #require(cluster.leader)
    }

    private func send(_ request: TxnRequest, times: Int) throws {
        var body = ByteWriter()
        request.encode(into: &body)
        let tokens = (0..<times).map { _ in cluster.ask(leader.id, .propose(.txn, body: body.bytes, cost: 0)) }
        try #require(cluster.run(for: .seconds(5)) { tokens.allSatisfy { leader.answers[$0] != nil } })
        #expect(tokens.allSatisfy { leader.answers[$0]?.isSuccess == true })
    }

    private func copies(ofValues bytes: Int) throws -> TxnRequest {
        let value = [UInt8](repeating: 1, count: bytes)
        for key in keys { try send(TxnRequest(success: [.put(PutRequest(key: key, value: value))]), times: 1) }
        let puts = keys.map { RequestOp.put(PutRequest(key: $0, value: [], ignoreValue: true)) }
        return TxnRequest(success: [.txn(TxnRequest(success: puts))])
    }

    /// The most that any member has had at the end of a turn.
    private func peak(of figure: @escaping (Replica) -> Int, during body: () throws -> Void) rethrows -> Int {
        var peak = 0
        cluster.afterTurn = { peak = max(peak, figure($0.replica!)) }
        try body()
        cluster.run(for: .seconds(1))
        return peak
    }

    @Test(arguments: [500, 3_000, 20_000]) func copiedValuesCountAsTheyAreMade(valueBytes: Int) throws {
        let request = try copies(ofValues: valueBytes)
        let peak = try peak(of: { $0.memory.unwritten }) { try send(request, times: 32) }
        #expect(peak > Self.limit && peak <= 2 * Self.limit + keys.count * (valueBytes + 64))
    }

    @Test func aRestartedFollowerCatchesUpWithTheSameMemory() throws {
        let request = try copies(ofValues: 20_000)
        let follower = try #require(cluster.members.first { $0 !== leader })
        cluster.crash(follower.id)
        try send(request, times: 32)
        let peak = peak(of: { $0.memory.unwritten }) { cluster.start(follower.id) }
        #expect(follower.replica?.revision == leader.replica?.revision)
        #expect(peak <= 2 * Self.limit + keys.count * 20_064)
    }

    @Test(arguments: [10_000, 70_000]) func entriesThatChangeNothingCountToo(bytes: Int) throws {
        let unused = PutRequest(key: keys[0], value: [UInt8](repeating: 1, count: bytes))
        let request = TxnRequest(failure: [.put(unused)])
        let peak = try peak(of: { $0.replayBytes }) { try send(request, times: 64) }
        #expect(peak > Self.limit && peak <= 2 * Self.limit + bytes + 1_000)
    }
}
