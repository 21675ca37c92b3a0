/// A day of the proleptic Gregorian calendar. The arithmetic counts in eras of 400 years, and its years begin in March,
/// so that a leap day is the last of its year.
package struct CivilDate: Hashable, Sendable {
    private static let daysInEra: Int64 = 146_097
    /// From 1 March of year 0 to 1 January 1970.
    private static let daysBefore1970: Int64 = 719_468

    package let year: Int64
    /// From 1 to 12.
    package let month: Int64
    package let day: Int64

    /// nil: there is no such day between the years 0 and 9999.
    package init?(year: Int64, month: Int64, day: Int64) {
        let isLeap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
        let lengths: [Int64] = [31, isLeap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
        guard (0...9_999).contains(year), (1...12).contains(month), (1...lengths[Int(month) - 1]).contains(day)
        else { return nil }
        (self.year, self.month, self.day) = (year, month, day)
    }

    /// The day of a time in UTC.
    package init(unixSeconds: Int64) {
        let days = Self.floor(unixSeconds, by: 86_400) + Self.daysBefore1970
        let era = Self.floor(days, by: Self.daysInEra)
        let dayOfEra = days - era * Self.daysInEra
        let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - Self.days(inYears: yearOfEra)
        let monthsSinceMarch = (5 * dayOfYear + 2) / 153
        month = (monthsSinceMarch + 2) % 12 + 1
        day = dayOfYear - (153 * monthsSinceMarch + 2) / 5 + 1
        year = era * 400 + yearOfEra + (month <= 2 ? 1 : 0)
    }

    /// Its midnight in UTC.
    package var unixSeconds: Int64 {
        let years = month <= 2 ? year - 1 : year
        let era = Self.floor(years, by: 400)
        let dayOfYear = (153 * ((month + 9) % 12) + 2) / 5 + day - 1
        return (era * Self.daysInEra + Self.days(inYears: years - era * 400) + dayOfYear - Self.daysBefore1970) * 86_400
    }

    /// `2026-07-24`
    package var text: String {
        func digits(_ value: Int64, _ count: Int) -> String {
            String(repeating: "0", count: max(0, count - String(value).count)) + String(value)
        }
        return "\(digits(year, 4))-\(digits(month, 2))-\(digits(day, 2))"
    }

    private static func days(inYears years: Int64) -> Int64 { 365 * years + years / 4 - years / 100 }

    private static func floor(_ value: Int64, by divisor: Int64) -> Int64 {
        value / divisor - (value % divisor < 0 ? 1 : 0)
    }
}
