import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring

@testable import QuarterdeckConnections

/// Runs an `Observer` against a `ModelCluster` in virtual time. An answer takes a millisecond, and silence takes the
/// time limit of its question.
final class ObserverBench {
    var cluster: ModelCluster
    private(set) var observer: Observer
    /// The state that a screen would show.
    private(set) var shown: ClusterState?
    private(set) var events: [ClusterEvent.Kind] = []
    private(set) var samples: [MetricsSample] = []
    private(set) var asked: [Question] = []
    private var pending: [(at: Moment, question: Question, answer: Answer)] = []
    private var deadline: Moment?

    init(_ trouble: TroubleCase, _ pace: Observer.Pace = .onDemand(), edit: (inout ModelCluster) -> Void = { _ in }) {
        cluster = ModelCluster(trouble)
        edit(&cluster)
        var options = Observer.Options(pace)
        (options.usesTLS, options.hasPassword) = (trouble.tls, trouble.login != "none")
        let state = ClusterState(name: "c", kind: .attached)
        observer = Observer(state, given: cluster.given, options: options, at: cluster.now)
        send(.time)
    }

    var health: Health { (shown ?? observer.cluster).health(at: cluster.now) }

    func send(_ input: Observer.Input) {
        let output = observer.handle(input, at: cluster.now)
        (deadline, shown) = (output.deadline, output.state ?? shown)
        events += output.events.map(\.kind)
        samples += output.samples
        asked += output.questions
        for question in output.questions {
            let (answer, milliseconds) = cluster.answer(question)
            let at = cluster.now.advanced(byMilliseconds: milliseconds)
            pending.insert((at, question, answer), at: pending.firstIndex { $0.at > at } ?? pending.count)
        }
    }

    /// Moves the clock, and then on until the observer is idle or another second has passed.
    func run(seconds: Int64) {
        let end = cluster.now.advanced(byMilliseconds: seconds * 1_000)
        while step(until: end) {}
        cluster.now = end
        while !observer.isIdle, step(until: end.advanced(byMilliseconds: 1_000)) {}
    }

    /// The verdict of a check that looks once.
    @discardableResult
    func inspect(_ goal: Observer.Goal = .verdict()) -> Health {
        send(.inspect(goal))
        while observer.isInspecting { precondition(step(until: Moment(milliseconds: .max)), "the observer is stuck") }
        var look = observer.look(at: cluster.now)
        if !look.isAnswered { look.cluster.connection = .lost(since: look.at, reason: "no answer") }
        return look.cluster.health(at: look.at)
    }

    /// The questions since the last call.
    func takeAsked() -> [Question] { exchange(&asked, with: []) }

    /// - Returns: false if nothing happens until then.
    private func step(until end: Moment) -> Bool {
        guard let next = [pending.first?.at, deadline].compactMap(\.self).min(), next <= end else { return false }
        cluster.now = max(cluster.now, next)
        if pending.first?.at == next {
            let (_, question, answer) = pending.removeFirst()
            send(.answer(question, answer))
        } else {
            send(.time)
        }
        return true
    }
}
