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
        guard case .export(let keys, let revision, let path) = command.act else {
            commands.cancel(.transfer)
            return commands.runNow(command.request) { .succeeded() }
        }
        commands.run(command.request, in: .transfer) {
            do {
                return try await export(keys, at: revision, path)
            } catch is CancellationError {
                return .succeeded("export stopped")
            }
        }
    }

    private func export(_ keys: KeyChoice, at revision: Revision, _ path: String) async throws -> CommandOutcome {
        if let mismatch = monitor.mismatch { throw CommandFailure(description: "\(mismatch)") }
        // A separate connection with a memory limit for pages of unknown keys, so that other requests do not wait for
        // them.
        var configuration = client.learnedConfiguration
        configuration.maximumAnswerBytes = KeyPages.answerLimitBytes
        let client = try EtcdClient(configuration: configuration)
        do {
            let outcome = try await export(client, keys, at: revision, path)
            await client.close()
            return outcome
        } catch {
            await client.close()
            throw error
        }
    }

    private func export(_ client: EtcdClient, _ keys: KeyChoice, at revision: Revision, _ path: String) async throws
        -> CommandOutcome
    {
        let ranges: [KeyRange] =
            switch keys {
            case .keys(let names): names.map { .single($0) }
            case .folder(let prefix): [.prefix(prefix)]
            }
        // A dump without ranges has all keys.
        guard !ranges.isEmpty else { throw CommandFailure(description: "no key is selected") }
        var dump = ClusterDump(ranges: KeySelection.bounds(ranges))
        dump.revision = revision
        let full = Paths.expanded(path), format = TransferFormat.named(path) ?? .json
        let sink: any DumpSink
        if format == .files {
            sink = try TreeSink(full, base: try await dump.folder(client))
        } else {
            sink = TextSink(format, try DumpOutput(full, replaces: false, offersFlag: false))
        }
        let report = try await dump.run(client, into: sink) { _ in }
        let mixed = report.turns.isEmpty ? "" : ", not all of one revision: the cluster was compacted during the export"
        var count = Format.plural(Int64(report.keys), "key")
        if case .keys(let names) = keys, report.keys < names.count {
            count = "only \(Format.count(report.keys)) of \(Format.plural(Int64(names.count), "key"))"
        }
        if revision != .zero { count += " of rev \(Format.count(revision))" }
        return .succeeded("\(count) exported to \(Paths.abbreviated(path)) (\(Format.bytes(report.bytes))\(mixed))")
    }
}
