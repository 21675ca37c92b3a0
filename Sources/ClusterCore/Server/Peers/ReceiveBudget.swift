import NIOCore

/// Counts the bytes that the peer connections have received and cannot pass on yet. Confined to the replica loop.
struct ReceiveBudget {
    /// Two frames of the largest size. A healthy peer has at most one append of about 1 MiB incomplete.
    var limitBytes = 2 * (PeerFrame.maxPayload + PeerFrame.headerSize)
    private(set) var bytes = 0
    /// Only the connections that hold something.
    private var holders: [(channel: any Channel, bytes: Int)] = []

    /// - Returns: the connection that holds most, if the total is beyond the limit. The caller must close it.
    mutating func set(_ held: Int, for channel: any Channel) -> (any Channel)? {
        release(channel)
        // A connection that was closed during its read has been released already.
        guard held > 0, channel.isActive else { return nil }
        holders.append((channel, held))
        bytes += held
        guard bytes > limitBytes, let largest = holders.max(by: { $0.bytes < $1.bytes })?.channel else { return nil }
        release(largest)
        return largest
    }

    mutating func release(_ channel: any Channel) {
        guard let place = holders.firstIndex(where: { $0.channel === channel }) else { return }
        bytes -= holders.remove(at: place).bytes
    }
}
