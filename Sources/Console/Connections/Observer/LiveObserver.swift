import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTunnels
import Synchronization

/// Connects an `Observer` to the clock and to a cluster. Each probe is a task, and so is each deadline.
package final class LiveObserver: Sendable {
    private struct State {
        var observer: Observer
        var login: [String?]
        /// The earliest deadline for which a task sleeps.
        var timer: Moment?
        /// Each gets the observer after every input, until it returns true. nil: the observer has stopped.
        var waiters: [(isOver: @Sendable (Observer) -> Bool, latch: Latch)]? = []
        var listener: @Sendable (Observer.Output) -> Void = { _ in }
        var onLost: @Sendable (MemberID) -> Void = { _ in }
    }

    private let client: EtcdClient
    private let calls: ClusterCalls
    private let tasks: TaskTree
    private let state: Mutex<State>

    /// Sends no probe before the first input.
    /// - Parameters:
    ///   - timeout: of one call.
    ///   - tasks: the parent of its tasks. The observer ends with it.
    ///   - processes: the states of `options.nodes`.
    package init(
        _ client: EtcdClient, cluster: ClusterState, options: Observer.Options, timeout: TimeSpan = .seconds(2),
        in tasks: TaskTree = .started(), processes: @escaping @Sendable () -> [NodeStatus] = { [] }
    ) {
        let configuration = client.configuration
        var options = options
        (options.usesTLS, options.hasPassword) = (configuration.tls != nil, configuration.password != nil)
        options.patience = configuration.timeout(usually: .zero)
        if let route = configuration.route as? TunnelRoute { options.metricsPorts = Set(route.metrics.keys) }
        self.client = client
        self.tasks = tasks
        calls = ClusterCalls(client, options, timeout: timeout, processes: processes)
        let observer = Observer(cluster, given: configuration.endpoints, options: options, at: Clock.now())
        state = Mutex(State(observer: observer, login: [configuration.user, configuration.password]))
    }

    /// - Parameters:
    ///   - listener: gets the outputs in order, under the observer's lock. It must not call the observer.
    ///   - onLost: gets each member of `Output.lost` afterwards, without that lock.
    package func listen(
        _ listener: @escaping @Sendable (Observer.Output) -> Void, onLost: @escaping @Sendable (MemberID) -> Void
    ) {
        state.withLock { ($0.listener, $0.onLost) = (listener, onLost) }
    }

    package func read<Value: Sendable>(_ body: (Observer) -> Value) -> Value { state.withLock { body($0.observer) } }

    package func send(_ input: Observer.Input) {
        let configuration = client.configuration
        let login = [configuration.user, configuration.password]
        let (lost, onLost, over) = state.withLock { state in
            var lost: [MemberID] = []
            if exchange(&state.login, with: login) != login {
                lost += step(.loginChanged(hasPassword: configuration.password != nil), &state)
            }
            lost += step(input, &state)
            var over: [Latch] = []
            state.waiters?.removeAll { [observer = state.observer] waiter in
                guard waiter.isOver(observer) else { return false }
                over.append(waiter.latch)
                return true
            }
            return (lost, state.onLost, over)
        }
        for member in lost { onLost(member) }
        for latch in over { latch.open() }
    }

    private func step(_ input: Observer.Input, _ state: inout State) -> [MemberID] {
        let now = Clock.now()
        let output = state.observer.handle(input, at: now)
        for probe in output.probes {
            tasks.add { [self] in
                let start = client.traffic.mark
                let response = await calls.send(probe)
                let isDelayed = client.traffic.hasDelayedCall(since: start)
                if !Task.isCancelled {
                    send(isDelayed ? .delayedResponse(probe, response) : .response(probe, response))
                }
            }
        }
        if let deadline = output.deadline, state.timer.map({ deadline < $0 }) ?? true {
            state.timer = deadline
            tasks.add { [self] in await fire(deadline, after: deadline.since(now).milliseconds) }
        }
        state.listener(output)
        return output.lost
    }

    private func fire(_ deadline: Moment, after milliseconds: Int64) async {
        do { try await Clock.sleep(for: .milliseconds(milliseconds), tolerance: .milliseconds(1)) } catch { return }
        // An earlier deadline may have replaced this one.
        let isCurrent = state.withLock { $0.timer == deadline && $0.timer.take() != nil }
        if isCurrent { send(.time) }
    }

    // MARK: Waiting

    /// Sends the probes anew. Returns when each has ended, and its result was published.
    package func probe(_ probes: [Probe]) async {
        let mark = read(\.mark)
        send(.probe(probes))
        await latch { $0.hasResponses(to: probes, after: mark) }.wait()
    }

    /// Returns when a new round has found the cluster at each endpoint, and its result was published.
    package func identify() async {
        let mark: Int = read(\.mark)
        send(.refresh)
        await latch { $0.hasIdentified(after: mark) }.wait()
    }

    /// If it returns early, the inspection continues for other callers.
    /// - Parameters:
    ///   - timeout: returns what is known after this time.
    ///   - returnsWithoutRights: returns what is known as soon as `Observer.lacksRights` is true.
    package func inspect(
        _ goal: Observer.Goal, returningAfter timeout: Duration? = nil, returnsWithoutRights: Bool = false
    ) async -> Observer.InspectionResult {
        send(.inspect(goal))
        // Another caller may begin the next inspection before this one wakes up.
        let result = Mutex<Observer.InspectionResult?>(nil)
        let latch = latch { observer in
            if !observer.isInspecting { result.withLock { $0 = observer.inspectionResult(at: Clock.now()) } }
            return !observer.isInspecting || returnsWithoutRights && observer.lacksRights
        }
        if let timeout { await latch.wait(within: timeout) } else { await latch.wait() }
        return result.withLock { $0 } ?? read { $0.inspectionResult(at: Clock.now()) }
    }

    private func latch(_ isOver: @escaping @Sendable (Observer) -> Bool) -> Latch {
        let latch = Latch()
        state.withLock { state in
            if state.waiters == nil || isOver(state.observer) { return latch.open() }
            state.waiters?.append((isOver, latch))
        }
        return latch
    }

    /// Cancels its probes, and wakes the callers that wait for them.
    package func stop() async {
        await tasks.stop()
        for waiter in state.withLock({ $0.waiters.take() }) ?? [] { waiter.latch.open() }
    }
}
