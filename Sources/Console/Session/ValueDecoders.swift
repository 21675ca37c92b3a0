import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import QuarterdeckYAML
import Synchronization

/// The user's commands that convert values to text: `decoders.yaml` in the configuration has a line `prefix: command` for each. The command reads the value
/// from its standard input.
struct ValueDecoders: Sendable {
    /// The longest matching prefix is used.
    private let commands: [(prefix: [UInt8], command: String)]

    private static let limitMilliseconds = 5_000
    /// The limit for the output.
    private static let limitBytes = 1 << 20

    static var path: String { Paths.configuration() + "/decoders.yaml" }

    /// Reads the current file. It is small, so that it is read for each value, and a change takes effect at once.
    static func read(_ path: String = ValueDecoders.path) throws(CommandFailure) -> ValueDecoders {
        func failure(_ fault: TextFile.Fault) -> CommandFailure { CommandFailure(description: fault.described(in: Paths.abbreviated(path))) }
        do throws(TextFile.Fault) {
            guard let text = try TextFile.read(path) else { return ValueDecoders(commands: []) }
            return try ValueDecoders(text)
        } catch { throw failure(error) }
    }

    private init(commands: [(prefix: [UInt8], command: String)]) { self.commands = commands.sorted { $0.prefix.count > $1.prefix.count } }

    init(_ text: String) throws(TextFile.Fault) {
        guard let root = try YAMLFile.composeSettings(text), root.scalar?.string != "" else {
            self.init(commands: [])
            return
        }
        func fault(_ node: YAMLNode, _ reason: String) -> TextFile.Fault { TextFile.Fault(reason, line: node.mark.line, column: node.mark.column) }
        guard case .mapping(let mapping) = root else { throw fault(root, "expected lines of the form prefix: command") }
        var commands: [(prefix: [UInt8], command: String)] = []
        for (name, value) in mapping {
            guard let word = name.scalar?.string, let command = value.scalar?.string, !command.isEmpty else {
                throw fault(value, "expected a command, such as: protoc --decode_raw")
            }
            do { commands.append((try KeyNotation.read(word, isPart: true), command)) } catch { throw fault(name, "\(error)") }
        }
        self.init(commands: commands)
    }

    func command(for key: Key) -> String? { commands.first { key.bytes.starts(with: $0.prefix) }?.command }

    // MARK: Running

    /// - Throws: the reason why there is no text, in one line.
    static func run(_ command: String, on value: [UInt8]) async throws(CommandFailure) -> [UInt8] {
        let file = temporaryFolder() + "/quarterdeck-value-\(UUID().uuidString)"
        do { try PrivateFile.create(file, value) } catch { throw CommandFailure(description: "\(error)") }
        defer { unlink(file) }
        let output = Mutex((text: [UInt8](), last: String?.none))
        let add: @Sendable (String) -> Void = { line in
            output.withLock { output in
                if !line.allSatisfy(\.isWhitespace) { output.last = line }
                if output.text.count < limitBytes { output.text += Array(line.utf8) + [0x0a] }
            }
        }
        let process: ChildProcess
        do {
            // The shell opens the file, so that the command gets only a descriptor, and cannot write to the file.
            process = try await ChildProcess.start(
                ["/bin/sh", "-c", "exec /bin/sh -c \"$1\" < \"$2\"", "sh", command, file], environment: ProcessInfo.processInfo.environment, takesInput: false,
                line: add, ended: { _, _ in })
        } catch { throw CommandFailure(description: "\(error)") }
        // The process leads a session of its own, so that this ends its children, too. A value that is not shown any more needs no text.
        let end = await withTaskCancellationHandler {
            await process.ended(withinMilliseconds: limitMilliseconds)
        } onCancel: {
            kill(-process.pid, SIGKILL)
        }
        guard let end else {
            kill(-process.pid, SIGKILL)
            throw CommandFailure(description: "no end after \(limitMilliseconds / 1_000) s")
        }
        let (text, last) = output.withLock { $0 }
        guard end.status == 0 else { throw CommandFailure(description: last ?? end.text) }
        return text
    }
}

extension KeyReader {
    /// Decodes the value if there is a decoder for its key.
    func decode(_ value: KeyValue) async {
        var news = DecodedValue(key: value.path, modRevision: value.modRevision, text: nil)
        do throws(CommandFailure) {
            guard let command = try ValueDecoders.read().command(for: value.path) else { return }
            news.text = try await ValueDecoders.run(command, on: value.value)
        } catch {
            news.failure = "decoder: \(error)"
        }
        if !Task.isCancelled { mailbox.post(.decoded(news)) }
    }
}
