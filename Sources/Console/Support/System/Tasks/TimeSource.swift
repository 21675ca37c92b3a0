import QuarterdeckPlatform

/// The clocks and timers of a task and its children. Tests inject one that they advance by hand.
package protocol TimeSource: Sendable {
    /// Since 1970.
    var wallMicroseconds: Int64 { get }
    var monotonicNanoseconds: Int64 { get }
    /// - Throws: `CancellationError`.
    func sleep(for duration: Duration, tolerance: Duration?) async throws
}

/// A `TaskTree` passes the value at its start to all of its children.
package let currentTimeSource = TaskLocal<any TimeSource>(wrappedValue: SystemTimeSource())

private struct SystemTimeSource: TimeSource {
    var wallMicroseconds: Int64 { nanoseconds(of: CLOCK_REALTIME) / 1_000 }
    var monotonicNanoseconds: Int64 { nanoseconds(of: CLOCK_MONOTONIC) }

    func sleep(for duration: Duration, tolerance: Duration?) async throws {
        try await Task.sleep(for: duration, tolerance: tolerance)
    }

    private func nanoseconds(of clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
