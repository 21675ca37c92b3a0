import QuarterdeckModel
import QuarterdeckMonitoring

/// The times at which something has happened again and again, and still does.
struct Rhythm {
    /// Calls that are closer together belong to one piece of work.
    private static let burst: Milliseconds = 200
    /// A shorter series may be a single piece of work.
    private static let leastSpan: Milliseconds = 1_200
    private static let firmBeats = 8

    /// The beginning of the time that shows the rhythm.
    let start: Milliseconds
    let longestPause: Milliseconds
    /// The pieces of work since `start`.
    let beats: Int
    /// It is as even as a timer, or has many beats. A few uneven ones may be the last work of the program's start.
    let isFirm: Bool

    /// nil: these times are not regular, or they have stopped.
    /// - Parameter since: earlier times belong to the program's start. They count only for a slow, even rhythm.
    init?(_ times: [Milliseconds], since: Milliseconds, at now: Milliseconds) {
        let all = Self.beats(times)
        let recent = all.filter { $0 >= since }
        let sample = recent.count >= 3 ? recent : Array(all.suffix(3))
        guard sample.count >= 3, !recent.isEmpty, let first = sample.first, let last = times.last else { return nil }
        let pauses = zip(sample.dropFirst(), sample).map { $0 - $1 }
        let longest = pauses.max() ?? 0
        guard last - first >= Self.leastSpan, recent.count >= 3 || longest <= 2 * (pauses.min() ?? 0) else {
            return nil
        }
        (start, beats) = (first, sample.count)
        longestPause = max(longest, first - since)
        isFirm = beats >= Self.firmBeats || longestPause <= 2 * (pauses.min() ?? 0)
        guard !Self.isSilence(now - last, usual: longestPause) else { return nil }
    }

    /// The first time of each piece of work. Calls without a pause have five a second.
    static func beats(_ times: [Milliseconds]) -> [Milliseconds] {
        times.reduce(into: []) { beats, time in
            if beats.last.map({ time - $0 >= burst }) ?? true { beats.append(time) }
        }
    }

    /// A busy machine can keep a program from running for a second.
    static func isSilence(_ pause: Milliseconds, usual: Milliseconds) -> Bool {
        CallFigures.isSilence(.milliseconds(pause), usual: .milliseconds(max(usual, 1_100)))
    }
}
