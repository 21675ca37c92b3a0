import ArgumentParser
import Base
import Client
import QuarterdeckBackup
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckHTTP
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Server

/// Backups that go on by themselves, and back to any moment of them.
package struct BackupCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Back up continuously, and restore any revision.",
        discussion: """
            A full backup is a snapshot that gunzip and etcd's tools read, and each one is verified. Between them, \
            every change is written out after some seconds. Works with etcd and with Quarterdeck's nodes.

            Example:
              quarterdeck backup run --to /var/backups/etcd --keep 7d
            """,
        subcommands: [Run.self, Now.self, List.self, Verify.self, Restore.self, Prune.self]
    )

    /// Lines of a command that goes on for months. Under systemd the journal has the time already.
    fileprivate static func log(json: Bool) -> BackupLog {
        let hasJournal = ProcessInfo.processInfo.environment["JOURNAL_STREAM"] != nil
        return BackupLog { level, text in
            let now = Format.iso(Clock.now())
            if json {
                Say.out(#"{"at":"\#(now)","level":"\#(level.rawValue)","text":\#(JSONString.quoted(text))}"#)
            } else {
                Say.error((hasJournal ? "" : now + " ") + (level == .info ? "" : level.rawValue + ": ") + text)
            }
        }
    }

    package init() {}
}

