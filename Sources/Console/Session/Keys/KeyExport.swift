import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTransfer

/// Exports of the Keys screen. They work like `quarterdeck dump`, one at a time.
struct KeyExport: SessionPart {
    let context: SessionContext

    func perform(_ command: TransferCommand) {
        guard case .export(let keys, let folders, let path) = command.act else {
            commands.cancel(.transfer)
            return commands.runNow(command.request) { .succeeded() }
        }
        commands.run(command.request, in: .transfer) {
            do {
                return try await export(keys, folders, path)
            } catch is CancellationError {
                return .succeeded("export stopped")
            }
        }
    }

    private func export(_ keys: [Key], _ folders: [Key], _ path: String) async throws -> CommandResult.Outcome {
        if let mismatch = monitor.mismatch { throw CommandFailure(description: "\(mismatch)") }
        // A separate connection with a memory limit for pages of unknown keys, so that other requests do not wait for
        // them.
        var configuration = client.learnedConfiguration
        configuration.maximumAnswerBytes = KeyPages.answerLimitBytes
        let client = try EtcdClient(configuration: configuration)
        do {
            let outcome = try await export(client, keys, folders, path)
            await client.close()
            return outcome
        } catch {
            await client.close()
            throw error
        }
    }

    private func export(_ client: EtcdClient, _ keys: [Key], _ folders: [Key], _ path: String) async throws
        -> CommandResult.Outcome
    {
        let ranges = keys.map { KeyRange.single($0) } + folders.map { KeyRange.prefix($0) }
        let dump = ClusterDump(ranges: KeySelection.bounds(ranges))
        let full = Paths.expanded(path), format = TransferFormat.named(path) ?? .json
        let sink: any DumpSink
        if format == .files {
            sink = try TreeSink(full, base: try await dump.folder(client))
        } else {
            sink = TextSink(format, try DumpOutput(full, replaces: false, offersFlag: false))
        }
        let report = try await dump.run(client, into: sink) { _ in }
        let mixed = report.turns.isEmpty ? "" : ", not all of one revision: the cluster was compacted during the export"
        let count = Format.plural(Int64(report.keys), "key")
        return .succeeded("\(count) exported to \(Paths.abbreviated(path)) (\(Format.bytes(report.bytes))\(mixed))")
    }
}
