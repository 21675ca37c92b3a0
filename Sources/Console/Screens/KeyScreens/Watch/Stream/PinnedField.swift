import Algorithms
import Base
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// One field of one key over the last five minutes.
struct PinnedField: Sendable {
    struct ID: Hashable, Sendable {
        var key: Key
        var path: DocumentPath
    }

    struct Sample: Sendable {
        var at: Moment
        /// nil: the key or the field does not exist.
        var text: String?
        /// The lowest and the highest number until the next sample. nil: the text is not a number.
        var numbers: ClosedRange<Double>?
        var isSecret = false
    }

    static let spanMilliseconds: Int64 = 300_000
    /// Closer samples are merged, which bounds their number.
    private static let stepLength: TimeSpan = .milliseconds(250)

    let id: ID
    /// Each holds until the next. Oldest first.
    private(set) var samples: [Sample] = []
    /// The document around the field makes it a secret. nil: no value has had the field yet.
    private var isSecretHere: Bool?

    init(_ id: ID) { self.id = id }

    /// - Parameter since: the key had its previous value from then on. nil: that is not known.
    mutating func add(_ event: ReceivedEvent, since: Moment? = nil) {
        if samples.isEmpty, let previous = event.previousValue {
            add(previous, at: min(since ?? event.at, event.at.earlier(by: .seconds(1))))
        }
        add(event.isDelete ? nil : event.kv.value, at: event.at)
    }

    private mutating func add(_ value: [UInt8]?, at time: Moment) {
        let document = value.map { FieldDocument($0) }
        let bytes = document?.text(at: id.path)
        var sample = Sample(at: time, text: bytes.map { ValueText.plain($0, limit: 200) })
        guard samples.isEmpty || sample.text != samples.last?.text else { return }
        sample.numbers = bytes.flatMap(FieldCondition.number).map { $0...$0 }
        if let document, let bytes {
            // A number is a secret only by its place, so one look is enough.
            if sample.numbers == nil || isSecretHere == nil {
                isSecretHere = document.covered(of: id.key).text(at: id.path) != bytes
            }
            sample.isSecret = isSecretHere == true
        }
        if let last = samples.last, time.since(last.at) < Self.stepLength {
            samples.removeLast()
            sample.at = last.at
            if let old = last.numbers, let new = sample.numbers {
                sample.numbers = min(old.lowerBound, new.lowerBound)...max(old.upperBound, new.upperBound)
            }
        }
        samples.append(sample)
        samples.removeFirst(samples.dropFirst().prefix { time.since($0.at).milliseconds > Self.spanMilliseconds }.count)
    }

    /// The samples that held between two times.
    func samples(from start: Moment, to end: Moment) -> ArraySlice<Sample> {
        let first = max(0, samples.partitioningIndex { $0.at > start } - 1)
        return samples[first..<max(first, samples.partitioningIndex { $0.at >= end })]
    }
}
