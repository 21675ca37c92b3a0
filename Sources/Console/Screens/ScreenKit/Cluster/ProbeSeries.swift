import Base
import QuarterdeckModel

/// The response times of the console's own Status probes. They are the only latency of a cluster without traffic.
package struct ProbeSeries: Hashable, Sendable {
    /// The microseconds of the slowest member, by the second of the response.
    package private(set) var slowest: [Int64: Int] = [:]
    private var last: [MemberID: Int] = [:]

    /// A state repeats a member's last time until its next response.
    package mutating func observe(_ members: [MemberState], at now: Moment) {
        let before = exchange(&last, with: [:])
        for member in members where member.isUp {
            guard let time = member.latencyMicroseconds else { continue }
            last[member.id] = time
            if time != before[member.id] { slowest[now.second] = max(time, slowest[now.second] ?? 0) }
        }
        guard slowest.count > RateSeries.seconds * 5 / 4 else { return }
        slowest = slowest.filter { (0...Int64(RateSeries.seconds)).contains(now.second - $0.key) }
    }
}
