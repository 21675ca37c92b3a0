import Algorithms
import QuarterdeckModel

package struct WorkloadSeries: Hashable, Sendable {
    package static let seconds = 600
    package var isOn = false
    /// The rates and sizes that it has, or will have when it is switched on.
    package var settings = WorkloadSettings()
    package private(set) var samples: [WorkloadSample] = []

    package mutating func append(_ sample: WorkloadSample) { samples.append(sample, limit: WorkloadSeries.seconds) }

    package var last: WorkloadSample? { samples.last }

    /// The seconds that overlap a time. The newest one counts until the next one is complete.
    package func samples(from: Moment, to: Moment) -> ArraySlice<WorkloadSample> {
        let first = samples.partitioningIndex { $0.at > from.earlier(by: .seconds(1)) }, next = samples.partitioningIndex { $0.at >= to }
        if first < next { return samples[first..<next] }
        guard isOn, let last = samples.last, first == samples.count, from.since(last.at) < .milliseconds(2_500) else { return [] }
        return samples.suffix(1)
    }
}
