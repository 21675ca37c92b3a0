import Base

// The cost of a request, from the index alone. A step is one index entry that is visited or changed. Each estimate
// stops at its limit, so it costs no more than the work that it allows.

extension StoreSnapshot {
    /// A compare of a value reads and verifies the value. That takes about as long as this many compares of numbers.
    private static let stepsPerValue = 32

    /// Any number above `limit` means "more".
    package func steps(of request: RangeRequest, limit: Int) -> Int {
        if request.rangeEnd.isEmpty { return 1 }
        let bounds = KeyBounds(request.range)
        guard request.revision.rawValue <= 0 || request.revision == revision else {
            return 1 + index.entryCount(in: bounds, limit: limit)
        }
        if request.countOnly { return 1 }
        let live = index.liveCount(in: bounds)
        return 1 + (request.isInKeyOrder && !request.hasFilter ? min(live, request.fetchLimit ?? .max) : live)
    }

    /// Of a transaction that only reads, whichever branch it takes.
    package func steps(of request: TxnRequest, limit: Int) -> Int {
        var sum = compareSteps(of: request)
        for case .range(let range) in request.success + request.failure where sum <= limit {
            sum += steps(of: range, limit: limit - sum)
        }
        return sum
    }

    /// The most that the compares of a transaction can take, those of nested ones included.
    package func compareSteps(of request: TxnRequest) -> Int {
        func steps(_ ops: [RequestOp]) -> Int {
            ops.reduce(0) { sum, op in
                guard case .txn(let nested) = op else { return sum }
                return sum + compareSteps(of: nested)
            }
        }
        let own = request.compare.reduce(0) { sum, compare in
            let keys = compare.rangeEnd.isEmpty ? 1 : 1 + index.liveCount(in: KeyBounds(compare.range))
            return sum + keys * (compare.target == .value ? StoreSnapshot.stepsPerValue : 1)
        }
        return own + max(steps(request.success), steps(request.failure))
    }
}

/// What applying a write takes.
package struct WriteCost {
    package var steps = 0
    /// It may read a value that is not in memory, and so wait for the disk.
    package var readsBackend = false

    package init(steps: Int = 0, readsBackend: Bool = false) {
        self.steps = steps
        self.readsBackend = readsBackend
    }
}

extension KeyValueStore {
    /// The most steps that `apply` and the watchers' events can take, whichever branches a transaction takes. Bytes are
    /// not predicted: `pendingBytes` counts them as they are made.
    package func cost(of request: WriteRequest, watchers hub: WatchHub) -> WriteCost {
        var cost = WriteCost()
        switch request {
        case .put(let put): add(put, hub, to: &cost)
        case .deleteRange(let delete): add(delete, hub, to: &cost)
        case .txn(let txn): add(txn, hub, to: &cost)
        }
        return cost
    }

    private func add(_ put: PutRequest, _ hub: WatchHub, to cost: inout WriteCost) {
        cost.steps += 1
        if put.ignoreValue || needsPrevious(of: put.key, hub) { cost.readsBackend = true }
    }

    private func add(_ delete: DeleteRangeRequest, _ hub: WatchHub, to cost: inout WriteCost) {
        if delete.rangeEnd.isEmpty {
            cost.steps += 1
            if needsPrevious(of: delete.key, hub) { cost.readsBackend = true }
        } else {
            cost.steps += 1 + index.liveCount(in: KeyBounds(delete.range))
            if hub.hasWatchersOfPrevious { cost.readsBackend = true }
        }
    }

    private func add(_ txn: TxnRequest, _ hub: WatchHub, to cost: inout WriteCost) {
        for compare in txn.compare {
            cost.steps += compare.rangeEnd.isEmpty ? 1 : 1 + index.liveCount(in: KeyBounds(compare.range))
            if compare.target == .value, !compare.rangeEnd.isEmpty || isOnDisk(compare.key) { cost.readsBackend = true }
        }
        for op in txn.success { add(op, hub, to: &cost) }
        for op in txn.failure { add(op, hub, to: &cost) }
    }

    private func add(_ op: RequestOp, _ hub: WatchHub, to cost: inout WriteCost) {
        switch op {
        case .none, .range: cost.steps += 1
        case .put(let put): add(put, hub, to: &cost)
        case .deleteRange(let delete): add(delete, hub, to: &cost)
        case .txn(let nested): add(nested, hub, to: &cost)
        }
    }

    private func needsPrevious(of key: [UInt8], _ hub: WatchHub) -> Bool {
        hub.hasWatchersOfPrevious && isOnDisk(key) && hub.wantsPrevious(of: Key(key))
    }

    /// The key is alive, and its value has left memory.
    private func isOnDisk(_ key: [UInt8]) -> Bool {
        guard let entry = index.find(key), entry.isLive else { return false }
        return overlay.first.map { entry.latest < $0 } ?? true
    }
}

extension TxnRequest {
    /// Whether a compare names a range of keys, here or in a nested transaction.
    package var comparesRanges: Bool {
        func nested(_ op: RequestOp) -> Bool { if case .txn(let txn) = op { txn.comparesRanges } else { false } }
        return compare.contains { !$0.rangeEnd.isEmpty } || success.contains(where: nested)
            || failure.contains(where: nested)
    }

    /// The most puts with ignore_value that can run. Each copies a value that the request does not contain.
    package var copiedValues: Int {
        func count(_ ops: [RequestOp]) -> Int {
            ops.reduce(0) { sum, op in
                switch op {
                case .put(let put): sum + (put.ignoreValue ? 1 : 0)
                case .txn(let nested): sum + nested.copiedValues
                case .none, .range, .deleteRange: sum
                }
            }
        }
        return max(count(success), count(failure))
    }
}
