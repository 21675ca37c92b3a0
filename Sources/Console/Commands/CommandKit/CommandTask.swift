import ArgumentParser
import CQuarterdeckProcesses
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// Long work of a command without a console, in the background, while the main thread waits for signals. ^C cancels
/// it, and it may clean up. A second ^C, or `Completion.stopLimit`, ends the wait for that.
package final class CommandTask: Sendable {
    /// Taken before any thread exists.
    package let signals: SignalInbox
    /// The signal that has asked the command to end. A step may succeed in spite of it, but no other step follows.
    private let received = Mutex<ProcessSignal?>(nil)

    package init(signals: SignalInbox) { self.signals = signals }

    /// Runs a step that may write. Its result is returned also after a signal, since it says what was written.
    /// - Throws: what `body` throws. After a signal the status says which one.
    package func run<T: Sendable>(_ body: @escaping @Sendable () async throws -> T) throws -> T {
        let doubt = "stopped without waiting any longer: a write that was under way may have succeeded"
        return try wait(for: body, ifAbandoned: doubt)
    }

    /// Runs a step that only reads. A signal discards its result and its error, in which a cancelled call would look
    /// like a member that does not answer.
    package func fetch<T: Sendable>(_ body: @escaping @Sendable () async throws -> T) throws -> T {
        let result = Result { try wait(for: body, ifAbandoned: "stopped") }
        try requireNoSignal()
        return try result.get()
    }

    private func wait<T: Sendable>(
        for body: @escaping @Sendable () async throws -> T, ifAbandoned text: String
    ) throws -> T {
        try requireNoSignal()
        let outcome = Mutex<Result<T, any Error>?>(nil), flag = Completion()
        let task = Task.detached {
            let result: Result<T, any Error>
            do { result = .success(try await body()) } catch { result = .failure(error) }
            outcome.withLock { $0 = result }
            flag.complete()
        }
        let ending = signals.wait(for: flag)
        if let ending {
            received.withLock { $0 = ending }
            task.cancel()
            guard flag.wait(atMost: Completion.stopLimit, signals: signals) else {
                throw CommandFailure(description: text, status: ending.status)
            }
        }
        do { return try outcome.withLock { $0! }.get() } catch {
            guard let ending else { throw error is CommandFailure ? error : CommandFailure(description: "\(error)") }
            throw CommandFailure(description: (error as? CommandFailure)?.description ?? "stopped", status: ending.status)
        }
    }

    /// A line that a person types. nil: nobody is there to ask.
    package func ask(_ question: String) throws -> String? {
        try requireNoSignal()
        guard isatty(STDERR_FILENO) == 1 else { return nil }
        let terminal = open("/dev/tty", O_RDWR | O_CLOEXEC)
        guard terminal >= 0 else { return nil }
        defer { close(terminal) }
        _ = Descriptor.write(Array(TerminalText.visible(question).utf8), to: terminal)
        var line: [UInt8] = []
        while true {
            let ready = qd_wait([terminal, signals.descriptor], 2, -1)
            for signal in signals.take() {
                if signal == .stop { qd_stop_job() }
                if signal.asksToEnd { throw CommandFailure(description: "stopped: nothing was written", status: signal.status) }
            }
            guard ready & 1 != 0 || ready >> QD_HUNG_UP_SHIFT & 1 != 0 else { continue }
            var byte: UInt8 = 0
            guard read(terminal, &byte, 1) == 1, byte != 10 else { return String(decoding: line, as: UTF8.self).trimmedOfBlanks }
            line.append(byte)
        }
    }

    private func requireNoSignal() throws {
        guard let signal = received.withLock({ $0 }) else { return }
        throw CommandFailure(description: "stopped", status: signal.status)
    }
}

extension SignalInbox {
    /// Blocks until the event happens, or a signal asks this process to end. nil: the event has happened.
    package func wait(for event: Completion) -> ProcessSignal? {
        while !event.isComplete {
            _ = qd_wait([event.descriptor, descriptor], 2, -1)
            let arrived = take()
            if arrived.contains(.stop) { qd_stop_job() }
            if let signal = arrived.first(where: \.asksToEnd) { return signal }
        }
        return nil
    }
}

extension ProcessSignal {
    /// As shells tell it.
    package var status: Int32 {
        switch self {
        case .hangUp: 128 + SIGHUP
        case .terminate: 128 + SIGTERM
        case .quit: 128 + SIGQUIT
        default: 128 + SIGINT
        }
    }
}

/// Standard output and standard error of commands, a line at a time.
package enum Say {
    package static func out(_ line: String) { StandardStream.output.say(line) }
    package static func error(_ line: String) { StandardStream.error.say(line) }
    package static func complain(_ line: String) { error("quarterdeck: " + line) }

    /// Rows with the same number of cells, in columns.
    package static func table(_ rows: [[String]]) {
        let widths = (rows.first ?? []).indices.map { column in rows.map { $0[column].cellWidth }.max() ?? 0 }
        for row in rows { out(String(zip(row, widths).map { $0.padded($1) }.joined(separator: "   ").reversed().drop { $0 == " " }.reversed())) }
    }

    package static func json(_ value: some Encodable) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        out(String(decoding: try encoder.encode(value), as: UTF8.self))
    }
}
