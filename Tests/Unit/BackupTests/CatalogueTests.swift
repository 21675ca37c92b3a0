import Base
import Foundation
import QuarterdeckModel
import QuarterdeckSystem
import Testing
@testable import QuarterdeckBackup

@Suite struct CatalogueTests {
    private static let start = Moment(milliseconds: 1_798_000_000_000)
    private static func at(_ minutes: Int64) -> Moment { start.later(by: .milliseconds(minutes * 60_000)) }
    private static let line = Timeline(cluster: 0xabc, start: start)

    private static func full(_ revision: Int64, _ minutes: Int64, _ line: Timeline = line) -> BackupName { BackupName(line, .full(revision: revision), at: at(minutes), isSealed: false) }
    private static func delta(_ from: Int64, _ through: Int64, _ minutes: Int64, _ line: Timeline = line) -> BackupName {
        BackupName(line, .delta(from: from, through: through), at: at(minutes), isSealed: false)
    }
    private static func catalogue(_ names: [BackupName]) -> Catalogue {
        Catalogue(names: names.flatMap { name in if case .full = name.content { [name.description, name.note] } else { [name.description] } } + ["README", "x.json", "a-b.db.gz"])
    }

    @Test func aNameSaysWhatAFileHas() {
        for isSealed in [false, true] {
            for content in [BackupName.Content.full(revision: 48_102), .delta(from: 2, through: 1 << 61)] {
                let name = BackupName(Self.line, content, at: Self.at(5).later(by: .milliseconds(1)), isSealed: isSealed)
                #expect(BackupName(name.description) == name && BackupName.ofNote(name.note) == name)
                #expect(name.at == Self.at(5).later(by: .seconds(1)))
                #expect(BackupName("x" + name.description) == nil && BackupName(name.description + ".part") == nil && BackupName(String(name.description.dropFirst())) == nil)
            }
        }
    }

    @Test func aPointIsReadFromTheNearestFullBackup() throws {
        // A merged delta beside its parts, and one that overlaps.
        let names = [Self.full(10, 0), Self.delta(8, 14, 1), Self.delta(15, 20, 2), Self.delta(15, 17, 2), Self.delta(18, 20, 2), Self.full(18, 2), Self.delta(21, 30, 5), Self.delta(33, 40, 6)]
        let catalogue = Self.catalogue(names.shuffled())
        func plan(_ point: RestorePoint) throws -> [BackupName] {
            let plan = try catalogue.plan(for: point, in: "here")
            return [plan.full] + plan.deltas
        }
        #expect(try plan(.revision(10)) == [names[0]])
        #expect(try plan(.revision(17)) == [names[0], names[1], names[2]])
        #expect(try plan(.revision(18)) == [names[5]])
        #expect(try plan(.revision(25)) == [names[5], names[2], names[6]])
        #expect(try plan(.newest) == [names[5], names[2], names[6]])
        // Whether the oldest one's history has it is in the file only.
        #expect(try plan(.revision(4)) == [names[0]])
        #expect(try plan(.time(Self.at(1))) == [names[0], names[1], names[2]])
        #expect(try plan(.time(Self.at(3))) == [names[5], names[2], names[6]])
        #expect(throws: CommandFailure.self) { try plan(.revision(31)) }
        #expect(throws: CommandFailure.self) { try plan(.time(Self.at(-1))) }
        // Without its note a full backup does not count.
        #expect(throws: CommandFailure.self) { try Catalogue(names: [names[0].description, names[1].description]).plan(for: .newest, in: "here") }
    }

    /// Two deltas of one second have the same time in their names, and the moment may be in the second one.
    @Test func aMomentWithinASecondNeedsAllOfThatSecond() throws {
        func delta(_ from: Int64, _ milliseconds: Int64) -> BackupName {
            BackupName(Self.line, .delta(from: from, through: from), at: Self.at(1).later(by: .milliseconds(milliseconds)), isSealed: false)
        }
        let names = [Self.full(10, 0), delta(11, 200), delta(12, 400), delta(13, 900), delta(14, 1_700), delta(15, 3_000)]
        let plan = try Self.catalogue(names).plan(for: .time(Self.at(1).later(by: .milliseconds(600))), in: "here")
        #expect(plan.deltas == Array(names[1...4]))
    }

