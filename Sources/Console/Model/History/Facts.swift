import QuarterdeckLedger

/// The unusual things of a few seconds. They are found by comparison with the past, without a rule about their meaning.
package struct Facts: Hashable, Codable, Sendable {
    // Lines leave out the lists that are empty.
    package var changes: [ClusterChange]?
    package var movements: [Movement]?
    package var patterns: [LogPattern]?
    /// By the name of a log: the reason why its lines are missing, as a clause.
    package var unreadLogs: [String: String]?
    /// The length of the past that the counters were compared with. nil: none were compared.
    package var pastSeconds: Int?
    /// The number of rows that a limit has cut.
    package var omittedCount: Int?

    package init() {}

    package var bounded: Facts {
        var result = self
        result.changes = changes?.map(\.bounded)
        result.movements = movements?.map(\.bounded)
        result.patterns = patterns?.map(\.bounded)
        result.pastSeconds = pastSeconds?.clamped(to: Bounds.count)
        result.omittedCount = omittedCount?.clamped(to: Bounds.count)
        return result
    }
}

/// A change of the cluster's members, programs or settings.
package struct ClusterChange: Hashable, Codable, Sendable {
    /// Recordings store these names.
    package enum Kind: String, Hashable, Codable, Sendable {
        case members, expiry, certificates, access, versions, settings, starts
        /// A console has changed the cluster, or switched a fault on.
        case console
    }

    package var kind: Kind
    package var at: Moment
    /// The members that `text` is about. Empty: it has its own subject.
    package var members: [String]
    /// A sentence without the names of `members`, which precede it, and without its full stop.
    @Masked package var text: String

    package init(_ kind: Kind, _ members: [String] = [], at: Moment, _ text: String) {
        self.text = text
        self.kind = kind
        self.members = members
        self.at = at
    }

    var bounded: ClusterChange { ClusterChange(kind, members, at: at.bounded, text) }
}

/// A series of a member's `/metrics` that was far from its own past.
package struct Movement: Hashable, Codable, Sendable {
    package var member: String
    /// With its labels, as on the page.
    package var series: String
    /// True: the figures are the growth in a second. False: they are a gauge's values.
    package var isRate: Bool
    package var value: Double
    package var usual: Double
    package var from: Moment
    package var until: Moment

    package init(
        member: String, series: String, isRate: Bool, value: Double, usual: Double, during span: ClosedRange<Moment>
    ) {
        self.member = member
        self.series = series
        self.isRate = isRate
        self.value = value
        self.usual = usual
        from = span.lowerBound
        until = span.upperBound
    }

    package var span: ClosedRange<Moment> { from...max(from, until) }

    fileprivate var bounded: Movement {
        let limits = 0...SeriesSample.largestValue
        return Movement(
            member: member, series: series, isRate: isRate, value: value.clamped(to: limits),
            usual: usual.clamped(to: limits), during: from.bounded...max(from, until).bounded)
    }
}

/// The lines of one log that differ only in their figures and names.
package struct LogPattern: Hashable, Codable, Sendable {
    /// The same for all lines of the pattern.
    package var id: UInt32
    package var source: String
    package var level: LogLine.Level
    /// The first of these lines.
    @Masked package var example: String
    package var count = 1
    package var from: Moment
    package var until: Moment
    /// When any log had such a line for the first time, as far as is known.
    package var firstAt: Moment

    package init(id: UInt32, source: String, level: LogLine.Level, example: String, at: Moment, firstAt: Moment) {
        self.example = example
        self.id = id
        self.source = source
        self.level = level
        self.firstAt = firstAt
        from = at
        until = at
    }

    package var span: ClosedRange<Moment> { from...max(from, until) }

    fileprivate var bounded: LogPattern {
        var result = self
        result.count = count.clamped(to: Bounds.count)
        result.from = from.bounded
        result.until = until.bounded
        result.firstAt = firstAt.bounded
        return result
    }
}

/// All series of a `/metrics` page, by their names with labels. A series whose figure is 0 is left out.
package struct SeriesSample: Hashable, Sendable {
    package static let largestValue = 1e15

    /// The growth of each counter since the reading before.
    package var growth: [String: Double]
    /// The value of each gauge.
    package var levels: [String: Double]
    /// The number of series beyond the limit for one page.
    package var omittedCount = 0

    package init(growth: [String: Double] = [:], levels: [String: Double] = [:]) {
        self.growth = growth
        self.levels = levels
    }
}
