import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

extension ClusterReader {
    /// The series of a scope in `latency`.
    package func latencyKeys(_ scope: LatencyScope) -> [LatencyKey] {
        latency.keys(scope, members: cluster.members.map(\.id), at: Second(now))
    }

    /// A member's own figure over the last seconds. nil: it has reported none.
    package func latencySum(_ figure: LatencySource, of member: MemberID, seconds: Int64) -> LatencyHistogram? {
        latency.sum(
            latency.keys(figure, nodes: [member]), Second(now).earlier(by: .seconds(seconds))..<Second(now).next)?
            .histogram
    }
}

extension Color {
    /// The colour of a call's time, in every chart and table. A user of a program notices a tenth of a second, and
    /// many clients time out after one. nil: the time is normal.
    package static func ofCall(_ microseconds: Int) -> Color? {
        guard microseconds >= Thresholds().call.microseconds else { return nil }
        return .gradient(.latency, microseconds < 1_000_000 ? 50 : 100)
    }
}

extension Style {
    package static func ofCall(_ microseconds: Int) -> Style {
        Style(foreground: .ofCall(microseconds) ?? .slot(.text))
    }

    /// The style of an fsync or a round trip.
    package static func ofPart(_ microseconds: Int) -> Style {
        .ink(microseconds >= Thresholds.highLatency.microseconds ? .warn : .text)
    }
}
