import Base
import QuarterdeckModel

/// The time in a response of an HTTP server, in whole seconds, with the time of the request here.
struct ServerTime: Hashable, Sendable {
    var seconds: Int64
    var asked: Moment
    var answered: Moment

    init(seconds: Int64, asked: Moment, answered: Moment) {
        self.seconds = seconds
        self.asked = asked
        self.answered = answered
    }

    /// - Parameter date: `Sun, 06 Nov 1994 08:49:37 GMT`. (RFC 9110, 5.6.7; the older forms are not sent any more.)
    init?(_ date: String, asked: Moment, answered: Moment) {
        let words = date.split(separator: " ")
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        guard words.count == 6, words[5] == "GMT", let day = Int64(words[1]), let month = months.firstIndex(of: String(words[2])), let year = Int64(words[3]) else { return nil }
        let clock = words[4].split(separator: ":").compactMap { Int64($0) }
        guard clock.count == 3, (1970...2100).contains(year), (0...23).contains(clock[0]), (0...59).contains(clock[1]), (0...60).contains(clock[2])
        else { return nil }
        guard let midnight = CivilDate(year: year, month: Int64(month + 1), day: day)?.unixSeconds else { return nil }
        self.init(seconds: midnight + clock[0] * 3_600 + clock[1] * 60 + clock[2], asked: asked, answered: answered)
    }
}

/// Estimates the difference between a server's clock and ours from times in whole seconds. Each response allows a range of about a second. The intersection of
/// all ranges is narrower.
struct ServerClock: Sendable {
    /// Clocks drift and are adjusted, so only the latest responses count.
    private static let limit = 20

    private var spans: [ClosedRange<Int64>] = []

    mutating func receive(_ time: ServerTime) {
        // The server read its clock between request and response, and the clock showed any time in that second.
        let low = time.seconds * 1_000 - time.answered.milliseconds, high = time.seconds * 1_000 + 999 - time.asked.milliseconds
        guard low <= high else { return }
        spans.append(low...high)
        if spans.count > ServerClock.limit { spans.removeFirst() }
        // One of the clocks was adjusted. Only the new range is valid.
        if shared == nil { spans = [low...high] }
    }

    private var shared: ClosedRange<Int64>? {
        guard let low = spans.map(\.lowerBound).max(), let high = spans.map(\.upperBound).min(), low <= high else { return nil }
        return low...high
    }

    /// nil: the server has not reported its time.
    var offset: ClockOffset? {
        shared.map { span in
            let half = (span.upperBound - span.lowerBound + 1) / 2
            return ClockOffset(milliseconds: span.lowerBound + half, toleranceMilliseconds: half)
        }
    }
}
