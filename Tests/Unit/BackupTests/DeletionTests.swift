import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckBackup

/// A backup's file is deleted or replaced only when its successor is proven.
@Suite struct DeletionTests {
    private let target = MemoryTarget()
    private let coding = FileCoding()
    /// Revisions 7 to 11, and 12.
    private let deltas: [BackupName]

    init() throws {
        let folder = Checkout.fixtures + "/StoredData/backups-1/plain"
        let names = try FileManager.default.contentsOfDirectory(atPath: folder).sorted()
        for name in names { target.files[name] = [UInt8](FileManager.default.contents(atPath: folder + "/" + name)!) }
        deltas = names.filter { $0.hasSuffix(".delta.gz") }.compactMap { BackupName($0) }
    }

    /// - Returns: the names that a backup deletes when it resumes.
    private func deletedAtStart() -> Set<String> {
        let before = Set(target.files.keys)
        _ = try? Resumption.end(
            deltas[0].timeline.cluster, target, coding, repairs: true, BackupLog { _, _ in }, StopSign())
        return before.subtracting(target.files.keys)
    }

    private func merge(_ parts: [BackupName]) throws -> String {
        let content = BackupName.Content.delta(from: parts[0].revision, through: parts.last!.through)
        let name = BackupName(parts[0].timeline, content, at: parts.last!.at, isSealed: false)
        let bytes = try parts.flatMap { part in
            let sink = MemorySink(limit: 1 << 20, "part")
            try coding.get(part, from: target, StopSign(), into: sink)
            return sink.bytes
        }
        _ = try coding.put(name, on: target, StopSign()) { try $0.write(bytes) }
        return name.description
    }

    @Test func theLastFileOfAKilledWriterIsDeleted() {
        target.files[deltas[1].description]!.removeLast(3)
        #expect(deletedAtStart() == [deltas[1].description])
    }

    /// As with a command for `get` that prints nothing, and succeeds.
    @Test(arguments: [1, 2]) func aTargetThatGarblesEveryReadLosesNothing(deltaCount: Int) {
        if deltaCount == 1 { target.files[deltas[1].description] = nil }
        target.files = target.files.mapValues { _ in [] }
        #expect(deletedAtStart().isEmpty)
    }

    @Test func thePartsOfAWholeMergedFileAreDeleted() throws {
        _ = try merge(deltas)
        #expect(deletedAtStart() == Set(deltas.map(\.description)))
    }

    @Test(arguments: [false, true]) func aBrokenMergedFileGoesOnlyIfItsPartsHaveEverything(hasAllParts: Bool) throws {
        let merged = try merge(deltas)
        target.files[merged]!.removeLast(3)
        if !hasAllParts { target.files[deltas[0].description]!.removeLast(3) }
        #expect(deletedAtStart() == (hasAllParts ? [merged] : []))
    }

    @Test func aMissingDeltaFailsTheRestoreAndTheVerification() throws {
        target.files[deltas[0].description] = nil
        let scratch = try Scratch()
        let refusal = try #require(throws: (any Error).self) {
            try Restore.run(.newest, from: target, coding: coding, to: scratch.file("out"), StopSign())
        }
        #expect("\(refusal)".contains("lacks revisions 7 to 11"))
        let line = Catalogue(names: Array(target.files.keys)).lines[0]
        let verification = Verification(target, coding: coding, work: try WorkFolder(in: scratch.path))
        #expect(try verification.run(line, line.fulls[0], StopSign()).map(\.result).contains(.failed))
    }

    @Test func aRestoreTouchesNoFileButItsOwn() throws {
        struct Refused: Error {}
        let scratch = try Scratch()
        let path = scratch.file("out")
        let names = ["out", "out.base", "out.new"]
        for name in names { try Data(name.utf8).write(to: URL(fileURLWithPath: scratch.file(name))) }
        func untouched() throws -> [String] {
            let found = try FileManager.default.contentsOfDirectory(atPath: scratch.path).sorted()
            #expect(found == names)
            return found.filter { FileManager.default.contents(atPath: scratch.file($0)) == Data($0.utf8) }
        }
        #expect(throws: Refused.self) {
            try Restore.run(
                .newest, from: target, coding: coding, to: path, StopSign(),
                mayReplace: { _, _, _ in
                    throw Refused()
                })
        }
        #expect(try untouched() == names)
        #expect(try Restore.run(.newest, from: target, coding: coding, to: path, StopSign()).outcome.revision == 12)
        #expect(try untouched() == ["out.base", "out.new"])
    }
}
