import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlayground

/// The faults of a playground, in this process or in another one.
struct FaultCommands: SessionPart {
    let context: SessionContext
    /// nil: this console has not started the nodes.
    let board: FaultBoard?
    private let host: (any NodeHost)?

    init(_ context: SessionContext, host: (any NodeHost)?) throws {
        (self.context, self.host) = (context, host)
        guard let host, !(host is GuestNodeHost) else {
            board = nil
            return
        }
        let survey = try PlaygroundNodes(host, context.monitor.observer, client: context.client)
        let data = DataFaults(PlaygroundData(host: host, survey: survey, client: context.client))
        let steps: @Sendable (FaultBoard) -> any MemberSteps = {
            MemberChanges(context: context, growth: PlaygroundGrowth(host), board: $0, request: nil)
        }
        let mailbox = context.mailbox
        board = FaultBoard(host: host, data: data, memberSteps: steps, in: context.tasks) { news in
            switch news {
            case .faults(let active): mailbox.post(.faults(active))
            case .momentary(let fault): mailbox.post(.momentaryFault(fault))
            case .event(let kind): mailbox.publish(.event(kind))
            case .willEnd(let node): mailbox.publish(.nodeWillEnd(node))
            }
        }
    }

    var growth: PlaygroundGrowth? { PlaygroundGrowth(host) }
    private var guest: GuestNodeHost? { host as? GuestNodeHost }

    func start() {
        guard let host else { return }
        mailbox.post(.faultSupport(host.faultSupport))
        host.observe { [mailbox, weak board] event in
            board?.receive(event)
            mailbox.publish(.node(event))
        }
        PlaygroundGrowth(host)?.observe { [weak monitor] in
            monitor?.observer.send(.nodes($0.compactMap(KnownMember.init)))
        }
        guard let guest else { return }
        tasks.add {
            await guest.follow { event in
                switch event {
                case .faults(let active): mailbox.post(.faults(active))
                case .ownership(let isOn): monitor.observer.send(.ownership(isOn: isOn))
                }
            }
        }
    }

    func run(_ id: RequestID, _ work: @escaping @Sendable (any FaultControl) async throws -> String) {
        commands.run(id) {
            guard let control: any FaultControl = board ?? guest?.control else {
                return .failed("only nodes that this console started can be controlled")
            }
            defer { monitor.refresh() }
            let detail = try await work(control)
            await guest?.nextPoll()
            return .succeeded(detail)
        }
    }
}
