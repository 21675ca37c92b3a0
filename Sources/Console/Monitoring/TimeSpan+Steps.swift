import Base
import QuarterdeckModel

extension TimeSpan {
    /// The number of whole steps in it.
    package func count(of step: TimeSpan) -> Int { Int(nanoseconds / step.nanoseconds) }

    /// Rounds toward zero.
    package func truncated(to step: TimeSpan) -> TimeSpan { step * Int64(count(of: step)) }

    /// A sum that saturates, where `+` wraps.
    package func adding(_ other: TimeSpan) -> TimeSpan { self - other.negated }
}
