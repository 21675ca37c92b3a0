import ArgumentParser
import Base

/// A span of time as Go writes it and etcd's tools take it: 300ms, 1.5s, 2m, 1h30m.
package struct GoDuration: ExpressibleByArgument, Hashable, Sendable {
    package var nanoseconds: Int64

    package init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    package init?(argument: String) {
        guard let span = TimeSpan(goDuration: argument), span >= .zero else { return nil }
        nanoseconds = span.nanoseconds
    }

    package var defaultValueDescription: String { "\(Double(nanoseconds) / 1e9)s" }
}
