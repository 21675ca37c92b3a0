import ArgumentParser
import CQuarterdeckProcesses
import QuarterdeckCommandKit
import QuarterdeckPlatform
import QuarterdeckProcfile
import QuarterdeckSystem
import Synchronization

/// The services of a Procfile from their start to their end, in front of a person or of another program.
struct ServiceRun {
    let services: [ServiceGroup.Service]
    let settings: ServiceGroup.Settings
    let signals: SignalInbox
    var exitsOnError = false
    var exitsOnStop = true
    var showsTime = true
    /// Where orders are taken; nil: nowhere.
    var socket: String?

    /// What was killed is gone at once, unless it belongs to another user.
    private static let killLimitNanoseconds: Int64 = 5_000_000_000

    /// - Throws: `CommandFailure` when a service failed, `ExitCode` when they were killed.
    func run() throws {
        let isOver = Completion()
        var hasColours = isatty(STDOUT_FILENO) == 1
        let environment = ProcessInfo.processInfo.environment
        if environment["NO_COLOR"]?.isEmpty == false || environment["TERM"] == "dumb" { hasColours = false }
        // Without a reader there is nobody to run them for.
        let output = MergedOutput(services.map(\.name), .init(hasColours: hasColours, hasTimes: showsTime)) { isOver.complete() }
        let group = ServiceGroup(services, settings) { [services, exitsOnError] index, news in
            switch news {
            case .starting: output.write(index, "starting" + (services[index].port.map { " on port \($0)" } ?? ""))
            case .line(let text): output.write(index, text)
            case .killed: output.write(index, "does not end: killed")
            case .notStarted(let reason):
                output.write(index, "not started: \(reason)")
                if exitsOnError { isOver.complete() }
            case .ended(let end, let isAsked):
                output.write(index, "ended: \(end.text)")
                if exitsOnError, !isAsked, end.status != 0 { isOver.complete() }
            }
        } atRest: { [exitsOnStop] in
            if exitsOnStop { isOver.complete() }
        }
        let server = Mutex<ControlServer?>(nil)
        _ = Completion.after { [socket] in
            await group.start(Array(group.services.indices))
            // Orders come after the start.
            guard let socket else { return }
            do {
                let new = try ControlServer(group, at: socket)
                server.withLock { $0 = new }
            } catch is ControlServer.Taken {
                Say.complain("another process runs services of this file: `quarterdeck run status` and the like reach that one")
            } catch { Say.complain("other terminals cannot control these services: \(error)") }
        }
        let signal = signals.wait(for: isOver)
        server.withLock { $0 }?.end()
        try end(group, signal)
        let failed = group.conditions.filter { group.failed.contains($0.name) }
        guard failed.isEmpty else { throw CommandFailure(description: failed.map { "\($0.name) failed: \($0.end ?? "")" }.joined(separator: ", ")) }
    }

    /// Passes the signal on, and waits. A second one kills.
    private func end(_ group: ServiceGroup, _ signal: ProcessSignal?) throws {
        let hasEnded = Completion.after { await group.end(by: signal?.number ?? SIGINT) }
        if signal == .interrupt, isatty(STDERR_FILENO) == 1 { Say.error("\nending all services; ^C again kills them") }
        var deadline: Int64?
        while !hasEnded.isComplete {
            _ = qd_wait([hasEnded.descriptor, signals.descriptor], 2, deadline == nil ? -1 : 100_000_000)
            for second in signals.take() where second.asksToEnd && deadline == nil {
                group.abandon()
                deadline = Int64(DispatchTime.now().uptimeNanoseconds) + ServiceRun.killLimitNanoseconds
            }
            if let deadline, Int64(DispatchTime.now().uptimeNanoseconds) > deadline {
                let rest = group.conditions.filter(\.isRunning).map(\.name)
                throw CommandFailure(description: "\(rest.joined(separator: ", ")) cannot be killed: something there runs as another user")
            }
        }
        if deadline != nil { throw ExitCode((signal ?? .interrupt).status) }
    }
}

extension ProcessSignal {
    var number: Int32 { status - 128 }
}
