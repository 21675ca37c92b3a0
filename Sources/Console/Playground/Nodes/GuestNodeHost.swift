import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckProcesses
import QuarterdeckSystem
import Server
import Synchronization

/// The nodes of a playground in another process, as an attached console sees them. Their faults go through `control`.
package final class GuestNodeHost: NodeHost {
    package enum Event {
        case faults([ActiveFault])
        /// False: another cluster has the addresses of the ended playground. True: an equal playground has them.
        case ownership(isOn: Bool)
    }

    private static let searchPeriod = Duration.milliseconds(500)
    private static let pollPeriod = Duration.milliseconds(100)

    package var control: FaultClient { client.withLock(\.self) }
    package let nodes: [HostedNode]
    package let engine: String?
    package let faultSupport: FaultSupport
    package let dataDirectory = ""
    package let isTemporary = false
    private let client: Mutex<FaultClient>
    private let latest: Mutex<[NodeStatus]>
    /// Opens at the end of the next poll that begins.
    private let poll = Mutex(Latch())
    private let handler = Mutex<(@Sendable (NodeEvent) -> Void)?>(nil)

    package init(_ control: FaultClient) async throws {
        let view = try await control.guestView()
        client = Mutex(control)
        nodes = view.nodes
        engine = view.engine
        faultSupport = view.support
        latest = Mutex(view.statuses)
    }

    package func observe(_ handler: @escaping @Sendable (NodeEvent) -> Void) { self.handler.withLock { $0 = handler } }
    package func statuses() -> [NodeStatus] { latest.withLock(\.self) }

    /// Polls the playground and its successors, until the task is cancelled.
    package func follow(_ report: (Event) -> Void) async {
        while !Task.isCancelled {
            await followUntilEnd { report(.faults($0)) }
            await awaitSuccessor { report(.ownership(isOn: $0)) }
        }
    }

    /// Returns when a playground with the same nodes and engine has started.
    private func awaitSuccessor(_ setOwnership: (Bool) -> Void) async {
        var isReplaced = false
        while (try? await Clock.sleep(for: Self.searchPeriod)) != nil {
            guard isReplaced || nodes.contains(where: { LoopbackPort.isListening($0.clientPort) }) else { continue }
            let next = PlaygroundRegistry.playground(at: nodes.map(\.clientEndpoint))?.control.map(FaultClient.init)
            // One that does not respond is tried again, and counts as any other cluster until then.
            if let next, let view = try? await next.guestView(), view.nodes == nodes, view.engine == engine {
                client.withLock { $0 = next }
                take(view.statuses)
                return setOwnership(true)
            }
            guard !exchange(&isReplaced, with: true) else { continue }
            take([])
            setOwnership(false)
        }
    }

    /// - Parameter report: gets the active faults after each change.
    private func followUntilEnd(_ report: ([ActiveFault]) -> Void) async {
        var faults: [ActiveFault] = []
        defer { poll.withLock { $0 }.open() }
        repeat {
            let polled = poll.withLock { exchange(&$0, with: Latch()) }
            defer { polled.open() }
            do {
                let view = try await control.guestView()
                take(view.statuses)
                if exchange(&faults, with: view.faults) != faults { report(faults) }
            } catch FaultClient.Failure.ended {
                let ended = NodeProcessState.dead(reason: "the playground has ended")
                take(nodes.map { NodeStatus(id: $0.id, process: ended, startedAtMilliseconds: 0) })
                return report([])
            } catch {
                // The owner may be stopped. The monitor then shows that its nodes do not answer.
            }
        } while (try? await Clock.sleep(for: Self.pollPeriod)) != nil
    }

    /// Returns when `follow` has reported a state from after this call.
    package func nextPoll() async { await poll.withLock { $0 }.wait() }

    private func take(_ statuses: [NodeStatus]) {
        let before = latest.withLock { exchange(&$0, with: statuses) }
        for new in statuses where before.contains(where: { $0.id == new.id && $0.process != new.process }) {
            let event = NodeEvent(node: new.id, at: Clock.now(), process: new.process)
            handler.withLock { $0 }?(event)
        }
    }

    // MARK: The owner's part

    private static let ownerOnly = NodeHostError("only the playground's own process can do this")

    package func start() async throws {}
    package func kill(_ id: MemberID) async throws { throw Self.ownerOnly }
    package func stop(_ id: MemberID) async throws { throw Self.ownerOnly }
    package func restart(_ id: MemberID) async throws { throw Self.ownerOnly }
    package func pause(_ id: MemberID) async throws { throw Self.ownerOnly }
    package func resume(_ id: MemberID) async throws { throw Self.ownerOnly }
    package func tearLog(_ id: MemberID) async throws { throw Self.ownerOnly }
    package func obey(_ plan: FaultPlan) async throws { throw Self.ownerOnly }
    package func shutDown() async {}
    package func abandon() {}
}
