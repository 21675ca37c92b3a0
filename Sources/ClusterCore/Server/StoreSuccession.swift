import NIOConcurrencyHelpers
import Replica
import Store

/// The store in use, and those that arrive as snapshots from a leader. Each has a file with a higher number than the
/// one before. Thread-safe.
final class StoreSuccession: Sendable {
    private struct Numbers {
        var current: UInt64
        var last: UInt64
        var incoming: [ObjectIdentifier: UInt64] = [:]
    }

    let stores: StoreDirectory
    private let numbers: NIOLockedValueBox<Numbers>

    init(_ stores: StoreDirectory, current: UInt64) {
        self.stores = stores
        numbers = NIOLockedValueBox(Numbers(current: current, last: current))
    }

    var current: UInt64 { numbers.withLockedValue { $0.current } }

    /// Creates the store for a snapshot. It must end in `discard`, or in a `succeed` that returns true.
    @Sendable func begin() throws -> (backend: any Backend, discard: @Sendable () -> Void) {
        let number = numbers.withLockedValue { numbers in
            numbers.last += 1
            return numbers.last
        }
        let backend: any Backend
        do {
            backend = try stores.open(number)
        } catch {
            stores.remove(number)
            throw error
        }
        numbers.withLockedValue { $0.incoming[ObjectIdentifier(backend)] = number }
        let discard: @Sendable () -> Void = { [self] in
            numbers.withLockedValue { $0.incoming = $0.incoming.filter { $0.value != number } }
            stores.remove(number)
        }
        return (backend, discard)
    }

    /// Makes an incoming store the current one.
    /// - Returns: false if a store that began later has overtaken it. Its file may be gone then.
    func succeed(by backend: any Backend) -> Bool {
        numbers.withLockedValue { numbers in
            guard let number = numbers.incoming.removeValue(forKey: ObjectIdentifier(backend)), number > numbers.current
            else { return false }
            numbers.current = number
            return true
        }
    }
}
