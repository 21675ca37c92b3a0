import Base
import Foundation
import QuarterdeckTestNeeds
import Server
import Testing

@testable import QuarterdeckRescue

/// Damage from a seed. `RESCUE_SEEDS=5000` runs more cases.
@Suite(.needs) struct RescueFuzzTests {
    private static let seeds = ProcessInfo.processInfo.environment["RESCUE_SEEDS"].flatMap { UInt64($0) } ?? 25
    private static let pageBytes = 4_096

    @Test(arguments: engines, [0, 200])
    func completeIsNeverWrong(_ engine: MemberDirectory.Engine, logStart: Int) throws {
        let workload = Workload(seed: UInt64(logStart), count: 340)
        let member = try StoppedMember(engine, workload.commands, logStart: logStart)
        let sound = try [member.database, member.segment].map { ($0, try member.read($0)) }
        for seed in 0..<Self.seeds {
            var generator = SeededGenerator(seed: seed)
            var files = sound
            for _ in 0...seed % 3 { Self.damage(&files[Int.random(in: 0...1, using: &generator)].1, &generator) }
            for (path, bytes) in files { try member.write(bytes, to: path) }
            let result: StoppedMember.Result
            do { result = try member.rescue() } catch let error as SnapshotError {
                #expect(error.description.hasPrefix("no key is left"), "seed \(seed)")
                continue
            }
            for (path, bytes) in files { #expect(try member.read(path) == bytes, "seed \(seed)") }
            guard result.report.notice.isComplete else { continue }
            let expected = workload.states[Int(result.report.notice.revision.rawValue)]
            // Damage inside of an old record of etcd cannot be found. It changes that value, or renames that key.
            let isComparable = engine == .quarterdeck || files[0].1 == sound[0].1
            let revisions = [result.keys, expected].map { Set($0.values.map(\.revision)) }
            let isClose = revisions[0].isSuperset(of: revisions[1]) && revisions[0].count <= revisions[1].count + 1
            let isRight = isComparable ? result.keys == expected : isClose
            #expect(isRight, "seed \(seed)")
        }
    }

    /// A disk that lies about its syncs leaves some pages of the last commit as they were before.
    @Test func aTornCommitLosesNothing() throws {
        for seed in 0..<Self.seeds / 3 {
            var generator = SeededGenerator(seed: seed)
            let workload = Workload(seed: seed, count: Int.random(in: 280..<340, using: &generator))
            let member = try StoppedMember(.quarterdeck, workload.commands, logStart: 200)
            let before = member.commits[member.commits.count - 2]
            try member.edit(member.database) { bytes in
                for start in stride(from: 0, to: before.count, by: Self.pageBytes) where Bool.random(using: &generator)
                {
                    bytes[start..<start + Self.pageBytes] = before[start..<start + Self.pageBytes]
                }
            }
            let result = try member.rescue()
            let isRight = result.keys == workload.keys
            let problems = result.report.notice.problems
            // With the list of members, the proof is lost that the last entries are committed.
            let isOnlyUnproven = result.report.members.isEmpty && result.report.uncommittedEntries > 0
            #expect(isRight && problems.count == (isOnlyUnproven ? 1 : 0), "seed \(seed): \(problems)")
        }
    }

    private static func damage(_ bytes: inout [UInt8], _ generator: inout SeededGenerator) {
        let used = (bytes.lastIndex { $0 != 0 } ?? 0) + 1
        guard used > pageBytes else { return }
        func number(_ range: Range<Int>) -> Int { Int.random(in: range, using: &generator) }
        let page = number(0..<used / pageBytes) * pageBytes
        switch number(0..<7) {
        case 0: bytes[number(0..<used)] ^= 1 << number(0..<8)
        case 1: bytes[page + number(0..<64)] = [0, 1, 0x7f, 0xff][number(0..<4)]
        case 2: bytes.replaceSubrange(page..<page + 512, with: repeatElement(0, count: 512))
        case 3: bytes.removeSubrange(number(0..<used)...)
        case 4: for place in page + number(0..<32)..<page + 256 { bytes[place] = UInt8(number(0..<256)) }
        case 5:
            // Another page, which claims to be this one.
            let other = number(0..<used / pageBytes) * pageBytes
            bytes[page + 8..<page + pageBytes] = bytes[other + 8..<other + pageBytes]
        default:
            let place = page + 4 * number(2..<32)
            bytes.replaceSubrange(place..<place + 4, with: repeatElement(0xff, count: 4))
        }
    }
}
