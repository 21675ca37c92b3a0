/// Two calls that the observer sent to a member at the same moment. Their difference is the time for consensus.
public struct MemberTiming: Hashable, Codable, Sendable {
    package var node: MemberID
    package var at: Moment
    /// Its own list of members, which needs neither consensus nor disk.
    package var localMicroseconds: Int
    /// A linearizable read. nil: the member does not lead, or has not answered.
    package var readMicroseconds: Int?

    package init(node: MemberID, at: Moment, localMicroseconds: Int, readMicroseconds: Int?) {
        (self.node, self.at) = (node, at)
        (self.localMicroseconds, self.readMicroseconds) = (localMicroseconds, readMicroseconds)
    }

    package var local: TimeSpan { .microseconds(Int64(localMicroseconds)) }
    package var read: TimeSpan? { readMicroseconds.map { .microseconds(Int64($0)) } }

    var bounded: MemberTiming {
        MemberTiming(
            node: node, at: at.bounded, localMicroseconds: localMicroseconds.clamped(to: Bounds.count),
            readMicroseconds: readMicroseconds?.clamped(to: Bounds.count))
    }
}
