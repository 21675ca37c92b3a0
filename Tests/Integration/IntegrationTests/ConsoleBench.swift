import Client
import Foundation
import QuarterdeckTestSession
import QuarterdeckTestSupport
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckSession
@testable import QuarterdeckTestProgram
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The console without a terminal: keys go in, the screen comes out as text, and the cluster behind it is real.
final class ConsoleBench {
    let runner: any CommandRunner
    private let mailbox: Mailbox
    var model: Model
    private(set) var copied: [String] = []
    private(set) var journal: [String] = []
    /// The reason of each `DataEvent.newHistory`.
    private(set) var newHistories: [String] = []
    /// Called after each batch of events.
    var onEvents: () -> Void = {}
    /// The text that $EDITOR has. The test is the editor, and sends `.editorClosed`.
    var editor: (request: RequestID, content: [UInt8])?
    /// Commands are delayed while this is not nil, as by a slow network.
    private var delayed: [ClusterCommand]?
    private var commandCount = 0
    private(set) var nameRequestCount = 0

    /// - Parameter timeout: for each command; nil: as for people.
    convenience init(_ endpoints: [String], user: String? = nil, mode: WriteMode = .ask, timeout: Duration? = nil) throws {
        let cluster = ClusterState(name: "c", kind: .attached, mode: mode)
        var connection = ConnectionOptions(endpoints: endpoints)
        (connection.user, connection.password) = (user, user.map { _ in "secret" })
        if let timeout { connection.commandTimeoutNanoseconds = Int64(timeout / .nanoseconds(1)) }
        let mailbox = Mailbox()
        self.init(try ClusterSession(cluster: cluster, connection: connection, host: nil, mailbox: mailbox), mailbox, cluster)
    }

    convenience init(_ opened: OpenedCluster) { self.init(opened.runner, opened.mailbox, opened.cluster) }

    /// A snapshot file.
    convenience init(file: String) {
        let mailbox = Mailbox()
        self.init(SnapshotRunner(file, mailbox: mailbox), mailbox, SnapshotRunner.cluster(file))
    }

    private init(_ runner: any CommandRunner, _ mailbox: Mailbox, _ cluster: ClusterState) {
        (self.runner, self.mailbox) = (runner, mailbox)
        model = Model(size: Size(columns: 160, rows: 50), now: Clock.now(), cluster: cluster)
        runner.start()
        carryOut(model.start())
    }

    private func act(_ action: Action) { carryOut(update(&model, action, at: Clock.now())) }

    private func carryOut(_ commands: [Command]) {
        for command in commands {
            switch command {
            case .cluster(let command):
                commandCount += 1
                if case .loadNames = command { nameRequestCount += 1 }
                if delayed == nil { runner.perform(command) } else { delayed?.append(command) }
            case .console(.copyToClipboard(let id, let text)):
                copied.append(text)
                act(.data(.finished(CommandResult(request: id, outcome: .done(revision: nil, detail: nil)))))
            case .console(.openEditor(let request, let content, _, _)): editor = (request, content)
            case .console: break
            }
        }
    }

    func delayCommands() { delayed = delayed ?? [] }
    func sendDelayedCommands() { for command in delayed.take() ?? [] { runner.perform(command) } }
    func resize(to size: Size) { act(.resized(size)) }
    func press(_ keys: KeyPress...) { for key in keys { act(.key(key)) } }
    func tell(_ event: DataEvent) { act(.data(event)) }
    func type(_ text: String) { for character in text { act(.key(character == "\n" ? KeyPress(.enter) : KeyPress(character))) } }

    var screen: String { view(model).lines.joined(separator: "\n") }
    var procedure: Procedure? { model.screens[MembersScreen.self].procedure }

    /// Wakes for the session's events and the model's deadlines, as the real console does.
    func wait(_ what: String, seconds: Double = 60, _ condition: () -> Bool) async throws {
        func nextTimer() -> Duration? { model.nextDeadline.map { .nanoseconds(runner.nanoseconds(until: $0)) } }
        try await mailbox.wait("\(what):\n\(screen)", seconds: seconds, nextTimer: nextTimer) {
            pump()
            return condition()
        }
    }

    func wait(for texts: String...) async throws { try await wait("\(texts)") { texts.allSatisfy(screen.contains) } }

    /// Returns when the console has handled the results of all commands, also of those that these results caused.
    func idle() async {
        guard let session = runner as? ClusterSession else { preconditionFailure("only a session can be idle") }
        var count: Int
        repeat {
            count = commandCount
            await session.idle()
            // Timers would start further commands forever.
            handleEvents()
        } while count != commandCount
    }

    /// Waits until a review has read its keys.
    func waitForReview() async throws {
        try await wait("the review") { model.console.pending.isEmpty && screen.contains("Review: ") }
    }

    /// Gives the console all answers that have arrived.
    func pump() {
        handleEvents()
        act(.tick)
    }

    private func handleEvents() {
        for event in mailbox.take() {
            if case .logs(let lines) = event { journal += lines.filter { $0.part == "journal" }.map(\.text) }
            if case .newHistory(let reason, _) = event { newHistories.append(reason) }
            act(.data(event))
        }
        onEvents()
    }

    func end() async { await runner.stop() }
}
