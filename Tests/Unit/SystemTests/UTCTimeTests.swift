import QuarterdeckPlatform
import Testing

@Suite struct UTCTimeTests {
    @Test(
        arguments: [
            (0, "1970-01-01T00:00:00Z"), (951_782_400, "2000-02-29T00:00:00Z"), (-1, "1969-12-31T23:59:59Z"),
            (1_784_866_189, "2026-07-24T04:09:49Z"), (4_107_542_399, "2100-02-28T23:59:59Z"),
            (4_107_542_400, "2100-03-01T00:00:00Z"), (-62_135_596_800, "0001-01-01T00:00:00Z"),
            (253_402_300_799, "9999-12-31T23:59:59Z"),
        ] as [(Int64, String)])
    func timesAreThoseOfTheCalendar(seconds: Int64, text: String) {
        #expect(UTCTime(seconds: seconds).isoText() == text)
        #expect(UTCTime(rfc3339: text) == UTCTime(seconds: seconds))
    }

    @Test func timesHaveFractionAndZone() {
        let time = UTCTime(seconds: 1_784_866_189, nanoseconds: 123_456_000)
        #expect(UTCTime(rfc3339: "2026-07-24T06:09:49.123456+02:00") == time)
        #expect(UTCTime(iso: "2026/07/24 06:09:49.123456+0200") == time)
        #expect(time.isoText(fractionDigits: 6) == "2026-07-24T04:09:49.123456Z")
    }

    @Test(arguments: [
        "", "2026-07-24", "2026-02-29T00:00:00Z", "2026-07-24T24:00:00Z", "2026-07-24T04:09:49",
        "2026-07-24T04:09:49+0200", "2026-07-24T04:09:49.Z", "x026-07-24T04:09:49Z", "2026-07-24T04:09:60Z",
        "2026-07-24T04:09:49.1234567890Z", "2026-07-24T04:09:49+24:00",
    ])
    func otherTextsAreNotRFC3339(text: String) { #expect(UTCTime(rfc3339: text) == nil) }

    @Test func aDayThatDoesNotExistIsRefused() {
        #expect(UTCTime(year: 1_900, month: 2, day: 29) == nil && UTCTime(year: 2_026, month: 13, day: 1) == nil)
        #expect(UTCTime(year: 2_000, month: 2, day: 29)?.seconds == 951_782_400)
    }

    @Test(
        arguments: [
            (784_111_777, "Sun, 06 Nov 1994 08:49:37 GMT"), (951_782_399, "Mon, 28 Feb 2000 23:59:59 GMT"),
            (951_782_400, "Tue, 29 Feb 2000 00:00:00 GMT"), (4_107_542_400, "Mon, 01 Mar 2100 00:00:00 GMT"),
            (0, "Thu, 01 Jan 1970 00:00:00 GMT"),
        ] as [(Int64, String)])
    func datesAreTheOnesOfHTTP(seconds: Int64, text: String) {
        #expect(UTCTime(seconds: seconds).httpText == text)
        #expect(UTCTime(http: text) == UTCTime(seconds: seconds))
    }
}
