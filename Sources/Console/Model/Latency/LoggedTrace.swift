import QuarterdeckLedger

/// etcd's trace of a request that took more than 100 ms. It leaves out the short steps.
package struct LoggedTrace: Hashable, Codable, Sendable {
    package struct Step: Hashable, Codable, Sendable {
        package var title: String
        package var microseconds: Int

        package var duration: TimeSpan { .microseconds(Int64(microseconds)) }

        package init(title: String, microseconds: Int) {
            self.title = title
            self.microseconds = microseconds
        }
    }

    package static let stepLimit = 8

    package var kind: CallKind
    /// Empty for a transaction.
    @Masked package var key: String
    package var microseconds: Int
    package var steps: [Step]

    package var duration: TimeSpan { .microseconds(Int64(microseconds)) }

    /// Whether it is the periodic read of a console or a recorder.
    package var isProbe: Bool { key == "quarterdeck/read-check" }

    package init(kind: CallKind, key: String, microseconds: Int, steps: [Step]) {
        self.kind = kind
        self.key = key
        self.microseconds = microseconds
        self.steps = steps
    }

    var bounded: LoggedTrace {
        var result = self
        result.microseconds = microseconds.clamped(to: Bounds.count)
        result.steps = steps.prefix(Self.stepLimit).map {
            Step(title: $0.title, microseconds: $0.microseconds.clamped(to: Bounds.count))
        }
        return result
    }
}
