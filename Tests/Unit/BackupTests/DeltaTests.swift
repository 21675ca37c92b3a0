import Base
import QuarterdeckModel
import Server
import Testing
@testable import QuarterdeckBackup

@Suite struct DeltaTests {
    private static let line = Timeline(cluster: 0x1234, start: Moment(milliseconds: 1_000_000))
    private static let accounts = AccountsVersion(revision: 4, isEnabled: true)

    private static func change(_ revision: Int64) -> Delta.Change {
        Delta.Change(revision: revision, isDeletion: revision % 3 == 0, stored: [0x0a, 1, UInt8(truncatingIfNeeded: revision)])
    }
    private static func at(_ seconds: Int64) -> Moment { Moment(milliseconds: 1_000_000 + seconds * 1_000) }

    @Test func aFileHasItsDeltasInOrderAndNothingElse() throws {
        let ranges: [ClosedRange<Int64>] = [5...7, 8...8, 9...12]
        let deltas = ranges.map { (range: ClosedRange<Int64>) -> Delta in
            let arrivals = range.map {
                Delta.Arrival(
                    at: Self.at($0), since: Self.at(1), changes: [Self.change($0)],
                    accounts: $0 > 6 ? Self.accounts : nil)
            }
            return Delta(timeline: Self.line, from: range.lowerBound, through: range.upperBound, until: Self.at(20), arrivals: arrivals)
        }
        let name = BackupName(Self.line, .delta(from: 5, through: 12), at: Self.at(12), isSealed: false)
        func read(_ bytes: [UInt8], _ name: BackupName = name) throws -> [Delta] {
            var found: [Delta] = []
            let reader = Delta.Reader(name) { found.append($0) }
            for byte in bytes { try reader.write([byte]) }
            try reader.finish()
            return found
        }
        let bytes = deltas.flatMap(\.encoded)
        #expect(try read(bytes) == deltas)
        func cause(_ bytes: [UInt8], _ name: BackupName = name) -> BrokenFile.Cause? { #expect(throws: BrokenFile.self) { try read(bytes, name) }?.cause }
        #expect(cause(deltas[..<2].flatMap(\.encoded)) == .cutOff)
        #expect(cause(Array(bytes.dropLast())) == .cutOff)
        #expect(cause([deltas[0], deltas[2]].flatMap(\.encoded)) == .otherFile)
        #expect(cause(bytes, BackupName(Timeline(cluster: 1, start: Self.line.start), name.content, at: name.at, isSealed: false)) == .otherFile)
        #expect(cause(bytes, BackupName(Self.line, .delta(from: 5, through: 11), at: name.at, isSealed: false)) == .otherFile)
    }

    /// The cluster is asked for its newest revision now and then: what is newer than an answer happened after its question.
    @Test func changesHaveTheirBoundsInTime() throws {
        var draft = DeltaDraft(Self.line, from: 10, quietAt: Self.at(0))
        draft.said(9, at: Self.at(2))
        draft.heard([Self.change(10), Self.change(11)], at: Self.at(3))
        draft.said(11, at: Self.at(4))
        // Asked before 12 and 13 were heard of: 12 was there already, 13 was not.
        draft.said(12, at: Self.at(6))
        draft.heard([Self.change(12)], at: Self.at(30))
        draft.heard([Self.change(12), Self.change(13)], at: Self.at(31))
        #expect(draft.quietAt == Self.at(6))
        draft.confirm(below: 14, Self.accounts)
        let taken = draft.take(bytes: 1 << 20), delta = try #require(taken)
        #expect(delta.arrivals.map(\.since) == [Self.at(2), Self.at(4), Self.at(6)])
        #expect(delta.arrivals.map(\.at) == [Self.at(3), Self.at(30), Self.at(31)])
        #expect(delta.arrivals.flatMap(\.changes).map(\.revision) == [10, 11, 12, 13] && delta.from == 10 && delta.through == 13)
        #expect(draft.isEmpty && draft.bytes == 0 && draft.take(bytes: 1) == nil)
    }

    @Test func aChangeWaitsForALaterReportOfTheAccounts() {
        var draft = DeltaDraft(Self.line, from: 2, quietAt: Self.at(0))
        for revision in 2...4 { draft.heard([Self.change(Int64(revision))], at: Self.at(1)) }
        #expect(draft.take(bytes: 1 << 20) == nil && draft.confirmedBytes == 0)
        draft.confirm(below: 4, Self.accounts)
        #expect(draft.take(bytes: 1 << 20)?.arrivals.map(\.accounts) == [Self.accounts, Self.accounts])
        draft.goOn(Timeline(cluster: 7, start: Self.at(2)), from: 2, at: Self.at(2))
        #expect(draft.take(bytes: 1 << 20)?.arrivals.map(\.accounts) == [.unknown] && draft.bytes == 0)
    }

    @Test func aGapIsNeverInsideOfADelta() throws {
        var draft = DeltaDraft(Self.line, from: 2, quietAt: Self.at(0))
        for revision in 2...6 { draft.heard([Self.change(Int64(revision))], at: Self.at(1)) }
        let other = Timeline(cluster: 7, start: Self.at(2))
        draft.goOn(Self.line, from: 20, at: Self.at(2))
        draft.heard([Self.change(20)], at: Self.at(3))
        draft.goOn(other, from: 4, at: Self.at(4))
        draft.heard([Self.change(4)], at: Self.at(5))
        draft.confirm(below: 5, Self.accounts)
        var taken: [Delta] = []
        while let delta = draft.take(bytes: 60) { taken.append(delta) }
        #expect(taken.map { [$0.from, $0.through] } == [[2, 3], [4, 5], [6, 6], [20, 20], [4, 4]])
        #expect(taken.map(\.timeline) == [Self.line, Self.line, Self.line, Self.line, other] && draft.bytes == 0)
    }
}
