import Client
import Synchronization

// The checkout writes orders, at a rate that it reads from its configuration.
extension Shop {
    static let rateKey = "/shop/config/prod/checkout/rate"
    /// Orders a second.
    static let defaultRate = 2.0
    /// With this limit, at most 6,000 orders exist at a time.
    static let highestRate = 200.0

    var ordersPrefix: String { "/shop/orders/\(runID)-" }

    func checkout() async {
        let checkout = Checkout(shop: self)
        async let following: Void = retrying("following the rate", checkout.followRate)
        await retrying("writing orders", checkout.writeOrders)
        await following
        await checkout.revokeLeases()
    }

    /// nil: the text is not a rate.
    static func rate(_ text: String) -> Double? {
        let words = text.split(whereSeparator: \.isWhitespace)
        guard words.count == 1, let rate = Double(words[0]), rate >= 0 else { return nil }
        return min(rate, highestRate)
    }
}

private final class Checkout: Sendable {
    /// Six leases live at a time, and more after a failover, which renews them all.
    private static let rememberedLeases = 24

    private let shop: Shop
    private let leases = Mutex<[LeaseID]>([])
    private let rate = Mutex(0.0)
    private let lastOrder = Atomic(0)

    init(shop: Shop) { self.shop = shop }

    /// `follow` returns the current value, and then each change. It continues after failovers and compactions.
    func followRate() async throws {
        var lastValid = Shop.defaultRate
        for try await settings in shop.client.follow(.single(Key(Shop.rateKey))) {
            let wanted = settings[Shop.rateKey].map { Shop.rate($0.valueText) } ?? Shop.defaultRate
            lastValid = wanted ?? lastValid
            rate.withLock { $0 = lastValid }
            guard !settings.changes.isEmpty else { continue }
            let remark = wanted == nil ? "the rate must be a number from 0 to \(Int(Shop.highestRate)); still " : ""
            shop.log("\(remark)writing \(lastValid) orders a second")
        }
    }

    /// The orders of five seconds share a lease that is never renewed, so etcd deletes them after half a minute.
    func writeOrders() async throws {
        var lease = LeaseID.none
        let clock: ClientClock = shop.clock
        var leaseUsableUntil: Duration = clock.uptime
        var tick: Duration = clock.uptime
        var ordersDue = 0.0
        while true {
            // Missed ticks are dropped, so that no burst follows an outage.
            tick = max(tick + .milliseconds(100), clock.uptime)
            try await clock.sleep(for: tick - clock.uptime)
            ordersDue += rate.withLock { $0 } / 10
            let count = Int(ordersDue)
            guard count > 0 else { continue }
            ordersDue -= Double(count)
            if leaseUsableUntil <= clock.uptime {
                lease = try await shop.client.grantLease(ttlSeconds: 30).id
                leases.withLock { $0 = $0.suffix(Self.rememberedLeases - 1) + [lease] }
                leaseUsableUntil = clock.uptime + .seconds(5)
            }
            // Concurrent writes share a sync of the log, so a slow disk can keep the rate.
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<count { group.addTask { [lease] in try await self.writeOrder(lease: lease) } }
            }
        }
    }

    /// Removes the orders at a clean stop. The client sends a revocation even from a cancelled task.
    func revokeLeases() async {
        await withDiscardingTaskGroup { group in
            for lease in leases.withLock({ $0 }) {
                group.addTask { _ = try? await self.shop.client.revokeLease(lease) }
            }
        }
    }

    private func writeOrder(lease: LeaseID) async throws {
        let number = String(lastOrder.add(1, ordering: .relaxed).newValue)
        let key = shop.ordersPrefix + String(repeating: "0", count: max(0, 8 - number.count)) + number
        let (item, cents) = Shop.prices.randomElement()!
        let count = Int.random(in: 1...3)
        let order = #"{"item":"\#(item)","count":\#(count),"cents":\#(count * cents)}"#
        // A write that a node has passed on to a dead leader is lost, and only its time limit ends the wait.
        try await shop.client.put(key, order, lease: lease, options: CallOptions(timeout: .seconds(2)))
    }
}
