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
    package var at: Moment { Moment(microseconds: atMicroseconds) }

    /// The time that passes on the nodes' clocks during a real span.
    package func nodeTime(in real: TimeSpan) -> TimeSpan { .microseconds(nodeMicroseconds(in: real.microseconds)) }
}

extension ClusterTime.Flight {
    package var left: TimeSpan { .microseconds(leftMicroseconds) }
    /// The time for which slow motion holds its message. In recordings of 1.1.0, votes take 50 ms like all others.
    package var travel: TimeSpan {
        let usual: TimeSpan = .microseconds(ClusterTime.travelMicroseconds(of: message))
        return left > usual ? .milliseconds(50) : usual
    }
}
