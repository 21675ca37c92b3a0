import Base
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckTestStore
import QuarterdeckTestSupport
import QuarterdeckWire
import Replica
import Testing
@testable import Server
@testable import Store

/// `KV.RangeStream`, etcd 3.7's way to read a range of any length.
@Suite(.needs, .serialized) struct RangeStreamTests {
    private func fill(_ bed: TestBed, _ count: Int, valueBytes: Int = 8) async throws {
        try await bed.member.loop.submit {
            let reader = try bed.member.backend.makeReader()
            let value = [UInt8](repeating: UInt8(ascii: "v"), count: valueBytes)
            for number in 0..<count {
                _ = try bed.member.store.put(PutRequest(key: Self.key(number), value: value), reader: reader, leaseExists: { _ in true })
            }
        }.get()
    }

    private static func key(_ number: Int) -> [UInt8] { Array("k\(String(1_000_000 + number).dropFirst())".utf8) }

    private static func encoded(_ request: RangeRequest) -> [UInt8] {
        var writer = ByteWriter()
        request.encode(into: &writer)
        return writer.bytes
    }

    /// Everything of a stream's messages, and how many key-values each had.
    private func merge(_ messages: [[UInt8]]) throws -> (whole: PBRangeResponse, parts: [Int]) {
        var whole = PBRangeResponse(), parts: [Int] = []
        for message in messages {
            let part = try PBRangeStreamResponse(decoding: message).rangeResponse
            #expect(parts.count == messages.count - 1 || !part.hasHeader && part.count == 0 && !part.more, "only the last says more than key-values")
            whole.kvs += part.kvs
            parts.append(part.kvs.count)
            if part.hasHeader { (whole.header, whole.more, whole.count) = (part.header, part.more, part.count) }
        }
        return (whole, parts)
    }

    @Test func itsPartsAreTheAnswerOfRange() async throws {
        try await TestBed.run { bed in
            let client = try await bed.client()
            try await fill(bed, 500)
            let all = RangeRequest(key: Array("k".utf8), rangeEnd: Array("l".utf8))
            func with(_ change: (inout RangeRequest) -> Void) -> RangeRequest {
                var request = all
                change(&request)
                return request
            }
            let cases: [(RangeRequest, [Int])] = [
                (all, [10, 20, 40, 80, 160, 190]), (with { $0.limit = 10 }, [10]), (with { $0.limit = 3 }, [3]),
                (with { $0.limit = 31 }, [10, 20, 1]), (with { $0.limit = 500 }, [10, 20, 40, 80, 160, 190]),
                (with { $0.limit = 501 }, [10, 20, 40, 80, 160, 190]), (with { $0.limit = -1 }, [10, 20, 40, 80, 160, 190]),
                (with { $0.keysOnly = true }, [10, 20, 40, 80, 160, 190]), (with { $0.countOnly = true }, [0]),
                (with { $0.revision = Revision(32) }, [10, 20, 1]), (with { ($0.revision, $0.limit) = (Revision(32), 12) }, [10, 2]),
                (with { ($0.revision, $0.countOnly) = (Revision(32), true) }, [0]),
                (with { $0.serializable = true }, [10, 20, 40, 80, 160, 190]),
                (with { ($0.sortOrder, $0.sortTarget) = (.ascending, .key) }, [10, 20, 40, 80, 160, 190]),
                (RangeRequest(key: Self.key(7)), [1]), (RangeRequest(key: Array("x".utf8)), [0]),
                (RangeRequest(key: [0], rangeEnd: [0]), [10, 20, 40, 80, 160, 190]),
                (RangeRequest(key: Array("l".utf8), rangeEnd: Array("k".utf8)), [0]),
            ]
            for (request, parts) in cases {
                let stream = await client.call(.rangeStream, Self.encoded(request))
                let range = await client.call(.range, Self.encoded(request))
                #expect(stream.status.code == .ok && range.status.code == .ok, "\(request)")
                let merged = try merge(stream.messages)
                #expect(merged.whole == (try PBRangeResponse(decoding: range.messages[0])), "\(request)")
                #expect(merged.parts == parts, "\(request)")
            }
        }
    }

    @Test func whatRangeRefusesAndWhatAStreamCannotDoIsRefused() async throws {
        try await TestBed.run { bed in
            let client = try await bed.client()
            try await fill(bed, 20)
            try await bed.member.loop.submit { try bed.member.store.compact(to: Revision(10)) }.get()
            let key = Array("k".utf8)
            let cases: [(RangeRequest, StatusCode, String)] = [
                (RangeRequest(), .invalidArgument, ServiceError.emptyKey.message),
                (RangeRequest(key: key, sortOrder: SortOrder(rawValue: 9)), .invalidArgument, ServiceError.invalidSortOption.message),
                (RangeRequest(key: key, sortOrder: .descending), .unimplemented, "RangeStream does not support custom sort orders"),
                (
                    RangeRequest(key: key, sortOrder: .ascending, sortTarget: .value), .unimplemented,
                    "RangeStream does not support custom sort orders"
                ),
                (RangeRequest(key: key, minModRevision: Revision(1)), .unimplemented, "RangeStream does not support revision filters"),
                (RangeRequest(key: key, maxCreateRevision: Revision(1)), .unimplemented, "RangeStream does not support revision filters"),
                (RangeRequest(key: key, revision: Revision(99)), .outOfRange, ServiceError.futureRev.message),
                (RangeRequest(key: key, revision: Revision(9)), .outOfRange, ServiceError.compacted.message),
            ]
            for (request, code, message) in cases {
                let answer = await client.call(.rangeStream, Self.encoded(request))
                #expect(answer.messages.isEmpty && answer.status.code == code && answer.status.message == message, "\(request)")
            }
        }
    }

