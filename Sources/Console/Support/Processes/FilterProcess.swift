import QuarterdeckPlatform
import Synchronization

/// A command of the person that takes or gives bytes, such as `rclone cat`. Every call blocks: for threads that may wait. Confined to one of them, but for
/// `stop`.
package final class FilterProcess: @unchecked Sendable {
    // @unchecked: descriptors belong to the thread that reads and writes, everything else is under the lock.

    /// What a command said before it failed, or why it could not be started. One line.
    package struct Failure: Error, CustomStringConvertible {
        package var description: String
    }

    private static let complaintBytes = 4 << 10
    private let process: Subprocess
    private let command: String
    /// The last of what it complained about.
    private let complaints = Mutex<[UInt8]>([])
    private var input: Int32 = -1
    private var output: Int32 = -1
    /// Given back when the complaints have ended.
    private let isQuiet = DispatchSemaphore(value: 0)

    /// - Parameters:
    ///   - command: for the shell.
    ///   - takesInput: `write` feeds it, and what it prints counts as complaint. Else `read` has what it prints.
    package init(shell command: String, takesInput: Bool) throws(Failure) {
        // A command that ends early must not end us. Where signals are handled already this changes nothing.
        FilterProcess.ignoreBrokenPipes
        do {
            process = try Subprocess(
                ["/bin/sh", "-c", command], input: takesInput ? .pipe : .nothing, errors: takesInput ? .output : .pipe)
        } catch { throw Failure(description: "\(error)") }
        (self.command, input, output) = (command, process.input, takesInput ? -1 : process.output)
        let descriptor = takesInput ? process.output : process.errors
        startThread { [self] in
            while let piece = try? FileReader.piece(of: descriptor), !piece.isEmpty {
                complaints.withLock { $0 = Array(($0 + piece).suffix(FilterProcess.complaintBytes)) }
            }
            close(descriptor)
            isQuiet.signal()
        }
    }

    deinit {
        if input >= 0 { close(input) }
        if output >= 0 { close(output) }
    }

    private static let ignoreBrokenPipes: Void = { _ = signal(SIGPIPE, SIG_IGN) }()

    /// False: it reads no more. `finish` says why.
    package func write(_ bytes: UnsafeRawBufferPointer) -> Bool { input >= 0 && process.write(bytes) }

    /// How many bytes came; 0: that was all.
    package func read(into buffer: UnsafeMutableRawBufferPointer) -> Int {
        while true {
            let count = Glibc.read(output, buffer.baseAddress!, buffer.count)
            if count < 0, errno == EINTR { continue }
            return max(0, count)
        }
    }

    /// Ends its input and waits for its end.
    /// - Throws: `Failure` unless it ended with 0.
    package func finish() throws(Failure) {
        if input >= 0 { close(input) }
        input = -1
        isQuiet.wait()
        let end = process.wait()
        guard end.status != 0 else { return }
        let said = complaints.withLock { $0 }
        let lines = String(decoding: said, as: UTF8.self).split(whereSeparator: \.isNewline).map { $0.trimmedOfBlanks }.filter { !$0.isEmpty }
        // The first words say which one it is.
        let name = command.count > 40 ? command.prefix(40) + "…" : command[...]
        throw Failure(description: "\(name): \(end.text)" + (lines.last.map { ": \($0.prefix(400))" } ?? ""))
    }

    /// Kills it with all that it started: it leads a session of its own. From any thread.
    package func stop() { process.signal(SIGKILL, toGroup: true) }
}
