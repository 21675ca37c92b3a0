import NIOConcurrencyHelpers
import QuarterdeckFaults

/// The active faults of `EmbeddedCluster.fault(_:)`, and the timers that end them.
final class PhrasedFaults: Sendable {
    private struct State {
        /// `phrase` counts the phrases. The latest one that names a fault decides when it ends.
        var active: [(number: Int, fault: Fault, phrase: Int)] = []
        var lastPhrase = 0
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

    func faults(ofPhrase phrase: Int) -> [Fault] {
        state.withLockedValue { $0.active.filter { $0.phrase == phrase }.map(\.fault) }
    }

    /// Returns the number of the phrase.
    func add(_ faults: [Fault]) -> Int {
        state.withLockedValue { state in
            state.last = faults
            state.lastPhrase += 1
            for index in state.active.indices where faults.contains(state.active[index].fault) {
                state.active[index].phrase = state.lastPhrase
            }
            for fault in faults where !state.active.contains(where: { $0.fault == fault }) {
                state.lastNumber += 1
                state.active.append((state.lastNumber, fault, state.lastPhrase))
            }
            return state.lastPhrase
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