    /// 100,000 keys, changed and deleted while a client takes its time: it gets those of one moment, and the server holds a part of them at most.
    @Test func aSlowClientHoldsOnePartAndReadsOneRevision() async throws {
        try await TestBed.run { bed in
            let client = try await bed.client(), other = try await bed.client()
            let count = 100_000
            try await fill(bed, count, valueBytes: 200)
            let target = bed.member.identity.options.maxRequestBytes
            let call = client.start(.rangeStream)
            call.pause()
            call.send(Self.encoded(RangeRequest(key: [0], rangeEnd: [0])))
            call.halfClose()
            var most = 0
            func look() async throws {
                for loop in try await bed.member.clientLoops() {
                    let held = try await loop.eventLoop.submit { loop.connections.channels.values.map { $0.grpc?.session.bufferedResponseBytes ?? 0 } }.get()
                    most = max(most, held.reduce(0, +))
                }
            }
            // The moment is that of the first part.
            let hasBegun = try await eventually {
                try await look()
                return most > 0
            }
            #expect(hasBegun, "the client's window takes less than the range")
            // Calls that go past show that the server could have gone on.
            for round in 0..<300 {
                #expect(await other.call(.put, putRequest("k0\(10_000 + round * 7)", "new")).status.code == .ok)
                try await look()
            }
            let askedBefore = bed.reads
            _ = await other.call(.put, putRequest("a", "new"))
            try await bed.member.loop.submit {
                let reader = try bed.member.backend.makeReader()
                _ = try bed.member.store.deleteRange(DeleteRangeRequest(key: Self.key(50_000), rangeEnd: [0]), reader: reader)
            }.get()
            #expect(bed.reads == askedBefore, "it stands still")
            call.resume()
            var messages: [[UInt8]] = []
            while let message = await call.next() {
                messages.append(message)
                try await look()
            }
            #expect(await call.end().status.code == .ok)
            let (whole, parts) = try merge(messages)
            #expect(whole.kvs.count == count && whole.count == Int64(count) && !whole.more && whole.header.revision == Int64(count + 1))
            #expect(whole.kvs.allSatisfy { $0.value.count == 200 && $0.modRevision <= Int64(count + 1) })
            #expect(parts.count > 10 && messages.allSatisfy { $0.count <= 2 * target + 1_000 })
            #expect(
                most <= ClientBounds().maxBufferedRangeStreamBytes + 2 * target + 1_000,
                "\(most) bytes were held of \(messages.reduce(0) { $0 + $1.count })")
        }
    }

    @Test func aCompactionThatIsFasterEndsIt() async throws {
        try await TestBed.run { bed in
            let client = try await bed.client(), other = try await bed.client()
            try await fill(bed, 3_000, valueBytes: 4_000)
            let call = client.start(.rangeStream)
            call.pause()
            call.send(Self.encoded(RangeRequest(key: [0], rangeEnd: [0])))
            call.halfClose()
            let first = try #require(await call.next())
            #expect(try PBRangeStreamResponse(decoding: first).rangeResponse.kvs.count == 10)
            _ = await other.call(.put, putRequest("a", "new"))
            try await bed.member.loop.submit { try bed.member.store.compact(to: bed.member.store.revision) }.get()
            call.resume()
            let end = await call.end()
            #expect(end.status.code == .outOfRange && end.status.message == ServiceError.compacted.message)
            #expect(end.messages.count > 0)
        }
    }

    /// Large values behind small ones do not make a part that is large beyond reason.
    @Test func aPartEndsWhereItIsLargeEnough() async throws {
        var options = ReplicaOptions()
        options.maxRequestBytes = 100_000
        try await TestBed.run(options: options) { bed in
            let client = try await bed.client()
            try await fill(bed, 2_000)
            try await bed.member.loop.submit {
                let reader = try bed.member.backend.makeReader()
                for number in 2_000..<2_100 {
                    let request = PutRequest(key: Self.key(number), value: [UInt8](repeating: 1, count: 50_000))
                    _ = try bed.member.store.put(request, reader: reader, leaseExists: { _ in true })
                }
            }.get()
            let answer = await client.call(.rangeStream, Self.encoded(RangeRequest(key: [0], rangeEnd: [0])))
            #expect(answer.status.code == .ok && answer.messages.allSatisfy { $0.count < 260_000 })
            let merged = try merge(answer.messages)
            #expect(merged.whole.kvs.count == 2_100 && merged.whole.count == 2_100)
        }
    }
}

extension TestBed {
    /// Questions for a read that the member has heard.
    fileprivate var reads: Int {
        member.events.count { event in
            guard case .request(_, let request, _, _) = event else { return false }
            switch request {
            case .read, .localRead: return true
            default: return false
            }
        }
    }
}
