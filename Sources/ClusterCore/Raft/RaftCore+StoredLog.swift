import Base

/// A leader's read of its log's files. A peer has at most one.
struct PeerRead: Sendable {
    let peer: MemberID
    let request: LogRead
    /// nil until the shell has answered. Empty if the read failed.
    var entries: [Entry]?
}

// A leader serves a peer that is behind the entries in memory from the log's files. The core asks, and the shell reads
// on another thread.
extension RaftCore {
    /// Retention works in steps of this part of `maxStoredBytes`.
    private static let piecesInLimit = 1024

    // MARK: The shell's side

    /// The reads that the flushes since the last call have asked for. Each must end in one `finishLogRead`.
    package mutating func takeLogReads() -> [LogRead] {
        guard !logReads.isEmpty else { return [] }
        defer { logReads = [] }
        return logReads
    }

    /// Takes the result of a read. The next flush sends it.
    /// - Parameter entries: empty if the read failed. The peer then gets a snapshot.
    package mutating func finishLogRead(_ read: LogRead, entries: [Entry]) {
        // The leadership may have ended since.
        guard let place = lead.reads.firstIndex(where: { $0.request == read }) else { return }
        lead.reads[place].entries = entries
    }

    /// The index up to which the files may drop entries. nil if there is no news since the last call.
    package mutating func takeLogRelease() -> LogIndex? {
        guard isReleaseDue else { return nil }
        isReleaseDue = false
        return oldestPosition.index > .zero ? oldestPosition.index : nil
    }

    /// The shell has dropped the entries up to `index` from the files. The store has them durably.
    package mutating func forgetStored(through index: LogIndex) {
        onCompact(upTo: index)
        stored.drop(through: index, toFit: 0)
        // A peer that needed them holds nothing back any more.
        trimStored()
    }

    /// The entry before the first one that this member can send.
    package var oldestPosition: LogPosition { stored.start }

    // MARK: Memory and files together

    func knownTerm(at index: LogIndex) -> Term? { log.term(at: index) ?? stored.term(at: index) }

    func lastKnownIndex(withTermAtMost term: Term, upTo index: LogIndex) -> LogIndex {
        let inMemory = log.lastIndex(withTermAtMost: term, upTo: index)
        guard inMemory < log.start.index else { return inMemory }
        return stored.lastIndex(withTermAtMost: term, upTo: index)
    }

    /// Where to probe a peer whose snapshot has ended without a reply. The files keep the entries after the probe.
    func probeAfterSnapshot(peerAt i: Int) -> LogIndex {
        max(lead.peers[i].covered, stored.start.index).next
    }

    // MARK: Sending

    /// Sends the result of the peer's read if there is one, and asks for the next read if the window has room.
    /// - Returns: whether an append was sent.
    mutating func sendStored(toPeerAt i: Int, _ effects: inout [RaftEffect]) -> Bool {
        let peer = lead.peers[i].id
        var didSend = false
        if let place = lead.reads.firstIndex(where: { $0.peer == peer }) {
            guard let entries = lead.reads[place].entries else { return false }
            // The peer's position may have changed during the read.
            if lead.reads.remove(at: place).request.from == lead.peers[i].next {
                didSend = sendRead(entries, toPeerAt: i, &effects)
                guard didSend else { return false }
            }
        }
        let next = lead.peers[i].next
        let maxBytes = min(options.maxAppendBytes, inflightLimitBytes)
        guard next < log.firstIndex, lead.peers[i].inflight.count < options.maxInflightMessages,
            lead.peers[i].inflight.bytes + maxBytes <= inflightLimitBytes
        else { return didSend }
        lastLogRead += 1
        let request = LogRead(number: lastLogRead, from: next, through: log.start.index, maxBytes: maxBytes)
        lead.reads.append(PeerRead(peer: peer, request: request))
        logReads.append(request)
        return didSend
    }

    /// - Returns: false if the entries are not the ones asked for. The peer then gets a snapshot.
    private mutating func sendRead(_ entries: [Entry], toPeerAt i: Int, _ effects: inout [RaftEffect]) -> Bool {
        let before = lead.peers[i].next.previous
        // Index and term identify an entry (Raft §5.3), so an overwritten one cannot pass.
        let areRight = entries.enumerated().allSatisfy { offset, entry in
            entry.index == before.advanced(by: offset + 1) && entry.term == knownTerm(at: entry.index)
        }
        guard areRight, let last = entries.last, let term = knownTerm(at: before) else {
            startSnapshot(forPeerAt: i, &effects)
            return false
        }
        lead.peers[i].next = last.index.next
        lead.peers[i].inflight.add(last: last.index, bytes: entries.reduce(0) { $0 + $1.cost })
        lead.peers[i].toldCommit = commit
        let previous = LogPosition(index: before, term: term)
        send(.append(previous: previous, entries: entries, commit: commit), to: lead.peers[i].id, &effects)
        return true
    }

    // MARK: Retention

    /// Drops applied entries from memory. The files still have them.
    mutating func dropFromMemory(through index: LogIndex) {
        guard index > log.start.index else { return }
        noteStored(through: index)
        let before = log.bytes
        log.dropPrefix(through: index)
        appliedBytes -= before - log.bytes
    }

    private mutating func noteStored(through end: LogIndex) {
        let pieceBytes = options.maxStoredBytes / Self.piecesInLimit
        var index = log.start.index
        while index < end {
            let term = log.term(at: index.next)!
            var bytes = 0
            repeat {
                index = index.next
                bytes += log.cost(at: index) + StoredLog.recordOverheadBytes
            } while index < end && bytes < pieceBytes && log.term(at: index.next) == term
            stored.extend(to: LogPosition(index: index, term: term), bytes: bytes, pieceBytes: pieceBytes)
        }
    }

    /// Keeps the applied entries in memory within `maxCachedBytes`.
    mutating func trimMemory() {
        guard appliedBytes > options.maxCachedBytes else { return }
        var index = log.start.index
        var bytes = appliedBytes
        while bytes > options.maxCachedBytes, index < min(applied, durable) {
            index = index.next
            bytes -= log.cost(at: index)
            if index <= compacted { compactedBytes -= log.cost(at: index) }
        }
        dropFromMemory(through: index)
    }

    /// Gives up the stored entries that exceed the limit, and those that are older than the standing tail and that no
    /// peer needs. Entries that are not durable in the store always stay.
    mutating func trimStored() {
        let before = stored.start
        let inMemory = log.bytes + log.count * StoredLog.recordOverheadBytes
        let durableInStore = compacted
        stored.drop(through: durableInStore, toFit: options.maxStoredBytes - inMemory)
        let unneeded = min(durableInStore, oldestNeed ?? durableInStore)
        let standing = configuration.isAlone ? 0 : options.keptStoredBytes - inMemory
        stored.drop(through: unneeded, keeping: standing)
        if oldestPosition != before { isReleaseDue = true }
    }

    /// Peers need the entries after this index, whether they are connected or not. A peer whose next entry is gone
    /// already does not count: it needs a snapshot in any case.
    private var oldestNeed: LogIndex? {
        let oldest = oldestPosition.index
        var need: LogIndex?
        for peer in lead.peers {
            // A peer that has acknowledged nothing in this term may need all that this member had at its election.
            let isUnknown = peer.phase == .probe && peer.match == .zero && lead.oldestAtElection >= oldest
            let covered = isUnknown ? lead.oldestAtElection : peer.covered
            if covered >= oldest { need = min(need ?? covered, covered) }
        }
        return need
    }
}