    @Test func aMergedDeltaIsKnownByItsParts() {
        let whole = Self.delta(15, 20, 2), parts = [Self.delta(15, 17, 2), Self.delta(18, 20, 2)]
        let names = [Self.full(10, 0), Self.delta(11, 14, 1), whole] + parts + [Self.delta(21, 30, 5), Self.delta(30, 40, 6)]
        let merged = Self.catalogue(names.shuffled()).lines[0].merged
        #expect(merged.map(\.whole) == [whole] && merged.map(\.parts) == [parts])
    }

    @Test func ofSeveralHistoriesTheOneIsTakenThatWasWrittenThen() throws {
        let later = Timeline(cluster: 0xabc, start: Self.at(60)), stranger = Timeline(cluster: 0xdef, start: Self.at(90))
        let names = [Self.full(10, 0), Self.delta(11, 50, 50), Self.full(30, 61, later), Self.delta(31, 90, 120, later)]
        let catalogue = Self.catalogue(names)
        #expect(try catalogue.plan(for: .newest, in: "here").full == names[2])
        #expect(try catalogue.plan(for: .time(Self.at(55)), in: "here").full == names[0])
        #expect(try catalogue.plan(for: .time(Self.at(200)), in: "here").full == names[2])
        #expect(throws: CommandFailure.self) { try catalogue.plan(for: .revision(40), in: "here") }
        #expect(try catalogue.plan(for: .revision(40), timeline: later.description, in: "here").full == names[2])
        let both = Self.catalogue(names + [Self.full(5, 91, stranger), Self.delta(6, 9, 120, stranger)])
        #expect(throws: CommandFailure.self) { try both.plan(for: .newest, in: "here") }
        #expect(try both.plan(for: .newest, timeline: "0000000000000def", in: "here").full.timeline == stranger)
    }

    /// A writer takes a later start if another cluster with its ID has the timeline of that second.
    @Test func aTimelineWhoseStartIsAfterItsFilesIsRestored() throws {
        let moved = Timeline(cluster: 0xabc, start: Self.start.later(by: .seconds(1)))
        let names = [Self.full(10, 0), Self.full(30, 0, moved)]
        let catalogue = Self.catalogue(names)
        for point in [RestorePoint.newest, .time(Self.start)] {
            #expect(try catalogue.plan(for: point, timeline: moved.description, in: "here").full == names[1])
            let failure = #expect(throws: CommandFailure.self) { try catalogue.plan(for: point, in: "here") }
            #expect(failure?.description.contains("choose one with --timeline") == true)
        }
    }

