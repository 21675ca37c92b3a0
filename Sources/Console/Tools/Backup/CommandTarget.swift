import Base
import QuarterdeckProcesses
import QuarterdeckSystem

/// Whatever the person's commands reach: object stores, other machines, tapes. `{name}` in a command is the file's name, which needs no quotes.
package struct CommandTarget: BackupTarget {
    package struct Commands: Hashable, Sendable {
        /// Reads the file from its standard input.
        package var put: String
        /// Prints the file.
        package var get: String
        /// Prints the names of all files, the last word of a line each.
        package var list: String
        package var delete: String

        package init(put: String, get: String, list: String, delete: String) {
            self.put = put
            self.get = get
            self.list = list
            self.delete = delete
        }
    }

    package let title: String
    let commands: Commands

    package init(_ title: String, _ commands: Commands) {
        self.title = title
        self.commands = commands
    }

    /// The four commands for a place that rclone knows.
    /// - Parameter place: `remote:path`.
    package init(rclone place: String) {
        let folder = place.hasSuffix(":") || place.hasSuffix("/") ? place : place + "/"
        let file = ShellText.quoted(folder + CommandTarget.placeholder)
        // 3: the folder is not there yet.
        let commands = Commands(
            put: "rclone rcat \(file)", get: "rclone cat \(file)", list: "rclone lsf --files-only \(ShellText.quoted(place)) || [ $? -eq 3 ]", delete: "rclone deletefile \(file)")
        self.init("rclone:" + place, commands)
    }

    package static let placeholder = "{name}"

    private func command(_ text: String, _ name: String) -> String { text.replacing(CommandTarget.placeholder, with: name) }

    package func prepare() {}

    package func list(_ stop: StopSign) throws -> [String] {
        let sink = MemorySink(limit: 256 << 20, "the list of files")
        do { try read(commands.list, stop, into: sink) } catch let failure as PlaceFailure {
            // `aws s3 ls` ends with 1 and says nothing where no file is. With a fault it says which.
            guard sink.bytes.isEmpty, commands.list.contains("aws "), commands.list.contains(" s3 ls"), failure.description.hasSuffix(": exit 1") else { throw failure }
        }
        return String(decoding: sink.bytes, as: UTF8.self).split(whereSeparator: \.isNewline).compactMap { line in
            line.split(whereSeparator: \.isWhitespace).last.map { word in String(word.split(separator: "/").last ?? word) }
        }
    }

    package func get(_ name: String, _ stop: StopSign, into sink: any ByteSink) throws { try read(command(commands.get, name), stop, into: sink) }

    private static func start(_ command: String, takesInput: Bool) throws(PlaceFailure) -> FilterProcess {
        do { return try FilterProcess(shell: command, takesInput: takesInput) } catch { throw PlaceFailure(description: error.description) }
    }

    private func read(_ command: String, _ stop: StopSign, into sink: any ByteSink) throws {
        let process = try CommandTarget.start(command, takesInput: false)
        try stop.whileRunning(stop: { process.stop() }) {
            var buffer = [UInt8](repeating: 0, count: 256 << 10)
            do {
                while case let count = buffer.withUnsafeMutableBytes({ process.read(into: $0) }), count > 0 {
                    try buffer.withUnsafeBytes { try sink.write(UnsafeRawBufferPointer(rebasing: $0[..<count])) }
                }
            } catch {
                process.stop()
                try? process.finish()
                throw error
            }
            do { try process.finish() } catch {
                try stop.check()
                throw PlaceFailure(description: "\(error)")
            }
        }
    }

    package func put(_ name: String, _ stop: StopSign, _ write: (any ByteSink) throws -> Void) throws {
        let process = try CommandTarget.start(command(commands.put, name), takesInput: true)
        try stop.whileRunning(stop: { process.stop() }) {
            do { try write(Input(process: process)) } catch {
                // Killed before its input ends, or it would take what came so far for the whole. One that reads no more has its own reason.
                if !(error is Input.Closed) { process.stop() }
                do { try process.finish() } catch let failure where error is Input.Closed {
                    try stop.check()
                    throw PlaceFailure(description: "\(failure)")
                } catch {}
                try stop.check()
                throw error is Input.Closed ? PlaceFailure(description: "\(command(commands.put, name)): it ended before it had read everything") : error
            }
            do { try process.finish() } catch {
                try stop.check()
                throw PlaceFailure(description: "\(error)")
            }
        }
    }

    package func delete(_ name: String, _ stop: StopSign) throws { try read(command(commands.delete, name), stop, into: MemorySink(limit: 1 << 20, "what the command printed")) }

    private final class Input: ByteSink {
        struct Closed: Error {}
        private let process: FilterProcess
        init(process: FilterProcess) { self.process = process }
        func write(_ bytes: UnsafeRawBufferPointer) throws { if !process.write(bytes) { throw Closed() } }
        func finish() {}
    }
}
