import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTransfer

/// Exports of the Keys screen. They work like `quarterdeck dump`, one at a time.
extension ClusterSession {
    func perform(_ command: TransferCommand) {
        let start = Clock.monotonicNanoseconds()
        guard case .export(let keys, let folders, let path) = command.act else {
            cancel(.transfer)
            return finish(command.request, .done(revision: nil, detail: nil), since: start)
        }
        let isFree = startUnlessRunning(.transfer) {
            let outcome: CommandResult.Outcome
            do { outcome = try await self.export(keys, folders, path) } catch is CancellationError {
                outcome = .done(revision: nil, detail: "export stopped")
            } catch {
                outcome = Self.outcome(of: error)
            }
            self.release(.transfer)
            self.finish(command.request, outcome, since: start)
        }
        if !isFree { finish(command.request, .failed("another file is being written"), since: start) }
    }

    private func export(_ keys: [Key], _ folders: [Key], _ path: String) async throws -> CommandResult.Outcome {
        if let mismatch = monitor.mismatch { throw CommandFailure(description: "\(mismatch)") }
        // A separate connection with a memory limit for pages of unknown keys, so that other requests do not wait for them.
        var configuration = client.configuration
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

    private func export(_ client: EtcdClient, _ keys: [Key], _ folders: [Key], _ path: String) async throws -> CommandResult.Outcome {
        let ranges = keys.map { KeyRange.single($0) } + folders.map { KeyRange.prefix($0) }
        let dump = ClusterDump(ranges: KeySelection.bounds(ranges))
        let full = Paths.expanded(path), format = TransferFormat.named(path) ?? .json
        let sink: any DumpSink
        if format == .files { sink = try TreeSink(full, base: try await dump.folder(client)) } else { sink = TextSink(format, try DumpOutput(full, replaces: false)) }
        let report = try await dump.run(client, into: sink) { _ in }
        let mixed = report.turns.isEmpty ? "" : ", not all of one revision: the cluster was compacted during the export"
        return .done(revision: nil, detail: "\(Format.plural(Int64(report.keys), "key")) exported to \(Paths.abbreviated(path)) (\(Format.bytes(report.bytes))\(mixed))")
    }
}