    /// Whatever the backups are: what the rules promise can still be restored afterwards, and interrupting the deletion anywhere leaves no delta without a base.
    @Test(arguments: 0..<60 as Range<UInt64>)
    func whatIsPromisedStays(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var names: [BackupName] = [], revision: Int64 = 5, minute: Int64 = 0, line = Self.line
        for _ in 0..<Int.random(in: 2...40, using: &random) {
            minute += Int64.random(in: 1...30, using: &random)
            switch Int.random(in: 0..<12, using: &random) {
            case 0 where !names.isEmpty:
                line = Timeline(cluster: 0xabc, start: Self.at(minute))
                revision = Int64.random(in: 2...revision, using: &random)
                names.append(Self.full(revision, minute, line))
            case 0...4: names.append(Self.full(revision, minute, line))
            default:
                let through = revision + Int64.random(in: 1...9, using: &random)
                names.append(Self.delta(revision + 1, through, minute, line))
                revision = through
            }
        }
        if names.allSatisfy({ if case .delta = $0.content { true } else { false } }) { names.append(Self.full(revision, minute, line)) }
        let catalogue = Self.catalogue(names), now = Self.at(minute + 1)
        let fulls = catalogue.lines.flatMap(\.fulls), proven = fulls.randomElement(using: &random)!
        let span = Int64.random(in: 1...600, using: &random), count = Int.random(in: 1...6, using: &random)
        let rules = [Retention(milliseconds: span * 60_000), Retention(fulls: count), Retention(milliseconds: span * 60_000, fulls: count)].randomElement(using: &random)!
        let excess = rules.excess(in: catalogue, proven: [proven], at: now)
        #expect(Retention(fulls: 1).excess(in: catalogue, proven: [], at: now).isEmpty)

        var left = Set(names.flatMap { name in if case .full = name.content { [name.description, name.note] } else { [name.description] } })
        for name in excess {
            #expect(left.remove(name) != nil || name.hasSuffix(".json"), "\(name) is not there, or goes twice")
            for line in Catalogue(names: Array(left)).lines where catalogue.lines.first(where: { $0.timeline == line.timeline })?.newest != nil {
                // What had a base still has it.
                for delta in line.deltas where fulls.contains(where: { $0.timeline == line.timeline && $0.revision < delta.through }) {
                    #expect(line.fulls.contains { $0.revision < delta.through }, "\(delta) has lost its base")
                }
            }
        }
        let after = Catalogue(names: Array(left))
        #expect(after.lines.flatMap(\.fulls).contains(proven))
        if let kept = rules.fulls { #expect(after.lines.flatMap(\.fulls).count >= min(kept, fulls.count)) }
        if let milliseconds = rules.milliseconds {
            for minute in stride(from: minute, through: max(0, minute + 1 - milliseconds / 60_000), by: -1) {
                guard let wanted = try? catalogue.plan(for: .time(Self.at(minute)), in: "before") else { continue }
                let found = try? after.plan(for: .time(Self.at(minute)), in: "after")
                #expect(found?.full == wanted.full && found?.deltas == wanted.deltas, "minute \(minute)")
            }
        }
    }

    @Test func anEmptiedClusterDoesNotPushOutTheOnlyRealBackup() {
        let empty = Timeline(cluster: 0xabc, start: Self.at(10))
        let (older, real) = (Self.full(5, 1, Self.line), Self.full(90, 2, Self.line))
        var names = [older, real, Self.delta(91, 95, 3, Self.line), Self.full(1, 10, empty), Self.full(1, 11, empty)]
        func deleted() -> Set<String> {
            Set(Retention(fulls: 1).excess(in: Self.catalogue(names), proven: [names.last!], at: Self.at(99)))
        }
        #expect(deleted() == Set([older, names[3]].flatMap { [$0.note, $0.description] }))
        names.append(Self.full(200, 12, empty))
        #expect(!deleted().contains(real.description))
        names.append(Self.full(1_000_000_090, 21, Timeline(cluster: 0xabc, start: Self.at(20))))
        #expect(deleted().contains(real.description))
    }

    @Test func aFailedCommandIsReportedWithoutItsSecrets() {
        let command = "AWS_SECRET_ACCESS_KEY=first sh -c 'echo password=sec$((1 + 1))nd >&2; exit 1'"
        let target = CommandTarget("target", .init(put: "", get: "", list: command, delete: ""))
        let text = #expect(throws: PlaceFailure.self) { try target.list(StopSign()) }?.description ?? ""
        #expect(text.contains("AWS_SECRET_ACCESS_KEY") && !text.contains("first") && !text.contains("sec2nd"))
    }

    @Test func aScheduleTriesAgainAndSoonerAfterAGap() {
        var schedule = BackupSchedule(fullEveryMilliseconds: 3_600_000, proveEveryMilliseconds: 600_000, lastFull: nil, now: Self.at(0))
        #expect(schedule.due(at: Self.at(0)) == .full)
        #expect(schedule.failed(at: Self.at(0)) == 5_000 && schedule.due(at: Self.at(0)) == nil && schedule.due(at: Self.at(1)) == .full)
        #expect(schedule.failed(at: Self.at(1)) == 10_000)
        schedule.done(.full, at: Self.at(2))
        #expect(schedule.due(at: Self.at(11)) == nil && schedule.due(at: Self.at(12)) == .proveDeltas)
        schedule.done(.proveDeltas, at: Self.at(12))
        #expect(schedule.due(at: Self.at(21)) == nil && schedule.due(at: Self.at(62)) == .full)
        schedule.done(.full, at: Self.at(62))
        schedule.needsFull()
        #expect(schedule.due(at: Self.at(63)) == .full)
    }
}
