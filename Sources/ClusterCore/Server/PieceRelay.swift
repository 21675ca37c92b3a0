import QuarterdeckPlatform

/// Runs `read` here, and on a thread of its own `take` with each piece that it hands on, in order. Returns when both are done.
func relayAtOnce<Piece: Sendable>(_ read: (_ handOn: (Piece) -> Void) -> Void, _ take: @escaping (Piece) -> Void) {
    let queue = PieceQueue<Piece>()
    doAtOnce(
        { while let piece = queue.next() { take(piece) } },
        {
            read(queue.add)
            queue.close()
        })
}

/// Pieces between two threads. Whoever is much faster waits for the other, so that few are in memory.
private final class PieceQueue<Piece: Sendable>: @unchecked Sendable {
    // @unchecked: all is only touched under `condition`'s lock.
    private let condition = ThreadCondition()
    private var pieces: [Piece] = []
    private var isClosed = false
    private static var mostPieces: Int { 8 }

    func add(_ piece: Piece) {
        condition.lock()
        while pieces.count >= PieceQueue.mostPieces { condition.wait() }
        pieces.append(piece)
        condition.signal()
        condition.unlock()
    }

    func close() {
        condition.lock()
        isClosed = true
        condition.signal()
        condition.unlock()
    }

    /// nil: that was all.
    func next() -> Piece? {
        condition.lock()
        defer { condition.unlock() }
        while pieces.isEmpty, !isClosed { condition.wait() }
        guard !pieces.isEmpty else { return nil }
        let wasFull = pieces.count == PieceQueue.mostPieces
        let piece = pieces.removeFirst()
        if wasFull { condition.signal() }
        return piece
    }
}
