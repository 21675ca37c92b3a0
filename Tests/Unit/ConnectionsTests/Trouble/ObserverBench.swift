import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring

@testable import QuarterdeckConnections

/// Runs an `Observer` against a `ModelCluster` in virtual time. A response takes a millisecond, and silence takes the
/// timeout of its probe.
final class ObserverBench {
    var cluster: ModelCluster
    private(set) var observer: Observer
    /// The state that a screen would show.
    private(set) var shown: ClusterState?
    private(set) var events: [ClusterEvent.Kind] = []
    private(set) var samples: [MetricsSample] = []
    private(set) var sent: [Probe] = []
    private var pending: [(at: Moment, probe: Probe, response: ProbeResponse)] = []
    private var deadline: Moment?

    init(
        _ trouble: TroubleCase, _ polling: Observer.Polling = .onDemand(), audience: Audience = .screen,
        edit: (inout ModelCluster) -> Void = { _ in }
    ) {
        cluster = ModelCluster(trouble)
        edit(&cluster)
        var options = Observer.Options(polling)
        (options.usesTLS, options.hasPassword) = (trouble.tls, trouble.login != "none")
        options.audience = audience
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
        sent += output.probes
        for probe in output.probes {
            let (response, milliseconds) = cluster.respond(to: probe)
            let at = cluster.now.later(by: .milliseconds(milliseconds))
            pending.insert((at, probe, response), at: pending.firstIndex { $0.at > at } ?? pending.count)
        }
    }

    /// Moves the clock, and then on until the observer is idle or another second has passed.
    func run(seconds: Int64) {
        let end = cluster.now.later(by: .milliseconds(seconds * 1_000))
        while step(until: end) {}
        cluster.now = end
        while !observer.isIdle, step(until: end.later(by: .seconds(1))) {}
    }

    /// The verdict of a one-time check.
    @discardableResult
    func inspect(_ goal: Observer.Goal = .verdict()) -> Health {
        send(.inspect(goal))
        while observer.isInspecting { precondition(step(until: Moment(milliseconds: .max)), "the observer is stuck") }
        var result = observer.inspectionResult(at: cluster.now)
        if !result.hasResponse { result.cluster.connection = .lost(since: result.at, reason: "no answer") }
        return result.cluster.health(at: result.at)
    }

    /// The probes since the last call.
    func takeSent() -> [Probe] { exchange(&sent, with: []) }

    /// - Returns: false if nothing happens until then.
    private func step(until end: Moment) -> Bool {
        guard let next = [pending.first?.at, deadline].compactMap(\.self).min(), next <= end else { return false }
        cluster.now = max(cluster.now, next)
        if pending.first?.at == next {
            let (_, probe, response) = pending.removeFirst()
            send(.response(probe, response))
        } else {
            send(.time)
        }
        return true
    }
}

extension Health {
    /// The headline without its words about writes and the quorum.
    var worstCause: String { problems.first?.cause ?? "" }
}
