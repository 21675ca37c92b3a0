import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// The console's only way to clocks and timers, so that a test can inject a `TimeSource`. Screens show wall-clock
/// time, and intervals use the monotonic clock.
package enum Clock {
    package static func now() -> Moment { Moment(milliseconds: nowMicroseconds() / 1_000) }
    package static func nowMicroseconds() -> Int64 { currentTimeSource.get().wallMicroseconds }
    package static func monotonicNanoseconds() -> Int64 { currentTimeSource.get().monotonicNanoseconds }
    /// The monotonic clock. Only differences have a meaning.
    package static var uptime: Duration { .nanoseconds(monotonicNanoseconds()) }

    /// - Throws: `CancellationError`.
    package static func sleep(for duration: Duration, tolerance: Duration? = nil) async throws {
        try await currentTimeSource.get().sleep(for: duration, tolerance: tolerance)
    }

    package static func microseconds(since start: Int64) -> Int { Int((monotonicNanoseconds() - start) / 1_000) }

    /// This machine's zone. The C library has the rules, so they hold for every year and every form of `TZ`.
    package static let timeZone = ZoneRules(name: "local") { moment in
        var seconds = time_t(moment.milliseconds / 1_000)
        var parts = tm()
        localtime_r(&seconds, &parts)
        return parts.tm_gmtoff
    }
}
