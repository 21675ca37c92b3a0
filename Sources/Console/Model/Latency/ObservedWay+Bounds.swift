import Base
import Client

extension ObservedWay {
    /// Of one sample of a node.
    package static let limit = 32

    package var bounded: ObservedWay {
        let span = 0...Int64(Bounds.count.upperBound)
        var result = self
        result.at = at.clamped(to: Bounds.microseconds)
        for part in [\ObservedWay.queue, \.logWrite, \.consensus, \.work] {
            result[keyPath: part] = self[keyPath: part].clamped(to: span)
        }
        for index in answers.indices { result.answers[index].after = answers[index].after.clamped(to: span) }
        return result
    }
}
