import Base
import Logging
import QuarterdeckLedger
import QuarterdeckModel

extension Logger {
    /// Logs a write for `--log-writes`: one line for each key or range. Keys are in the notation of the console.
    func log(_ write: LoggedWrite) {
        let program = write.program
        let facts: [String: String?] = [
            "call": write.operation,
            "revision": write.revision > 0 ? "\(write.revision.rawValue)" : nil,
            "lease": write.lease != .none ? Format.hex(write.lease) : nil,
            "error": write.failure,
            "user": write.user,
            "program": program.name,
            "process": program.process != 0 ? "\(program.process)" : nil,
            "remote": program.address,
            "library": program.library,
            "certificate": program.certificate,
        ]
        var metadata: Metadata = facts.compactMapValues { $0.flatMap { $0.isEmpty ? nil : .string($0) } }
        let message: Message = write.failure == nil ? "write" : "write without a result"
        guard !write.changes.isEmpty else { return info(message, metadata: metadata) }
        for change in write.changes {
            let end = change.range.wireRangeEnd
            metadata["change"] = change.isDelete ? "delete" : "put"
            metadata["key"] = .string(KeyNotation.write(change.range.start.bytes))
            metadata["range-end"] = end.isEmpty ? nil : .string(KeyNotation.write(end))
            info(message, metadata: metadata)
        }
    }
}
