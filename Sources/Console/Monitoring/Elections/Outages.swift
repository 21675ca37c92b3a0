import QuarterdeckModel

/// A time in which no write of this console succeeded.
package struct Outage: Hashable, Sendable {
    var since: Moment
    var length: TimeSpan

    package init(since: Moment, length: TimeSpan) {
        self.since = since
        self.length = length
    }

    var until: Moment { since.later(by: length) }
}

package enum OutageNews: Hashable, Sendable {
    /// Writes have been waiting since then.
    case began(Moment)
    case over(Outage)
    /// The writes were stopped, so that the end is not known.
    case abandoned
}
