import Base
import QuarterdeckModel
import QuarterdeckPlatform

/// The time in a response of an HTTP server, in whole seconds, with the time of the request here.
struct ServerTime: Hashable, Sendable {
    var seconds: Int64
    var asked: Moment
    var answered: Moment

    /// The years from 1970 to 2100.
    private static let plausibleSeconds: Range<Int64> = 0..<4_133_980_800
}

extension ServerTime {
    /// - Parameter date: the response's `Date` header.
    init?(_ date: String, asked: Moment, answered: Moment) {
        guard let time = UTCTime(http: date), ServerTime.plausibleSeconds.contains(time.seconds) else { return nil }
        self.init(seconds: time.seconds, asked: asked, answered: answered)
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
        spans.append(low...high, limit: ServerClock.limit)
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
