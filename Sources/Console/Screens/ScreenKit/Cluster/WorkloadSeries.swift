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
        let first = samples.partitioningIndex { $0.at > from.advanced(byMilliseconds: -1_000) }, next = samples.partitioningIndex { $0.at >= to }
        if first < next { return samples[first..<next] }
        guard isOn, let last = samples.last, first == samples.count, from - last.at < 2_500 else { return [] }
        return samples.suffix(1)
    }

    /// The last `count` seconds, oldest first; nil where the workload did not run. Its seconds do not begin with those of the clock, so that the distance between two
    /// samples decides about their places.
    package func recent(_ count: Int, until now: Moment) -> [WorkloadSample?] {
        var slots = [WorkloadSample?](repeating: nil, count: max(0, count))
        var place = slots.count - 1
        var before: Moment?
        for sample in samples.reversed() {
            // The sample of a second arrives when it is over, or a little later.
            let distance = before.map { max(1, Int(clamping: ($0 - sample.at + 500) / 1_000)) } ?? max(0, Int(clamping: (now - sample.at) / 1_000) - 1)
            place -= distance
            guard place >= 0 else { break }
            slots[place] = sample
            before = sample.at
        }
        return slots
    }

    /// Put latencies of the last `count` seconds, summed by bucket.
    package func buckets(last count: Int, until now: Moment) -> [Int] {
        var sum = [Int](repeating: 0, count: WorkloadSample.bucketBoundsMicroseconds.count + 1)
        for sample in recent(count, until: now).compactMap(\.self) {
            for (index, value) in sample.putBuckets.prefix(sum.count).enumerated() { sum[index] += value }
        }
        return sum
    }
}
