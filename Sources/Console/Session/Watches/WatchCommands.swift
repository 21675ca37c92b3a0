import Base
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// The open watches of a session: those of the Watch view, and those of the key tree.
final class WatchCommands: SessionPart {
    private struct State {
        var pumps: [WatchID: (pump: WatchPump, task: ChildTask<Void>)] = [:]
        var following: ChildTask<Void>?
        var pollsScope = false
    }

    let context: SessionContext
    private let state = Mutex(State())

    init(_ context: SessionContext) { self.context = context }

    func start() {
        if scope.prefix != nil { mailbox.post(.access(scope.reported)) }
        scope.onChange { [weak self] access in
            self?.mailbox.post(.access(access))
            self?.context.retries.wakeAll()
        }
    }

    func open(_ id: WatchID, _ target: WatchTarget, from revision: Revision?) {
        state.withLock { open(id, target, from: revision, &$0) }
    }

    private func open(_ id: WatchID, _ target: WatchTarget, from revision: Revision?, _ state: inout State) {
        state.pumps[id]?.task.cancel()
        let pump = WatchPump(id: id, target: target, fromRevision: revision, context: context)
        state.pumps[id] = (pump, tasks.start { await pump.run() })
    }

    func close(_ id: WatchID) { state.withLock { $0.pumps.removeValue(forKey: id) }?.task.cancel() }

    func follow(_ ranges: [KeyBounds], after revision: Revision) {
        state.withLock { state in
            if !exchange(&state.pollsScope, with: true) { tasks.add { [scope] in await scope.poll() } }
            state.following.take()?.cancel()
            guard !ranges.isEmpty else { return }
            state.following = tasks.start { [context] in
                await KeyFollowing(context: context).run(ranges, after: revision)
            }
        }
    }

    /// Opens the watches of the Watch view again, in a new history. Keys reads its names first.
    func restart(after revision: Revision) {
        state.withLock { state in
            for (id, old) in state.pumps { open(id, old.pump.target, from: revision + 1, &state) }
        }
        scope.refresh()
    }

    func memberLost(_ member: MemberID) {
        for pump in state.withLock({ $0.pumps.values.map(\.pump) }) { pump.memberLost(member) }
    }
}
