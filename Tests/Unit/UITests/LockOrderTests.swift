import Base
import Testing

@testable import QuarterdeckMonitoring

@Suite struct LockOrderTests {
    private typealias Claim = LockOrder.Claim

    /// Plays the claims one after another, the oldest first.
    private struct PlainLock {
        var holder: Int?
        var waiters: [Int] = []
        /// A request is first in line, and only the server can give it the lock.
        private var isReserved = false

        init(_ claims: [Claim]) {
            var line: [Int] = []
            for (index, claim) in claims.enumerated() {
                switch claim.kind {
                case .singleKey, .granted:
                    holder = claim.isAlive ? index : nil
                    isReserved = false
                case .queued where claim.isAlive:
                    line.append(index)
                    if holder == nil, !isReserved { holder = index }
                case .requested where claim.isAlive:
                    line.append(index)
                    isReserved = true
                case .queued, .requested: break
                }
            }
            waiters = line.filter { $0 != holder }
        }
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func theRuleAgreesWithAPlainLock(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<200 {
            let claims: [Claim] = (0..<Int64.random(in: 0...7, using: &random)).map { age in
                let kind = Claim.Kind.allCases.randomElement(using: &random) ?? .queued
                let revision: Revision? = random.next() % 4 == 0 ? nil : Revision(age + 1)
                return Claim(kind, revision: revision, isAlive: random.next() % 3 != 0)
            }
            // The claims that have a revision may arrive in any order.
            var arrival = Array(claims.indices)
            let known = arrival.filter { claims[$0].revision != nil }
            for (place, index) in zip(known, known.shuffled(using: &random)) { arrival[place] = index }

            let order = LockOrder(arrival.map { claims[$0] })
            let model = PlainLock(claims)
            #expect(order.holder.map { arrival[$0] } == model.holder, "\(claims)")
            #expect(order.waiters.map { arrival[$0] } == model.waiters, "\(claims)")
        }
    }

    @Test func keysOfOneTransactionHaveOneHolder() {
        let order = LockOrder(createRevisions: [9, 5, 5])
        #expect(order.holder == 1 && order.waiters == [2, 0])
    }

    @Test func aClaimWithoutALeaseIsSkipped() {
        let order = LockOrder([Claim(.queued, revision: 2), Claim(.queued, revision: 1, isAlive: false)])
        #expect(order.holder == 0 && order.skipped == [1] && order.waiters.isEmpty)
    }
}
