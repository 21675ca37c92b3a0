import Algorithms
import QuarterdeckModel

typealias TimeRange = ClosedRange<Moment>

extension ClosedRange<Moment> {
    var milliseconds: Int64 { upperBound.since(lowerBound).milliseconds }

    /// Both figures are milliseconds.
    func widened(before: Int64 = 0, after: Int64 = 0) -> TimeRange {
        let start = lowerBound.earlier(by: .milliseconds(before))
        return start...Swift.max(start, upperBound.later(by: .milliseconds(after)))
    }

    func joined(with other: TimeRange) -> TimeRange {
        Swift.min(lowerBound, other.lowerBound)...Swift.max(upperBound, other.upperBound)
    }
}

/// A union of spans of time. A query takes logarithmic time.
struct SpanSet {
    /// Sorted, and apart from each other.
    private(set) var spans: [TimeRange] = []

    /// - Parameter slackMilliseconds: spans that are this close become one.
    init(_ all: [TimeRange] = [], slackMilliseconds: Int64 = 0) {
        for span in all.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = spans.last, span.lowerBound.since(last.upperBound).milliseconds <= slackMilliseconds {
                spans[spans.count - 1] = last.joined(with: span)
            } else {
                spans.append(span)
            }
        }
    }

    /// The first span that overlaps.
    func first(overlapping other: TimeRange) -> TimeRange? {
        let place = spans.partitioningIndex { $0.upperBound >= other.lowerBound }
        return place < spans.count && spans[place].overlaps(other) ? spans[place] : nil
    }

    func overlaps(_ other: TimeRange) -> Bool { first(overlapping: other) != nil }

    func contains(_ other: TimeRange) -> Bool {
        first(overlapping: other).map { $0.joined(with: other) == $0 } ?? false
    }
}
