import Client
import QuarterdeckSystem
import QuarterdeckTestTime
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckPlayground
@testable import QuarterdeckSession

@Suite struct CommandExecutorTests {
    private let time = ManualTime()
    private let mailbox = Mailbox()
    private let commands: CommandExecutor

    init() {
        let tasks = currentTimeSource.withValue(time) { TaskTree.started() }
        commands = CommandExecutor(in: tasks, mailbox: mailbox, journal: Journal(LogFunnel(mailbox)))
    }

    private var outcomes: [CommandOutcome] {
        mailbox.take().compactMap { if case .finished(let result) = $0 { result.outcome } else { nil } }
    }

    @Test func aCommandWaitsForTheInjectedClock() async {
        commands.run(RequestID(number: 1)) {
            await Latch().wait(within: .seconds(3_600))
            return .succeeded("after \(Clock.uptime.components.seconds) s")
        }
        await time.awaitSleeper()
        time.advance(by: .seconds(3_599))
        #expect(outcomes.isEmpty)
        time.advance(by: .seconds(1))
        await commands.idle()
        #expect(outcomes == [.succeeded("after 3600 s")])
    }

    @Test func aSlotIsFreeWhenItsResultArrives() async {
        commands.run(RequestID(number: 1), in: .snapshot) {
            try await Clock.sleep(for: .seconds(1))
            return .succeeded()
        }
        commands.run(RequestID(number: 2), in: .snapshot) { .succeeded() }
        commands.cancel(.snapshot)
        await commands.idle()
        commands.run(RequestID(number: 3), in: .snapshot) { .succeeded() }
        await commands.idle()
        #expect(outcomes == [.failed("another snapshot is being saved"), .failed("cancelled"), .succeeded()])
    }

    @Test func aWriteStaysUnknownAfterAnHourWithoutTheCluster() async {
        let (id, lost) = (RequestID(number: 1), EtcdError.deadlineExceeded(last: nil))
        commands.run(id) { try await commands.write(id, { throw lost }, found: { throw lost }) }
        await time.awaitSleeper()
        time.advance(by: .seconds(3_600))
        await commands.idle()
        #expect(outcomes == [.unknown("no answer (\(lost)), and none since: \(lost)")])
    }

    /// etcd applies the writes that are under way when its quota fills.
    @Test func aWriteIntoAFullClusterIsLookedFor() async {
        let findings: [Inquiry.Finding<CommandOutcome>] = [.done(.succeeded()), .unchanged, .hidden("")]
        for finding in findings {
            let id = RequestID(number: 1)
            commands.run(id) { try await commands.write(id, { throw EtcdError.service(.noSpace) }, found: { finding }) }
            await commands.idle()
        }
        let advice = "the cluster is full (NOSPACE): free space in Members"
        #expect(outcomes == [.succeeded(), .failed(advice), .unknown(advice)])
    }

    @Test func aFaultIsOnTheScreenBeforeItsResult() async throws {
        try await PlaygroundSession.run { session in
            let node = session.followers[0]
            _ = session.begin { .addFault($0, .kill(node), milliseconds: nil) }
            _ = session.begin { .time($0, .slow) }
            await session.idle()
            #expect(session.results.count == 2 && session.time.mode == .slow)
            #expect(session.cluster.members.first { $0.id == node }?.isUp == false)
        }
    }
}
