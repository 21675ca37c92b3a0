import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlayground

/// Slow motion, and the single write with which a person tries it out.
struct TimeCommands: SessionPart {
    let context: SessionContext
    let host: (any NodeHost)?

    static let entryKey = Key.consolePrefix + "entry"
    /// In the nodes' time. A node proposes a write again while its caller waits, so the console gives up before the
    /// others can have elected a leader.
    private static let entryTimeout = TimeSpan.seconds(1)

    /// Passes each report on, and lets the parts that go by the real clock rest.
    func start(resting canary: Canary, _ playground: PlaygroundCommands) {
        host?.observeTime { [mailbox, monitor] time in
            let isSlowed = time.mode != .normal
            canary.setResting(isSlowed)
            monitor.setSlowed(isSlowed)
            playground.follow(time)
            mailbox.post(.time(time))
        }
    }

    /// Commands take effect in the order of the calls.
    func perform(_ id: RequestID, _ command: TimeCommand) {
        let detail = Result {
            guard let host else { throw NodeHostError.noSlowMotion }
            return try host.changeTime(command)
        }
        commands.run(id) {
            await host?.flushTimeReports()
            return .succeeded(try detail.get())
        }
    }

    func write(_ id: RequestID, through member: MemberID) {
        commands.run(id) {
            let name = monitor.name(of: member)
            guard let host, let endpoint = monitor.endpoint(of: member) else {
                return .failed("this write is only for the nodes of a playground")
            }
            if case .dead? = host.statuses().first(where: { $0.id == member })?.process {
                return .failed("\(name) does not run: choose another node")
            }
            return await withTaskGroup(of: CommandOutcome.self) { group in
                group.addTask { await self.putEntry(at: endpoint, of: name) }
                group.addTask {
                    await Self.wait(Self.entryTimeout, on: host)
                    return .unknown("\(name) did not answer in 1 s of its time. The write may still take effect")
                }
                defer { group.cancelAll() }
                return await group.next() ?? .failed("cancelled")
            }
        }
    }

    private func putEntry(at endpoint: Endpoint, of name: String) async -> CommandResult.Outcome {
        let options = CallOptions(timeout: .seconds(86_400), endpoint: endpoint)
        do {
            let answer = try await client.put(Array(Self.entryKey.utf8), Array(name.utf8), options: options)
            return .done(revision: answer.header.revision, detail: "\(name) acknowledged the put of \(Self.entryKey)")
        } catch let error as EtcdError where error.leavesWriteOpen {
            return .unknown("\(name) did not confirm the write (\(errorText(error))). It may still take effect")
        } catch {
            return .failed(errorText(error))
        }
    }

    /// Returns when the nodes' clocks have advanced by `span`, or the task is cancelled.
    private static func wait(_ span: TimeSpan, on host: any NodeHost) async {
        func now() -> Int64 { Clock.monotonicNanoseconds() - host.timeLag.nanoseconds }
        let end = now() + span.nanoseconds
        while now() < end, !Task.isCancelled {
            try? await Clock.sleep(for: .nanoseconds(max(end - now(), 20_000_000)))
        }
    }
}
