import Base
import NIOConcurrencyHelpers
import QuarterdeckGRPC
import QuarterdeckTestStore
import QuarterdeckTestSupport
import QuarterdeckWire
import Replica
import Testing
@testable import Server
@testable import Store

/// Answers to ranges that are made in parts.
@Suite(.serialized) struct LongRangeTests {
    private func fill(_ bed: TestBed, _ count: Int, valueBytes: Int) async throws {
        try await bed.member.loop.submit {
            let reader = try bed.member.backend.makeReader()
            for number in 0..<count {
                let value = [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: valueBytes)
                _ = try bed.member.store.put(PutRequest(key: Array("k\(1_000 + number)".utf8), value: value), reader: reader, leaseExists: { _ in true })
            }
        }.get()
    }

    private static func encoded(_ request: RangeRequest) -> [UInt8] {
        var writer = ByteWriter()
        request.encode(into: &writer)
        return writer.bytes
    }

    private static let all = RangeRequest(key: Array("k".utf8), rangeEnd: Array("l".utf8))

    /// What the store says at one go.
    private func whole(_ request: RangeRequest, _ bed: TestBed) async throws -> PBRangeResponse {
        let bytes = try await bed.member.loop.submit {
            var writer = ByteWriter()
            try bed.member.store.snapshot().rangeEncoded(request, header: ResponseHeader(), reader: try bed.member.backend.makeReader(), into: &writer)
            return writer.bytes
        }.get()
        return try PBRangeResponse(decoding: bytes)
    }

    @Test func thePartsAreTheWholeAnswer() async throws {
        try await TestBed.run { bed in
            let client = try await bed.client()
            // 3 MB: several parts.
            try await fill(bed, 300, valueBytes: 10_000)
            func with(_ change: (inout RangeRequest) -> Void) -> RangeRequest {
                var request = Self.all
                change(&request)
                return request
            }
            let cases = [
                Self.all, with { $0.limit = 200 }, with { $0.limit = 300 }, with { $0.limit = 301 }, with { $0.revision = Revision(250) },
                with { ($0.revision, $0.limit) = (Revision(250), 120) }, with { $0.serializable = true }, with { $0.keysOnly = true },
                with { ($0.sortOrder, $0.sortTarget) = (.descending, .modRevision) }, with { $0.minModRevision = Revision(100) }, RangeRequest(key: [0], rangeEnd: [0]),
            ]
            for request in cases {
                let answer = await client.call(.range, Self.encoded(request))
                #expect(answer.status.code == .ok, "\(request): \(answer.status)")
                let found = try PBRangeResponse(decoding: answer.messages[0]), expected = try await whole(request, bed)
                #expect(
                    found.kvs == expected.kvs && found.more == expected.more && found.count == expected.count && found.header.revision == expected.header.revision, "\(request)")
            }
        }
    }

    @Test func manyAtOnceAreAllAnswered() async throws {
        try await TestBed.run { bed in
            let client = try await bed.client()
            try await fill(bed, 200, valueBytes: 10_000)
            let calls = client.startTogether(.range, Array(repeating: Self.encoded(Self.all), count: 20))
            for call in calls {
                let answer = await call.end()
                #expect(answer.status.code == .ok)
                #expect(try PBRangeResponse(decoding: answer.messages[0]).kvs.count == 200)
            }
        }
    }

    @Test func othersAreServedBetweenTheParts() async throws {
        try await TestBed.run { bed in
            let client = try await bed.client(), other = try await bed.client()
            try await fill(bed, 120, valueBytes: 1 << 20)
            let loop = bed.listener.loops[0]
            /// How many calls were answered while a long answer was being made.
            func served() async throws -> Int {
                let list = client.startTogether(.range, [Self.encoded(Self.all)])[0], isOver = Flag()
                async let answer = {
                    defer { isOver.set() }
                    return await list.end()
                }()
                var served = 0
                while !isOver.isSet {
                    #expect(await other.call(.range, rangeRequest("k1007")).status.code == .ok)
                    let isMaking = loop.eventLoop.submit { !loop.flow.answering.allSatisfy(\.answers.isEmpty) }
                    if try await isMaking.get() { served += 1 }
                }
                #expect(try PBRangeResponse(decoding: await answer.messages[0]).kvs.count == 120)
                return served
            }
            // One may have come before the answer was begun. On a busy machine the calls may take as long as the whole answer, so there are several tries.
            #expect(try await eventually(within: .seconds(60)) { try await served() > 2 })
        }
    }

    private final class Flag: Sendable {
        private let value = NIOLockedValueBox(false)
        var isSet: Bool { value.withLockedValue { $0 } }
        func set() { value.withLockedValue { $0 = true } }
    }

    @Test func whatIsTooLargeIsRefusedWithItsSize() async throws {
        var bounds = ClientBounds()
        bounds.maxResponseBytes = 1_500_000
        try await TestBed.run(bounds: bounds) { bed in
            let client = try await bed.client()
            try await fill(bed, 300, valueBytes: 10_000)
            let size = try await whole(Self.all, bed)
            let refused = await client.call(.range, Self.encoded(Self.all)).status
            #expect(refused.code == .resourceExhausted && size.kvs.count == 300)
            let words = refused.message.split(whereSeparator: { !$0.isNumber }).compactMap { Int($0) }
            #expect(
                refused.message.hasPrefix("grpc: trying to send message larger than max (")
                    && words.count == 2 && words[0] > 1_500_000 && words[1] == 1_500_000,
                "\(refused.message)")
            // And the next one is served.
            #expect(await client.call(.range, rangeRequest("k1007")).status.code == .ok)
        }
    }
}
