import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem

/// The user's ssh or kubectl, with its pipes. Confined to its owner, which may pass it on under a lock.
final class TunnelProcess {
    /// One output of the program.
    struct Stream {
        fileprivate(set) var descriptor: Int32
        var isOpen: Bool { descriptor >= 0 }

        /// Takes what is there, without waiting. Notices the end.
        mutating func read(into bytes: inout [UInt8]) {
            do {
                while isOpen, case let piece = try FileReader.piece(of: descriptor), !piece.isEmpty { bytes += piece }
            } catch {
                if error.number == EAGAIN { return }
            }
            end()
        }

        fileprivate mutating func end() {
            if isOpen { close(descriptor) }
            descriptor = -1
        }
    }

    private let process: Subprocess
    var output: Stream
    var errors: Stream
    private var input: Int32
    private var hasEnded = false
    /// A shell that ends the program if this process ends first. It waits for the end of its input.
    private var reaper: Reaper?

    /// - Parameters:
    ///   - command: a program in PATH, and its arguments.
    ///   - asks: whether it may ask the person. Else it has no terminal.
    ///   - prompts: it also has our standard input and error, and gets ^C with us.
    init(_ command: [String], asks: Bool, prompts: Bool = false) throws(CommandFailure) {
        // A program that ends early must not end us. Where signals are handled already this changes nothing.
        TunnelProcess.ignoreBrokenPipes
        let words: [String] = try [TunnelProcess.path(of: command[0])] + command.dropFirst()
        let file: Subprocess.File = prompts ? .ours : .pipe
        do {
            process = try Subprocess(words, input: file, errors: file, job: prompts ? .ours : asks ? .asking : .detached)
        } catch { throw CommandFailure(description: "\(error)") }
        (input, output, errors) = (process.input, Stream(descriptor: process.output), Stream(descriptor: process.errors))
        for file in [process.output, process.errors] { _ = fcntl(file, F_SETFL, fcntl(file, F_GETFL) | O_NONBLOCK) }
        // The end of its input is not enough: ssh waits for connections that a hung member never closes, and kubectl
        // does not read its input.
        reaper = Reaper(of: process.pid)
    }

    deinit { end() }

    private static let ignoreBrokenPipes: Void = { _ = signal(SIGPIPE, SIG_IGN) }()

    static func path(of program: String, in folders: String = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/local/bin:/usr/bin:/bin") throws(CommandFailure) -> String {
        guard let path = ProgramPath.find(program, in: ProgramPath.folders(["PATH": folders])) else {
            throw CommandFailure(description: "there is no \(program) in PATH: install it first")
        }
        return path
    }

    func write(_ text: String) { _ = Descriptor.write(Array(text.utf8), to: input) }

    /// Waits until there is something to read, or an output has ended. False: the time is up.
    func wait(milliseconds: Int32) -> Bool {
        var waits = [pollfd(fd: output.descriptor, events: Int16(POLLIN), revents: 0), pollfd(fd: errors.descriptor, events: Int16(POLLIN), revents: 0)]
        return poll(&waits, 2, milliseconds) != 0
    }

    /// Ends the program. The end of its input is enough for ssh, unless the network hangs.
    @discardableResult
    func end() -> Int32 {
        guard !hasEnded else { return 0 }
        hasEnded = true
        defer { reaper?.dismiss() }
        close(input)
        output.end()
        errors.end()
        for attempt in 0..<100 {
            if let end = process.poll() { return end.status }
            if attempt == 50 { process.signal(SIGTERM) }
            usleep(attempt < 40 ? 500 : 10_000)
        }
        process.signal(SIGKILL)
        return process.wait().status
    }

    /// Runs a program to its end.
    /// - Parameter seconds: nil: it has the user's terminal, and may take any time. Else it has no terminal.
    /// - Returns: the status, which is 0 for success, standard output and standard error.
    /// - Throws: a timeout, followed by the standard error on further lines.
    static func run(_ command: [String], seconds: Int?) throws(CommandFailure)
        -> (status: Int32, output: [UInt8], errors: String)
    {
        let process = try TunnelProcess(command, asks: false, prompts: seconds == nil)
        let start: ContinuousClock.Instant = .now
        close(process.input)
        process.input = -1
        var output: [UInt8] = [], errors: [UInt8] = []
        while process.output.isOpen || process.errors.isOpen {
            if let seconds, start.duration(to: .now) > .seconds(seconds) || output.count >= 64 << 20 {
                // The group has kubectl's login plugin.
                process.process.signal(SIGKILL, toGroup: true)
                let said: String = errors.isEmpty ? "" : "\n" + String(decoding: errors, as: UTF8.self).trimmed
                throw CommandFailure(description: "\(command[0]) gave no answer within \(seconds) s" + said)
            }
            _ = process.wait(milliseconds: 100)
            process.output.read(into: &output)
            process.errors.read(into: &errors)
        }
        return (process.end(), output, String(decoding: errors, as: UTF8.self))
    }
}
