import Base
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// The open watches of a session: those of the Watch view, and those of the key tree.
final class WatchCommands: SessionPart {
    private struct State {
        var pumps: [WatchID: (pump: WatchPump, task: ChildTask<Void>)] = [:]
        var following: ChildTask<Void>?
    }

    let context: SessionContext
    private let state = Mutex(State())

    init(_ context: SessionContext) { self.context = context }

    func start() {
        scope.onChange { [weak self] access in
            self?.mailbox.post(.access(access))
            self?.restartFollowing()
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

    func setFollowsKeys(_ isOn: Bool) {
        state.withLock { state in
            if isOn { state.following = state.following ?? follow() } else { state.following.take()?.cancel() }
        }
    }

    /// Opens all watches again, in a new history.
    func restart(after revision: Revision) {
        state.withLock { state in
            for (id, old) in state.pumps { open(id, old.pump.target, from: revision + 1, &state) }
        }
        restartFollowing()
    }

    func memberLost(_ member: MemberID) {
        for pump in state.withLock({ $0.pumps.values.map(\.pump) }) { pump.memberLost(member) }
    }

    private func restartFollowing() {
        state.withLock { state in
            guard let old = state.following else { return }
            old.cancel()
            state.following = follow()
        }
    }

    private func follow() -> ChildTask<Void> { tasks.start { [context] in await KeyFollowing(context: context).run() } }
}
