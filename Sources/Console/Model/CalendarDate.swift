extension Moment {
    /// Midnight (UTC) of a calendar day between 1970 and 9999. nil: there is no such day.
    package init?(year: Int64, month: Int64, day: Int64) {
        let isLeap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
        let lengths: [Int64] = [31, isLeap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
        guard (1_970...9_999).contains(year), (1...12).contains(month), (1...lengths[Int(month) - 1]).contains(day) else { return nil }
        let years = year - 1
        let daysBefore = years * 365 + years / 4 - years / 100 + years / 400 - 719_162
        let days = daysBefore + lengths[..<(Int(month) - 1)].reduce(0, +) + day - 1
        self.init(milliseconds: days * 86_400_000)
    }
}
