import Base
import QuarterdeckModel

/// Finds a standby that has done the work of a lock's holder without having the lock.
///
/// The old holder's late writes are left to the step `lock`: here it cannot know yet that its lease is gone.
struct RoleJudge {
    let habits: Habits
    let situation: Situation

    func finding(in trace: CallTrace) -> Finding? {
        guard habits.residents.count > 1, !situation.isCalm, let holder = habits.holders.first, let lock = holder.lock
        else { return nil }
        let recent = trace.calls(endedSince: situation.since - 2 * habits.longestPause - 2_000).filter {
            !$0.writes.isEmpty
        }
        func family(_ call: TracedCall) -> Key? { call.subject.map(habits.families.family) }
        let work = habits.writes.filter { habit in
            let last = recent.last { $0.ended < situation.since && family($0) == habit.kind.family }
            return habit.workers == 1 && last?.process == holder.process
        }.map(\.kind.family)
        // A place in the queue may have become the first one, unless its lease was gone.
        var entitled = Set([holder.process])
        for place in habits.registrations where place.lock?.name == lock.name {
            if !situation.revokedLeases.contains(place.lease) { entitled.insert(place.process) }
        }
        for call in recent where call.ended >= situation.since && habits.residents.contains(call.process) {
            if call.writes.contains(where: { !$0.isDelete && lock.range.contains($0.range.start) }) {
                entitled.insert(call.process)
            }
            guard !entitled.contains(call.process), family(call).map(work.contains) == true,
                let write = WriteJudge.work(in: [call], under: lock).first(where: { !$0.isFenced })
            else { continue }
            let name = trace.name(of: .process(call.process))
            let seen =
                "\(name) was a standby, and wrote \(Format.text(write.key)) without having \(Format.text(lock.name))"
            return .failure(seen, "After a campaign, check that your own key still exists. " + Advice.fence)
        }
        return nil
    }
}

extension Habits {
    /// For each lock, the registration with its oldest key.
    var holders: [Registration] {
        let places = registrations.compactMap { place in place.lock.map { (place: place, lock: $0) } }
        return places.sorted { $0.lock.revision < $1.lock.revision }.uniqued(by: \.lock.name).map(\.place)
    }
}
