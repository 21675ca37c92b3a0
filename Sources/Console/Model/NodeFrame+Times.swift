@_exported import QuarterdeckFrames

// The times of the engine's reports, in the console's types.

extension NodeFrame {
    package var at: Moment {
        get { Moment(microseconds: atMicroseconds) }
        set { atMicroseconds = newValue.microseconds }
    }
}

extension NodeFrame.Timer {
    package var left: TimeSpan {
        get { .microseconds(leftMicroseconds) }
        set { leftMicroseconds = newValue.microseconds }
    }
}

extension ClusterTime {
    /// The time for which slow motion holds a message.
    package static let travel = TimeSpan.microseconds(travelMicroseconds)

    package var at: Moment { Moment(microseconds: atMicroseconds) }
}

extension ClusterTime.Flight {
    package var left: TimeSpan { .microseconds(leftMicroseconds) }
}

extension ClusterTime.Mode {
    /// The time that passes on the nodes' clocks during a real span.
    package func nodeTime(in real: TimeSpan) -> TimeSpan { .microseconds(nodeMicroseconds(in: real.microseconds)) }
}
