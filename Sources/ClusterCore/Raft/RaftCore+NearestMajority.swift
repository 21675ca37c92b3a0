import Base

// Between members that are close to each other, sending and receiving take most of a read's time. So a lone round goes only to as many voters as a majority needs.
// This changes who is asked, not how the answers are counted. If a voter is silent, the others are asked a little later.
extension RaftCore {
    /// With the default heartbeat interval, 1 ms. Beyond it a message costs little, compared with the wait.
    private var nearRoundTrip: TimeSpan { options.heartbeatInterval / 100 }
    /// With the default heartbeat interval, 5 ms.
    private var patienceWithNearest: TimeSpan { options.heartbeatInterval / 20 }

    /// - Returns: false if nothing was sent, and all voters must be asked.
    mutating func askNearestMajority(_ round: ReadRound, _ now: Instant, _ effects: inout [RaftEffect]) -> Bool {
        guard lead.rounds.count == 1, !configuration.isJoint, configuration.isVoter(id) else { return false }
        var near: [(place: Int, roundTrip: TimeSpan)] = []
        for (place, peer) in lead.peers.enumerated() where configuration.isVoter(peer.id) && peer.ackedRound >= peer.askedRound {
            if let roundTrip = peer.roundTrip, roundTrip <= nearRoundTrip { near.append((place, roundTrip)) }
        }
        let needed = Quorum.size(of: configuration.voters.count) - 1
        guard near.count >= needed else { return false }
        near.sort { $0.roundTrip < $1.roundTrip }
        for peer in near.prefix(needed) { sendHeartbeat(round, toPeerAt: peer.place, &effects) }
        lead.askOthersAt = now + patienceWithNearest
        return true
    }

    mutating func askOtherVoters(_ now: Instant, _ effects: inout [RaftEffect]) {
        guard now >= lead.askOthersAt else { return }
        lead.askOthersAt = .distantFuture
        guard let round = lead.rounds.last?.round else { return }
        if planted(.trustsSilentNearestVoters) {
            for place in lead.peers.indices where lead.peers[place].askedRound == round { lead.peers[place].ackedRound = round }
            return confirmReads(&effects)
        }
        for place in lead.peers.indices where lead.peers[place].isVoter && lead.peers[place].askedRound < round { sendHeartbeat(round, toPeerAt: place, &effects) }
    }
}
