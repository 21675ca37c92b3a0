import NIOConcurrencyHelpers
import QuarterdeckFaults

/// The active faults of `EmbeddedCluster.fault(_:)`, and the timers that end them.
final class PhrasedFaults: Sendable {
    private struct State {
        var active: [(number: Int, fault: Fault)] = []
        var lastNumber = 0
        /// The faults of the latest phrase.
        var last: [Fault] = []
        /// nil: the cluster is stopping.
        var timers: [Task<Void, Never>]? = []
    }

    private let state = NIOLockedValueBox(State())

    var faults: [Fault] { faults(.all) }

    func faults(_ healing: FaultHealing) -> [Fault] {
        state.withLockedValue { state in
            state.active.filter { healing.includes($0.fault, number: $0.number, last: state.last) }.map(\.fault)
        }
    }

    func add(_ faults: [Fault]) {
        state.withLockedValue { state in
            state.last = faults
            for fault in faults where !state.active.contains(where: { $0.fault == fault }) {
                state.lastNumber += 1
                state.active.append((state.lastNumber, fault))
            }
        }
    }

    /// Returns the faults that were active.
    @discardableResult
    func remove(where isOver: (Fault) -> Bool) -> [Fault] {
        state.withLockedValue { state in
            defer { state.active.removeAll { isOver($0.fault) } }
            return state.active.map(\.fault).filter(isOver)
        }
    }

    func schedule(after delay: Duration, _ work: @escaping @Sendable () async -> Void) {
        state.withLockedValue { state in
            state.timers?.append(Task { if (try? await Task.sleep(for: delay)) != nil { await work() } })
        }
    }

    /// Returns when no timer runs any more.
    func close() async {
        let timers = state.withLockedValue { $0.timers.take() } ?? []
        for timer in timers { timer.cancel() }
        for timer in timers { await timer.value }
    }
}
