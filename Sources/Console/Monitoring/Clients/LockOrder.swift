import Base

/// The one rule for the holder of a lock and the order of its waiters. Callers gather the claims on one lock from their
/// source: a ledger, the keys, or a trace of calls. The results are indices into those claims.
package struct LockOrder: Sendable {
    package struct Claim: Sendable {
        package enum Kind: CaseIterable, Sendable {
            /// A key `NAME/LEASE` in a queue. The oldest key holds the lock.
            case queued
            /// A write of the one key that all rivals try to create. It replaces the earlier writes.
            case singleKey
            /// A `Lock` or `Campaign` call that the server has not answered.
            case requested
            /// A `Lock` or `Campaign` call that has succeeded.
            case granted
        }

        let kind: Kind
        let revision: Revision?
        let isAlive: Bool

        /// - Parameters:
        ///   - revision: the revision that created its key. nil: only its place among the claims is known.
        ///   - isAlive: its lease exists, as far as the source knows.
        package init(_ kind: Kind, revision: Revision?, isAlive: Bool = true) {
            self.kind = kind
            self.revision = revision
            self.isAlive = isAlive
        }

        /// It has had the lock, so all earlier claims have lost it.
        fileprivate var hasAcquired: Bool { kind == .singleKey || kind == .granted }
    }

    /// nil: no claim is alive, or the next one still waits for the server.
    package let holder: Int?
    /// In the order of their turns. The rivals for a single key are not known.
    package let waiters: [Int]
    /// The claims that would be before the holder if their leases were alive.
    let skipped: [Int]

    /// - Parameter claims: in the order of their arrival, if it is known. Revisions overrule that order.
    package init(_ claims: [Claim]) {
        let order = Self.order(of: claims)
        let current = order[(order.lastIndex { claims[$0].hasAcquired } ?? 0)...]
        let first = current.first { claims[$0].isAlive }
        let holder = first.flatMap { claims[$0].kind == .requested ? nil : $0 }
        self.holder = holder
        waiters = order.filter { claims[$0].isAlive && !claims[$0].hasAcquired && $0 != holder }
        skipped = Array(current.prefix { $0 != first })
    }

    /// For keys that exist below `NAME/`.
    package init(createRevisions: [Revision]) {
        self.init(createRevisions.map { Claim(.queued, revision: $0) })
    }

    /// Sorts the claims that have a revision among themselves. The others keep their places.
    private static func order(of claims: [Claim]) -> [Int] {
        let known = claims.indices.compactMap { index in claims[index].revision.map { (revision: $0, index: index) } }
        var order = Array(claims.indices)
        for (place, claim) in zip(known, known.sorted(by: <)) { order[place.index] = claim.index }
        return order
    }
}
