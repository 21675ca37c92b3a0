import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTransfer

/// Exports of the Keys screen. They work like `quarterdeck dump`, one at a time.
struct KeyExport: SessionPart {
    let context: SessionContext
    let reader: KeyReader

    func perform(_ command: TransferCommand) {
        switch command.act {
        case .export(let keys, let revision, let path):
            run(command.request) { try await export(keys, at: revision, path) }
        case .saveValue(let key, let revision, let path):
            run(command.request) { try await saveValue(of: key, at: revision, path) }
        case .saveDiff(let diff, let path):
            run(command.request) { .succeeded(try await reader.save(diff, to: path)) }
        case .stop:
            commands.cancel(.transfer)
            commands.runNow(command.request) { .succeeded() }
        }
    }

    private func run(_ request: RequestID, _ export: @escaping @Sendable () async throws -> CommandOutcome) {
        commands.run(request, in: .transfer) {
            if let mismatch = monitor.mismatch { throw CommandFailure(description: "\(mismatch)") }
            do {
                return try await export()
            } catch is CancellationError {
                return .succeeded("export stopped")
            }
        }
    }

    private func saveValue(of key: Key, at revision: Revision, _ path: String) async throws -> CommandOutcome {
        let result = try await client.range(RangeQuery(.single(key), revision: revision))
        let time = revision == .zero ? "" : " at rev \(Format.count(revision))"
        guard let value = result.kvs.first?.value else {
            throw CommandFailure(description: "\(Format.text(key)) does not exist\(time): no file was written")
        }
        try ValueFile.write(value, to: path)
        return .succeeded("value\(time) saved to \(Paths.abbreviated(path)) (\(Format.bytes(value.count)))")
    }

    private func export(_ keys: KeyChoice, at revision: Revision, _ path: String) async throws -> CommandOutcome {
        // A separate connection with a memory limit for pages of unknown keys, so that other requests do not wait for
        // them.
        var configuration = client.learnedConfiguration
        configuration.maximumAnswerBytes = KeyPages.answerLimitBytes
        let client = try EtcdClient(configuration: configuration)
        let outcome = await Result.awaiting { try await export(client, keys, at: revision, path) }
        await client.close()
        return try outcome.get()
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
        var count = Format.plural(Int64(report.keys), "key")
        if case .keys(let names) = keys, report.keys < names.count {
            count = "only \(Format.count(report.keys)) of \(Format.plural(Int64(names.count), "key"))"
        }
        if revision != .zero { count += " of rev \(Format.count(revision))" }
        return .succeeded("\(count) exported to \(Paths.abbreviated(path)) (\(Format.bytes(report.bytes)))")
    }
}