extension BackupCommand {
    struct Run: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Back up continuously: full backups on a schedule, and every change between them.",
            discussion: """
                After a restart it continues where it ended, and reads what it missed from the cluster's history. If \
                that was compacted, it says so and makes a full backup. Each full backup is read back, restored, and \
                compared with the cluster.

                Example:
                  quarterdeck backup run --to /var/backups/etcd --full-every 24h --keep 7d
                """
        )
        @OptionGroup var place: BackupPlaceFlags
        @Option(
            name: .customLong("full-every"), help: ArgumentHelp("Interval between full backups.", valueName: "time"))
        var fullEvery = LongSpan(milliseconds: 86_400_000)
        @Option(
            name: .customLong("delta-every"),
            help: ArgumentHelp(
                "Interval between incremental backups (deltas). A crash can lose this much.", valueName: "time"))
        var deltaEvery = LongSpan(milliseconds: 10_000)
        @Option(
            name: .customLong("delta-bytes"),
            help: ArgumentHelp(
                "Write an incremental backup early when the changes reach this size.", valueName: "bytes"))
        var deltaBytes =
            4 << 20
        @Option(
            name: .customLong("prove-every"),
            help: ArgumentHelp("Interval between test restores of the incremental backups.", valueName: "time"))
        var proveEvery = LongSpan(
            milliseconds: 21_600_000)
        @OptionGroup var kept: RetentionFlags
        @Option(
            help: ArgumentHelp(
                "Serve Prometheus metrics at this address, such as 127.0.0.1:9419.", valueName: "host:port"))
        var metrics: String?
        @OptionGroup var scratch: WorkFolderFlag
        @Flag(help: "Log events as JSON lines on standard output.") var json = false
        @OptionGroup var cluster: ClusterFlags

        func validate() throws {
            if let metrics, HTTPListener.Address(metrics) == nil { throw ValidationError("--metrics \(metrics): give an address and a port, such as 127.0.0.1:9419") }
            guard (1 << 10...256 << 20).contains(deltaBytes) else { throw ValidationError("--delta-bytes \(deltaBytes): give 1024 to 268435456") }
            if fullEvery.milliseconds < 10_000 { throw ValidationError("--full-every: give 10s or more") }
        }

        func run() throws {
            var options = BackupOptions()
            options.fullEveryMilliseconds = fullEvery.milliseconds
            options.deltaEveryMilliseconds = deltaEvery.milliseconds
            options.deltaBytes = deltaBytes
            options.proveEveryMilliseconds = proveEvery.milliseconds
            options.retention = kept.retention
            options.workFolder = scratch.path
            let (coding, reached) = (try place.coding(), try cluster.reach())
            let work = CommandTask(signals: SignalInbox.install())
            let client = try reached.withoutPrefix.client(), log = BackupCommand.log(json: json)
            // The service keeps all endpoints, and asks them again before each full backup.
            _ = try work.fetch { try await client.requireOneCluster() }
            let service = BackupService(
                reached.link(client), to: place.target, coding: coding, options: options, log: log)
            let address = metrics.flatMap { HTTPListener.Address($0) }
            try work.run {
                do {
                    try await service.run { board in
                        if let address { try await BackupMetrics.serve(board, at: address) }
                    }
                } catch is CancellationError {}
                await client.close()
            }
        }
    }

    struct Now: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make one full backup, verify it, and exit.",
            discussion: """
                For cron, and before a dangerous change. It can share a location with `backup run`. Exit status 1 \
                means that the verification failed.

                Example:
                  quarterdeck backup now --to /var/backups/etcd --keep-full 10
                """
        )
        @OptionGroup var place: BackupPlaceFlags
        @OptionGroup var kept: RetentionFlags
        @OptionGroup var scratch: WorkFolderFlag
        @Flag(help: "Print the result as JSON.") var json = false
        @OptionGroup var cluster: ClusterFlags

        private struct Summary: Encodable {
            var file: String
            var revision: Int64
            var bytes: Int64
            var proof: String
            var reason: String?
            var deleted: Int
        }

        func run() throws {
            var options = BackupOptions()
            options.retention = kept.retention
            options.workFolder = scratch.path
            let (coding, reached, target) = (try place.coding(), try cluster.reach(), place.target)
            let work = CommandTask(signals: SignalInbox.install())
            let client = try reached.withoutPrefix.checkedClient(work)
            let log = BackupLog { _, text in Say.complain(text) }
            let service = BackupService(reached.link(client), to: target, coding: coding, options: options, log: log)
            let result = try work.run {
                let meter = SharedProgress()
                defer { meter.clear() }
                let result = try await service.once { meter.show($0) }
                await client.close()
                return result
            }
            let proof = result.note.proof
            if json {
                try Say.json(
                    Summary(
                        file: result.name.description, revision: result.name.revision, bytes: result.note.storedBytes, proof: proof?.result.rawValue ?? "", reason: proof?.reason,
                        deleted: result.deleted))
            } else {
                let size = Format.bytes(Int(result.note.storedBytes))
                Say.out("\(reached.name) at revision \(result.name.revision) backed up to \(target.title): \(result.name) (\(size)), \(proof?.result.text ?? "not proven")")
                if let reason = proof?.reason { Say.complain(reason) }
                if result.deleted > 0 { Say.out("\(Format.plural(Int64(result.deleted), "old file")) deleted") }
            }
            if proof?.result == .failed { throw ExitCode(1) }
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the backups, their revisions, and whether a test restore has proven them.",
            discussion: """
                Example:
                  quarterdeck backup list --from /var/backups/etcd
                """,
            aliases: ["ls"]
        )
        @OptionGroup var place: BackupPlaceFlags
        @Flag(help: "Print the result as JSON.") var json = false

        private struct Document: Encodable {
            struct Full: Encodable {
                var file: String
                var at: String
                var revision: Int64
                var bytes: Int64?
                var proof: String?
                var reason: String?
            }
            var timeline: String
            var cluster: String?
            var fulls: [Full]
            /// Changes lead on from the last full backup up to here.
            var revision: Int64?
            var until: String
            var unfinished: Int
        }

        func run() throws {
            let target = place.target, work = CommandTask(signals: SignalInbox.install())
            let (catalogue, notes) = try work.fetch {
                try await BlockingWork.run { stop in
                    let catalogue = Catalogue(names: try target.list(stop))
                    var notes: [BackupName: BackupNote] = [:]
                    for full in catalogue.lines.flatMap(\.fulls) { notes[full] = try? BackupNote.read(full, from: target, stop) }
                    return (catalogue, notes)
                }
            }
            if json {
                return try Say.json(catalogue.lines.map { List.document($0, notes) })
            }
            guard !catalogue.lines.isEmpty else { return Say.error("\(target.title) has no backup") }
            for line in catalogue.lines {
                Say.out("timeline \(line.timeline)" + (line.fulls.last.flatMap { notes[$0] }.map { " of \($0.cluster)" } ?? ""))
                for full in line.fulls {
                    let note = notes[full], size = note.map { Format.bytes(Int($0.storedBytes)) } ?? "?"
                    let proof = note?.proof?.result.text ?? (note == nil ? "its note cannot be read" : "not proven")
                    Say.out("  \(Format.dayAndClock(full.at, zone: Clock.timeZone))  revision \(Format.count(full.revision).leftPadded(12))  \(size.leftPadded(8))  \(proof)")
                }
                if let newest = line.newest, newest.reach > newest.full.revision {
                    let time: String = Format.dayAndClock(newest.deltas.last?.at ?? line.end, zone: Clock.timeZone)
                    Say.out("  and every change up to revision \(Format.count(newest.reach)), \(time)")
                }
                if let stranded = line.strandedDelta {
                    Say.out("  a delta is MISSING before revision \(Format.count(stranded.revision))")
                }
                if !line.unfinished.isEmpty { Say.out("  \(Format.plural(Int64(line.unfinished.count), "full backup")) unfinished: being written, or interrupted") }
            }
        }

        private static func document(_ line: Catalogue.Line, _ notes: [BackupName: BackupNote]) -> Document {
            let fulls = line.fulls.map { name -> Document.Full in
                let note = notes[name]
                return Document.Full(
                    file: name.description, at: Format.iso(name.at), revision: name.revision, bytes: note?.storedBytes, proof: note?.proof?.result.rawValue,
                    reason: note?.proof?.reason)
            }
            return Document(
                timeline: line.timeline.description, cluster: line.fulls.last.flatMap { notes[$0]?.cluster }, fulls: fulls, revision: line.newest?.reach,
                until: Format.iso(line.end),
                unfinished: line.unfinished.count)
        }
    }

    struct Verify: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: """
                Read backups again, restore them into a temporary store, and compare them with what the cluster had.
                """,
            discussion: """
                It does not contact the cluster: the cluster's own figures are stored beside each backup. Ends with \
                status 1 if a backup is damaged.

                Example:
                  quarterdeck backup verify --from /var/backups/etcd --all
                """
        )
        @OptionGroup var place: BackupPlaceFlags
        @Flag(help: "Verify all full backups, not only the newest of each timeline.") var all = false
        @OptionGroup var scratch: WorkFolderFlag
        @Flag(help: "Print the result as JSON.") var json = false

        private struct Line: Encodable {
            var file: String
            var revision: Int64
            var result: String
            var reason: String?
        }

        func run() throws {
            let (target, coding, isAll, parent) = (place.target, try place.coding(), all, scratch.path)
            let work = CommandTask(signals: SignalInbox.install())
            let findings = try work.fetch {
                try await BlockingWork.run { stop in
                    let verification = Verification(target, coding: coding, work: try WorkFolder(in: parent))
                    return try Catalogue(names: try target.list(stop)).lines.flatMap { line in
                        try (isAll ? line.fulls : line.fulls.suffix(1)).flatMap { try verification.run(line, $0, stop) }
                    }
                }
            }
            guard !findings.isEmpty else { throw CommandFailure(description: "\(target.title) has no backup") }
            if json {
                try Say.json(findings.map { Line(file: $0.name.description, revision: $0.reach ?? $0.name.revision, result: $0.result.rawValue, reason: $0.reason) })
            } else {
                for finding in findings {
                    let what = finding.reach.map { "\(finding.name) with its deltas up to revision \($0)" } ?? finding.name.description
                    Say.out("\(what): \(finding.result.text)" + (finding.reason.map { ": \($0)" } ?? ""))
                }
            }
            if findings.contains(where: { $0.result == .failed }) { throw ExitCode(1) }
        }
    }

    struct Prune: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Delete old backups. The newest verified backup and all later ones are kept.",
            discussion: """
                Example:
                  quarterdeck backup prune --from /var/backups/etcd --keep 7d --dry-run
                """
        )
        @OptionGroup var place: BackupPlaceFlags
        @OptionGroup var kept: RetentionFlags
        @Flag(name: .customLong("dry-run"), help: "List what would be deleted, without deleting it.") var isDry = false
        @Flag(help: "Print the result as JSON.") var json = false

        func validate() throws { if !kept.retention.isOn { throw ValidationError("say what to keep: --keep 7d, --keep-full 10, or both") } }

        func run() throws {
            let (target, retention, isDry) = (place.target, kept.retention, isDry), work = CommandTask(signals: SignalInbox.install())
            let names = try work.run {
                try await BlockingWork.run { stop in
                    let names = try retention.excess(on: target, at: Clock.now(), stop)
                    if !isDry { for name in names { try target.delete(name, stop) } }
                    return names
                }
            }
            if json { return try Say.json(names) }
            for name in names { Say.out(name) }
            Say.error(names.isEmpty ? "nothing to delete" : "\(Format.plural(Int64(names.count), "file")) \(isDry ? "would be " : "")deleted")
        }
    }
}

extension ReachedCluster {
    fileprivate func link(_ client: EtcdClient) -> ClusterLink {
        ClusterLink(client: client, name: name, tunnel: ConnectionOptions.tunnelTitle(of: options.endpoints))
    }
}

extension BackupState.Proof {
    var text: String {
        switch self {
        case .proven: "proven"
        case .failed: "FAILED"
        case .notCompared: "restored, not compared"
        }
    }
}

/// A progress line that several threads write.
final class SharedProgress: @unchecked Sendable {
    // @unchecked: the line is only touched under the lock.
    private let lock = ThreadLock(), line = ProgressLine()
    func show(_ text: String) { lock.withLock { line.show(text) } }
    func clear() { lock.withLock { line.clear() } }
}
