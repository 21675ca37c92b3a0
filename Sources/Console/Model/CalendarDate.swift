import Base
import QuarterdeckPlatform

extension Moment {
    /// Midnight (UTC) of a calendar day between 1970 and 9999. nil: there is no such day.
    package init?(year: Int64, month: Int64, day: Int64) {
        guard year >= 1_970, let date = UTCTime(year: year, month: month, day: day) else { return nil }
        self.init(milliseconds: date.seconds * 1_000)
    }
}
