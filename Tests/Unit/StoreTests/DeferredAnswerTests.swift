import Base
import QuarterdeckTestStore
import Testing

@testable import Store

/// Answers that are read later and in parts, judged by what `StoreModel` answered at the time.
@Suite struct DeferredAnswerTests {
    private typealias Random = StoreRandomTests
    private let header = ResponseHeader(clusterID: ClusterID(1), memberID: MemberID(2))

    private func encoded(_ answer: Random.Answer) -> [UInt8]? {
        var writer = ByteWriter()
        switch answer {
        case .put(let result): result.encode(header: header, into: &writer)
        case .delete(let result): result.encode(header: header, into: &writer)
        case .txn(let result): result.encode(header: header, into: &writer)
        case .revision, .refused: return nil
        }
        return writer.bytes
    }

    private func request(_ operation: Random.Operation) -> WriteRequest? {
        switch operation {
        case .put(let request): .put(request)
        case .delete(let request): .deleteRange(request)
        case .txn(let request): .txn(request)
        case .compact, .deleteKeys: nil
        }
    }

    private func commit(_ member: Random.Member) throws {
        while !member.store.compactStep() {}
        var batch = BackendBatch()
        let token = member.store.takeBatch(into: &batch)
        try member.backend.commit(batch)
        member.store.batchCommitted(token)
        try member.reader.refresh()
    }

    /// Drives a stream with drawn sizes. It may follow the store between any two steps.
    private func check(
        _ answer: WriteAnswer, _ expected: [UInt8], _ member: Random.Member, _ drawing: inout Random.Drawing
    ) throws {
        var whole = AnswerBuffer()
        try answer.write(header: header, reader: member.reader, into: &whole)
        try #require(whole.writer.bytes == expected)
        var stream = try AnswerStream(
            answer, header: header, partBytes: 1 + drawing.below(200), maxListed: 1 + drawing.below(4))
        var sent: [UInt8] = []
        while !stream.isFinished {
            if drawing.chance(20) { stream.follow(member.store.snapshot()) }
            if stream.isMeasured {
                try #require(stream.count == expected.count)
                let (maxBytes, before) = (1 + drawing.below(60), stream.deferredBytes)
                try stream.make(maxBytes: maxBytes, reader: member.reader)
                try #require(before - stream.deferredBytes <= 2 * maxBytes)
            } else {
                let keepBytes = drawing.chance(50) ? 0 : drawing.below(300)
                try stream.measure(maxBytes: 1 + drawing.below(300), keepBytes: keepBytes, reader: member.reader)
            }
            while let part = stream.take() { sent += part }
        }
        try #require(sent == expected && stream.keptBytes == 0 && stream.age == nil)
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func aSortByValueOrdersLongValuesWithCommonPrefixes(seed: UInt64) throws {
        var drawing = Random.Drawing(random: SeededGenerator(seed: seed))
        let harness = try StoreHarness()
        var values: [String] = []
        for number in 0..<100 {
            let start = values.isEmpty ? "" : String(values[drawing.below(values.count)].prefix(drawing.below(80)))
            values.append(start + String(repeating: drawing.chance(50) ? "\0" : "b", count: drawing.below(30)))
            try harness.put("key \(100 + number)", values[number])
        }
        var request = RangeRequest(key: [0], rangeEnd: [0])
        (request.sortTarget, request.sortOrder) = (.value, seed % 2 == 0 ? .ascending : .descending)
        request.limit = Int64(drawing.chance(50) ? 0 : 1 + drawing.below(30))
        let order = values.indices.sorted {
            values[$0] == values[$1] ? $0 < $1 : (values[$0] < values[$1]) == (seed % 2 == 0)
        }
        let snapshot = harness.store.snapshot()
        let found = try snapshot.sorted(request, KeyBounds(request.range), at: 101, reader: harness.reader)
        #expect(found.changes.map { Int($0.main) - 2 } == Array(order.prefix(request.fetchLimit ?? .max)))
    }

    @Test(arguments: 1...40 as ClosedRange<UInt64>)
    func aLateAnswerShowsWhatTheWriteSaw(seed: UInt64) throws {
        var drawing = Random.Drawing(random: SeededGenerator(seed: seed))
        var asked = try Random.Member()
        let other = try Random.Member()
        var unread: [(answer: WriteAnswer, expected: [UInt8])] = []
        for _ in 0..<200 {
            let operation = drawing.operation(asked.model)
            let expected = Random.run(operation, on: &asked.model)
            let leases = asked.model.leases
            if let request = request(operation) {
                let answer = try? asked.store.apply(
                    request, isAnswered: true, reader: asked.reader, leaseExists: leases.contains)
                let silent = try? other.store.apply(
                    request, isAnswered: false, reader: other.reader, leaseExists: leases.contains)
                try #require((answer == nil) == (encoded(expected) == nil) && (silent == nil) == (answer == nil))
                #expect(silent?.after == nil, "a member that was not asked reads nothing")
                if let answer, let bytes = encoded(expected) { unread.append((answer, bytes)) }
            } else {
                for member in [asked, other] { _ = Random.run(operation, on: member.store, member.reader, leases) }
            }
            try #require(asked.store.takeEvents() == other.store.takeEvents())
            try #require(asked.store.revision == asked.model.revision)
            if drawing.chance(20) { for member in [asked, other] { try commit(member) } }
            while !unread.isEmpty, drawing.chance(35) {
                let (answer, bytes) = unread.remove(at: drawing.below(unread.count))
                try check(answer, bytes, asked, &drawing)
            }
        }
    }

    @Test func aBatchListsTheRevisionsOfALargeDeletionInTheirPlace() throws {
        let harness = try StoreHarness()
        for number in 0..<700 { try harness.put("key \(number)", "v") }
        try harness.flush()
        _ = try harness.store.deleteRange(DeleteRangeRequest(key: [0], rangeEnd: [0]), reader: harness.reader)
        var batch = BackendBatch()
        batch.put(.lease, [1], [1])
        _ = harness.store.takeBatch(into: &batch)
        batch.delete(.lease, [1])
        batch.changes.append(.clear(.alarm))
        let keys = batch.changes.compactMap { if case .put(.key, let key, _) = $0 { key } else { nil } }
        #expect(keys == (0..<700).map { changeKey(main: 702, sub: $0, tombstone: true) })
        guard case .put(.lease, _, _) = batch.changes[0], case .delete = batch.changes[701] else {
            Issue.record("the other changes have moved")
            return
        }
    }
}
