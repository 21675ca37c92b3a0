import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTransfer

/// Exports and imports of the Keys screen. They work like `quarterdeck dump` and `load`, one at a time.
extension ClusterSession {
    func perform(_ command: TransferCommand) {
        let start = Clock.monotonicNanoseconds()
        if command.act == .stop {
            cancel(.transfer)
            return finish(command.request, .done(revision: nil, detail: nil), since: start)
        }
        let isFree = startUnlessRunning(.transfer) {
            var preview: TransferPreview?
            let outcome: CommandResult.Outcome
            do { outcome = try await self.carryOut(command.act, &preview) } catch is CancellationError {
                outcome = .done(revision: nil, detail: command.act.stopped)
            } catch {
                outcome = Self.outcome(of: error)
            }
            self.release(.transfer)
            self.finish(command.request, outcome, since: start, preview: preview)
        }
        if !isFree { finish(command.request, .failed("another file is being read or written"), since: start) }
    }

    private func carryOut(_ act: TransferCommand.Act, _ preview: inout TransferPreview?) async throws -> CommandResult.Outcome {
        if let mismatch = monitor.mismatch { throw CommandFailure(description: "\(mismatch)") }
        // A separate connection with a memory limit for pages of unknown keys, so that other requests do not wait for them.
        var configuration = client.configuration
        configuration.maximumAnswerBytes = KeyPages.answerLimitBytes
        let client = try EtcdClient(configuration: configuration)
        do {
            let outcome: CommandResult.Outcome
            switch act {
            case .export(let keys, let folders, let path): outcome = try await export(client, keys, folders, path)
            case .compare(let path):
                let file = try TransferFile(Paths.expanded(path), format: nil, base: nil)
                let reading = try file.reading()
                var compared = try await write(file, client, isRehearsal: true).preview
                let effect = WriteEffect(added: compared.added, overwritten: compared.changed)
                if let refusal = Safeguard().refusal(of: effect, reading.doubts, flag: nil) { throw CommandFailure(description: "\(refusal). quarterdeck load can accept it") }
                compared.notes = reading.doubts.map(\.text) + reading.notes
                preview = compared
                outcome = .done(revision: nil, detail: nil)
            case .load(let path):
                // The file may have changed since the person confirmed the import.
                let file = try TransferFile(Paths.expanded(path), format: nil, base: nil), doubts = try file.reading().doubts
                if let refusal = Safeguard().refusal(of: WriteEffect(added: 1), doubts, flag: nil) { throw CommandFailure(description: refusal) }
                let mayLose = Safeguard().objections(to: WriteEffect(overwritten: 1), doubts).isEmpty
                let (done, revision) = try await write(file, client, isRehearsal: false, mayLose: mayLose)
                outcome = .done(revision: revision, detail: "imported: \(Format.count(done.added)) added, \(Format.count(done.changed)) changed")
            case .stop: preconditionFailure("there is nothing to carry out")
            }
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

    private func write(_ file: TransferFile, _ client: EtcdClient, isRehearsal: Bool, mayLose: Bool = true) async throws -> (preview: TransferPreview, revision: Revision?) {
        var order = ClusterWriter.Order()
        order.onlyAdds = !mayLose
        order.isRehearsal = isRehearsal
        var changed: [Key] = [], added: [Key] = []
        let writer = ClusterWriter(client, order) { change, key in
            if change == .changed, changed.count < 4 { changed.append(Key(key)) }
            if change == .added, added.count < 4 { added.append(Key(key)) }
        }
        do {
            let records = try file.records()
            while let record = try records.next() { try await writer.take(record) }
        } catch let fault as RecordFault { throw CommandFailure(description: fault.described(in: file.name)) }
        try await writer.finish()
        var preview = TransferPreview()
        (preview.added, preview.changed, preview.same, preview.unleased) = (writer.tally.added, writer.tally.changed, writer.tally.same, writer.tally.unleased)
        preview.examples = Array((changed + added).prefix(4))
        return (preview, writer.tally.revision > 0 ? Revision(writer.tally.revision) : nil)
    }
}

extension TransferCommand.Act {
    /// The message after the person has stopped it.
    fileprivate var stopped: String {
        switch self {
        case .export: "export stopped"
        case .load: "import stopped: keys that are written stay"
        case .compare, .stop: "stopped"
        }
    }
}
