import QuarterdeckModel

/// Computes the state of a member's connections to the other members from its metrics.
struct PeerContacts: Sendable {
    /// With an older page for comparison, new data may have arrived long ago.
    private static let recentMilliseconds: Int64 = 6_000

    private var before: [MemberID: Double] = [:]
    private var readAt: Moment?
    /// The last known arrival of data from each peer, or the time of the first page with that peer.
    private var arrivals: [MemberID: Moment] = [:]

    mutating func read(_ page: MetricsReading, at now: Moment) -> [PeerContact] {
        let peers = Set(page.connectedPeers.keys).union(page.receivedBytes.keys).subtracting([page.member].compactMap(\.self))
        let isRecent = readAt.map { (0...PeerContacts.recentMilliseconds).contains(now.since($0).milliseconds) } ?? false
        let last = readAt
        defer {
            before = Dictionary(uniqueKeysWithValues: peers.map { ($0, page.receivedBytes[$0] ?? 0) })
            readAt = now
        }
        return peers.sorted().map { peer in
            let bytes = page.receivedBytes[peer] ?? 0
            var quiet: Int64?
            // A restarted process counts from zero. After a clock was set back, nothing can be measured.
            if let old = before[peer], let arrival = arrivals[peer], bytes >= old, arrival <= now {
                if bytes > old { arrivals[peer] = now }
                quiet = bytes == old ? now.since(arrival).milliseconds : isRecent ? 0 : nil
            } else {
                arrivals[peer] = now
            }
            return PeerContact(id: peer, isConnected: page.connectedPeers[peer], quietMilliseconds: quiet, comparedWith: last, at: now)
        }
    }
}
