import QuarterdeckModel
import QuarterdeckMonitoring

/// A repair of several steps, each of which may fail: freeing space, adding a member, replacing one.
///
/// It only decides: it gets the state of the cluster and the result of each step, and returns the next act. After a failure it waits for the person, and the steps
/// that are done stay on the screen.
package struct Procedure: Hashable, Sendable {
    enum Job: Hashable, Sendable {
        case compact(Revision)
        /// Never while another member is away, and the leader last.
        case defragment(MemberID)
        /// A member that is away has to work again. The operator does this.
        case recover(MemberID)
        case disarm(String)
        case remove(MemberID)
        case add(NewMember)
        /// Done by a person on its machine, until the cluster receives a message of the member.
        case start(NewMember)
        case promote(NewMember)
    }

    package enum Progress: Hashable, Sendable {
        case open
        case running(since: Moment)
        case done(String?)
        case failed(String)
        case skipped
    }

    package struct Step: Hashable, Sendable {
        var job: Job
        package var progress = Progress.open
    }

    package enum State: Hashable, Sendable {
        case running
        /// Stops when the step under way has ended.
        case stopping
        /// The person stopped it, or a step failed.
        case stopped
        case finished
    }

    /// Why it waits.
    struct Holdup: Hashable, Sendable {
        var reason: String
        /// The person may ignore it.
        var isOptional = false
    }

    package let title: String
    package private(set) var steps: [Step]
    package private(set) var state = State.running
    private(set) var holdup: Holdup?
    /// Holdups that the person ignores, by step.
    private var waived: Set<Job> = []
    /// Set after a temporary refusal. `refusals` counts these.
    private var notBefore: Moment?
    private var refusals = 0
    /// The names of the members at the beginning, since some are removed later.
    private let names: [MemberID: String]

    private static let retryDelay: TimeSpan = .seconds(1)
    private static let retryLimit = 30

    init(title: String, _ jobs: [Job], members: [MemberState] = []) {
        self.title = title
        names = Dictionary(members.map { ($0.id, $0.name) }, uniquingKeysWith: { first, _ in first })
        steps = jobs.map { Step(job: $0) }
    }

    /// The first step that is not done. nil: all are.
    var current: Int? {
        steps.firstIndex { step in
            switch step.progress {
            case .open, .running, .failed: true
            case .done, .skipped: false
            }
        }
    }

    package func text(_ step: Step) -> String { step.job.text { names[$0] ?? Format.hex($0) } }

    var isWorking: Bool { steps.contains { if case .running = $0.progress { true } else { false } } }
    /// It continues without the person.
    package var isOn: Bool { state == .running || state == .stopping }

    /// The act to carry out now. nil: a step is under way, something is waited for, or all is done. The result goes to `ended`.
    package mutating func next(_ cluster: ClusterState, at now: Moment) -> MemberAct? {
        guard state == .running, !isWorking else { return nil }
        if let notBefore, now < notBefore { return nil }
        notBefore = nil
        while let index = current {
            putLeaderLast(from: index, cluster)
            switch outlook(steps[index].job, cluster, at: now) {
            case .act(let act):
                holdup = nil
                steps[index].progress = .running(since: now)
                return act
            case .over(let fact): steps[index].progress = .done(fact)
            case .wait(let holdup):
                self.holdup = holdup
                return nil
            }
        }
        holdup = nil
        state = .finished
        return nil
    }

    mutating func ended(_ result: Result<String?, Refused>, at now: Moment) {
        guard let index = steps.firstIndex(where: { if case .running = $0.progress { true } else { false } }) else { return }
        switch result {
        case .success(let fact): steps[index].progress = .done(fact)
        case .failure(let refused) where refusals < Procedure.retryLimit && refused.passes(steps[index].job):
            steps[index].progress = .open
            notBefore = now.later(by: Procedure.retryDelay)
            refusals += 1
            holdup = Holdup(reason: refused.reason)
            if state == .stopping { state = .stopped }
            return
        case .failure(let refused):
            steps[index].progress = .failed(refused.reason)
            state = .stopped
        }
        refusals = 0
        if state == .stopping { state = current == nil ? .finished : .stopped }
    }

    struct Refused: Error, Hashable {
        var reason: String

        fileprivate func passes(_ job: Job) -> Bool {
            switch job {
            case .promote: Promotion.isPassing(reason)
            case .add, .remove: MembershipRefusal.isPassing(reason)
            case .compact, .defragment, .recover, .disarm, .start: false
            }
        }
    }

    /// Stops after the step under way.
    package mutating func stop() {
        guard state == .running else { return }
        state = isWorking ? .stopping : .stopped
        holdup = nil
    }

    /// Continues where it was stopped, repeats the step that failed, or ignores the holdup.
    mutating func resume() {
        guard let index = current else { return }
        if let holdup, holdup.isOptional, state == .running { waived.insert(steps[index].job) }
        if case .failed = steps[index].progress { steps[index].progress = .open }
        if state != .finished { state = .running }
        holdup = nil
        notBefore = nil
    }

    /// Leaves out the step that failed or waits.
    mutating func skip() {
        guard let index = current, !isWorking else { return }
        steps[index].progress = .skipped
        holdup = nil
        if current == nil { state = .finished } else { resume() }
    }

    private enum Outlook {
        case act(MemberAct)
        /// The step is not necessary.
        case over(String?)
        case wait(Holdup)
    }

    private func outlook(_ job: Job, _ cluster: ClusterState, at now: Moment) -> Outlook {
        switch job {
        case .compact(let revision): return .act(.compact(revision: revision))
        case .defragment(let id): return defragmentation(of: id, cluster, at: now)
        case .recover(let id):
            guard let member = cluster.members.first(where: { $0.id == id }) else { return .over("it has been removed") }
            return cluster.verdict(at: now)[id]?.works == true ? .over(nil) : .wait(Holdup(reason: "\(member.name) is away"))
        case .disarm(let kind): return disarming(kind, cluster)
        case .remove(let id): return cluster.members.contains { $0.id == id } ? .act(.remove(id)) : .over("it has been removed")
        case .add(let new): return new.member(in: cluster) == nil ? .act(.add(new)) : .over("it is a member already")
        case .start(let new):
            guard let member = new.member(in: cluster) else { return .wait(Holdup(reason: "the cluster does not list \(new.name) any more")) }
            return member.hasStarted ? .over(nil) : .wait(Holdup(reason: "\(new.name) has not reported yet"))
        case .promote(let new):
            guard let member = new.member(in: cluster) else { return .wait(Holdup(reason: "the cluster does not list \(new.name) any more")) }
            if member.role != .learner, member.hasStarted, member.role != .unknown { return .over("it is a voter already") }
            guard let applied = member.applied, let newest = cluster.members.compactMap(\.commit).max() else {
                return .wait(Holdup(reason: "the progress of \(new.name) is not known", isOptional: true))
            }
            if waived.contains(job) || Promotion.isReady(applied: applied, newest: newest) { return .act(.promote(member.id)) }
            return .wait(Holdup(reason: "\(new.name) is catching up"))
        }
    }

    private func defragmentation(of id: MemberID, _ cluster: ClusterState, at now: Moment) -> Outlook {
        guard let member = cluster.members.first(where: { $0.id == id }) else { return .over("it has been removed") }
        let verdict = cluster.verdict(at: now)
        let away = cluster.members.compactMap { $0.hasStarted ? verdict[$0.id] : nil }.filter { !$0.works }
        if let down = away.first(where: { !$0.isUnseen }) {
            let state = down.state == .starting ? "has not answered yet" : "is away"
            return .wait(Holdup(reason: down.id == id ? "\(down.name) \(state)" : "\(down.name) \(state): all other members must be up for this step"))
        }
        if verdict[id]?.isReached != true { return .wait(Holdup(reason: "\(member.name) cannot be reached from here: run the line there, then S")) }
        if let unseen = away.first, !waived.contains(.defragment(id)) {
            return .wait(Holdup(reason: "\(unseen.name) cannot be reached from here: it may be down", isOptional: true))
        }
        return .act(.defragment(id, endpoint: member.endpoint))
    }

    private func disarming(_ kind: String, _ cluster: ClusterState) -> Outlook {
        let full = kind == "NOSPACE" ? cluster.members.first { $0.quotaPercent ?? 0 >= Procedure.fullPercent } : nil
        if let full, let share = full.quotaPercent, !waived.contains(.disarm(kind)) {
            return .wait(
                Holdup(reason: "\(full.name) still fills \(share)% of its quota, and soon the alarm would be back: delete keys, or raise --quota-backend-bytes", isOptional: true))
        }
        return .act(.disarm(kind: kind))
    }

    private static let fullPercent: Int64 = 95

    /// Of the members that are still to be defragmented, the one that leads now.
    private mutating func putLeaderLast(from index: Int, _ cluster: ClusterState) {
        guard case .defragment(let id) = steps[index].job, cluster.leader?.id == id else { return }
        let last = steps.lastIndex { step in if case .defragment = step.job { step.progress == .open } else { false } }
        guard let last, last > index else { return }
        steps.insert(steps.remove(at: index), at: last)
    }
}
