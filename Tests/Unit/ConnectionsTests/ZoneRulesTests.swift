import Base
import Foundation
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckSession

@Suite struct ZoneRulesTests {
    private func rules(_ name: String) throws -> ZoneRules {
        let zone = try #require(TimeZone(identifier: name))
        return ZoneRules(name: name) {
            zone.secondsFromGMT(for: Date(timeIntervalSince1970: Double($0.milliseconds / 1_000)))
        }
    }

    /// The moment of a text, or those of the choices in its refusal.
    private func meanings(_ text: String, now: Moment, _ zone: ZoneRules) -> [Moment] {
        do { return [try PastPhrase.moment(text, now: now, end: now, zone: zone)] } catch {
            let choices = error.description.split(separator: " ").filter { $0.contains("T") }
            return choices.compactMap { try? PastPhrase.moment(String($0), now: now, end: now, zone: zone) }
        }
    }

    private func utc(_ text: String) throws -> Moment {
        try #require(meanings(text, now: Moment(milliseconds: 0), 0).first)
    }

    /// Foundation prints each quarter of an hour around both changes of a year.
    @Test(arguments: ["Europe/Berlin", "Australia/Lord_Howe", "America/New_York", "America/Santiago"])
    func timesAgreeWithFoundation(name: String) throws {
        let (zone, now) = (try rules(name), try utc("2026-01-01"))
        let oracle = DateFormatter()
        oracle.locale = Locale(identifier: "en_US_POSIX")
        oracle.timeZone = TimeZone(identifier: name)
        oracle.dateFormat = "yyyy-MM-dd HH:mm:ss"
        var shown: [String: [Moment]] = [:]
        for start in [1_704_067_200.0, 1_719_792_000.0] {
            let day = Date(timeIntervalSince1970: start)
            let change = try #require(oracle.timeZone.nextDaylightSavingTimeTransition(after: day))
            for step in -120...120 {
                let date = change.addingTimeInterval(Double(step * 900))
                let moment = Moment(milliseconds: Int64(date.timeIntervalSince1970) * 1_000)
                shown[oracle.string(from: date), default: []].append(moment)
                #expect(Format.dayAndClock(moment, zone: zone) == oracle.string(from: date))
                #expect(meanings(Format.withOffset(moment, zone: zone), now: now, 0) == [moment])
            }
        }
        #expect(shown.values.contains { $0.count == 2 })
        for (text, moments) in shown { #expect(meanings(text, now: now, zone) == moments, "\(text)") }
    }

    /// The clocks changed at 01:00 UTC on 31 March and 27 October 2024. Two moments are the choices of a refusal.
    @Test(
        arguments: [
            ("01:30", "10-27 12:00", ["10-26 23:30"]),
            ("yesterday 14:05", "10-27 12:00", ["10-26 12:05"]),
            ("14:05", "03-31 10:00", ["03-30 13:05"]),
            ("02:30", "10-27 12:00", ["10-27 00:30", "10-27 01:30"]),
            ("02:30:00.5", "10-27 12:00", ["10-27 00:30:00.5", "10-27 01:30:00.5"]),
            ("02:30", "10-27 01:10", ["10-27 00:30"]),
            ("02:30", "03-31 12:00", ["03-31 00:30", "03-31 01:30"]),
            ("02:30", "03-31 00:45", ["03-30 01:30"]),
            ("02:30+02", "10-27 12:00", ["10-27 00:30"]),
            ("today 02:30 UTC+01:00", "10-27 12:00", ["10-27 01:30"]),
            ("02:30Z", "10-27 12:00", ["10-27 02:30"]),
            ("02:30-00:00:08", "10-27 12:00", ["10-27 02:30:08"]),
            ("02:30+01:75", "10-27 12:00", []),
        ] as [(String, String, [String])])
    func timesOfDayInBerlin(text: String, now: String, expected: [String]) throws {
        let found = meanings(text, now: try utc("2024-" + now), try rules("Europe/Berlin"))
        let wanted = try expected.map { try utc("2024-" + $0) }
        #expect(found == wanted)
    }

    @Test func aDayWithoutMidnightHasAStart() throws {
        let start = try utc("2024-09-08 04:00")
        let found = meanings("2024-09-08", now: start, try rules("America/Santiago"))
        #expect(found == [start])
    }

    @Test func anUnobservedTimeIsAnsweredWithTheKnownRevisions() {
        var clock = RevisionClock()
        clock.saw(10, at: Moment(milliseconds: 1_000))
        clock.saw(11, at: Moment(milliseconds: 2_000))
        clock.saw(20, at: Moment(milliseconds: 60_000))
        func find(_ time: Int64) -> CommandOutcome { clock.find(Moment(milliseconds: time), zone: 3_600) }
        let early = "etcd does not record times, and this console first saw rev 10 at 01:00:01: give a revision"
        let gap = "not exact: this console saw rev 11 at 01:00:02, then rev 20 at 01:01:00"
        #expect(find(0) == .failed(early))
        #expect(find(1_500) == .done(revision: 10, detail: nil))
        #expect(find(30_000) == .done(revision: 11, detail: gap))
        #expect(find(90_000) == .done(revision: 20, detail: "this console last saw rev 20 at 01:01:00"))
    }
}
