import ArgumentParser
import Base
import QuarterdeckBackup
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckCtl
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Server

extension BackupCommand {
    struct Restore: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: """
                Restore a revision or a point in time, to a snapshot file or a data directory for `quarterdeck serve`.
                """,
            discussion: """
                The file has etcd's format: etcdutl snapshot restore, quarterdeck snapshot restore and quarterdeck \
                open read it. It has the users and roles of that moment, and the history. A data directory gets a \
                raised revision in place of the history, so that clients read all keys again.

                Example:
                  quarterdeck backup restore --from /var/backups/etcd --at 20m --output old.db
                """
        )
        @OptionGroup var place: BackupPlaceFlags
        @Option(help: ArgumentHelp("Restore to this revision. (default: the newest)", valueName: "revision"))
        var revision: Int64?
        @Option(
            name: .customLong("at"), parsing: .unconditional,
            help: ArgumentHelp(
                "Restore to this time: '2026-12-23 06:20', 'yesterday 14:05', 14:05, 20m (ago), or a revision.",
                valueName: "time"))
        var moment: String?
        @Option(name: [.customLong("output"), .customShort("o")], help: ArgumentHelp("The new snapshot file.", valueName: "file"), completion: .file()) var output: String?
        @Option(
            name: .customLong("data-dir"),
            help: ArgumentHelp(
                """
                Restore to a new data directory for one node. For several nodes, use --output and then `quarterdeck \
                snapshot restore`.
                """,
                valueName: "directory"),
            completion: .directory)
        var dataDirectory: String?
        @Option(
            help: ArgumentHelp(
                "The timeline to restore, if `backup list` shows several. A prefix of its name is enough.",
                valueName: "name")) var timeline: String?
        @Flag(help: "Overwrite an existing output file.") var replace = false
        @Flag(
            name: .customLong("incomplete"),
            help: "With --replace: overwrite even if the backup is damaged or ends before --at.")
        var takesIncomplete = false
        @Flag(
            name: .customLong("old-accounts"),
            help: "Restore also if users or roles changed, and no full backup has them yet. Keys get the earlier ones.")
        var takesOldAccounts = false
        @Flag(help: "Print the result as JSON.") var json = false

        private struct Summary: Encodable {
            var revision: Int64
            var output: String
            var bytes: UInt64
            var lastChange: String?
            var nextChange: String?
            var nextChangeAfter: String?
            var unknownLeases: Int
            /// Of the data directory.
            var raisedRevision: Int64?
            var at: String?
            var offset: String?
        }

        func validate() throws {
            if (output == nil) == (dataDirectory == nil) { throw ValidationError("give either --output or --data-dir") }
            if revision != nil, moment != nil { throw ValidationError("give either --revision or --at") }
            if let revision, revision < 1 { throw ValidationError("--revision \(revision): the first one is 1") }
        }

        private func phrase() throws -> PastPhrase {
            if let revision { return .revision(Revision(revision)) }
            guard let moment else { return .now }
            let now = Clock.now()
            let phrase: PastPhrase
            do { phrase = try PastPhrase.read(moment, now: now, zone: Clock.timeZone) } catch {
                throw ValidationError("--at \(moment): \(error)")
            }
            if case .time(let time) = phrase, time > now {
                throw ValidationError("--at \(moment): that is in the future")
            }
            return phrase
        }

        /// The point and its timeline. `-900` counts from the newest revision of the backup, and stays in its timeline.
        private static func locate(
            _ phrase: PastPhrase, _ timeline: String?, in target: any BackupTarget, _ stop: StopSign
        ) throws -> (RestorePoint, String?) {
            switch phrase {
            case .now: return (.newest, timeline)
            case .revision(let revision): return (.revision(revision.rawValue), timeline)
            case .time(let time): return (.time(time), timeline)
            case .back(let count):
                let catalogue = Catalogue(names: try target.list(stop))
                try catalogue.requireOneChoice(for: .newest, timeline: timeline, on: target, stop)
                let newest = try catalogue.plan(for: .newest, timeline: timeline, in: target.title)
                guard count < newest.reach else {
                    throw CommandFailure(description: "--at -\(count): the backup ends at revision \(newest.reach)")
                }
                return (.revision(newest.reach - count), newest.full.timeline.description)
            }
        }

        private static func time(_ moment: Moment) -> String { Format.withOffset(moment, zone: Clock.timeZone) }

        func run() throws {
            let (target, coding, phrase, chosen) = (place.target, try place.coding(), try phrase(), timeline)
            let path = output.map { URL(fileURLWithPath: Paths.expanded($0)).standardizedFileURL.path }
            if let path, !replace, access(path, F_OK) == 0 { throw CommandFailure(description: "\(Paths.abbreviated(path)) exists already (--replace replaces it)") }
            let directory = dataDirectory.map { URL(fileURLWithPath: Paths.expanded($0)).standardizedFileURL.path }
            let work = CommandTask(signals: SignalInbox.install())
            let (replaces, takesOldAccounts) = (replace, takesOldAccounts)
            let safeguard = Safeguard(accepted: takesIncomplete ? [.damaged, .incomplete] : [])
            let (plan, outcome, broken, raised) = try work.run {
                try await BlockingWork.run { stop in
                    let meter = ProgressLine()
                    defer { meter.clear() }
                    let folder = try directory.map { _ in try WorkFolder() }
                    let file = path ?? folder!.file("snapshot.db")
                    let (point, timeline) = try Self.locate(phrase, chosen, in: target, stop)
                    let result = try QuarterdeckBackup.Restore.run(
                        point, timeline: timeline, takesOldAccounts: takesOldAccounts, from: target, coding: coding,
                        to: file, stop
                    ) {
                        meter.show($0)
                    } mayReplace: { plan, outcome, broken in
                        guard replaces else {
                            throw CommandFailure(description: "\(Paths.abbreviated(file)) exists already")
                        }
                        // A file that is there stays until it is certain that the new one is not less.
                        let doubts = Restore.doubts(plan, outcome, broken)
                        if let refusal = safeguard.refusal(of: WriteEffect(overwritten: 1, of: "file"), doubts, flag: nil) {
                            throw CommandFailure(description: "\(refusal): choose another --output, or add --incomplete")
                        }
                    }
                    var raised: Int64?
                    if let directory {
                        var configuration = NodeConfiguration()
                        configuration.name = "default"
                        configuration.dataDirectory = directory
                        configuration.initialCluster = try NodeConfiguration.parseInitialCluster("default=http://localhost:2380")
                        configuration.initialAdvertisePeerURLs = try NodeURL.list(parsing: "http://localhost:2380")
                        var restore = SnapshotRestore(path: file, configuration: configuration)
                        // Clients have seen the newest revision of any timeline, such as that of an earlier restore.
                        let seen = Catalogue(names: try target.list(stop)).lines.compactMap(\.newest?.reach).max() ?? 0
                        restore.bumpRevision = RevisionBump.standard + UInt64(max(0, seen - result.outcome.revision))
                        raised = try restore.run { meter.show($0) }.revision
                    }
                    meter.clear()
                    if let warning = SnapshotAlarms(file).warning { Say.complain(warning) }
                    return (result.plan, result.outcome, result.broken, raised)
                }
            }
            for fault in broken { Say.complain("\(fault): restored without it") }
            try tell(plan, outcome, Paths.abbreviated(path ?? directory!), raised: raised)
            warn(plan, outcome)
        }

        /// Why the new file may have less than the person expects.
        private static func doubts(_ plan: Catalogue.Plan, _ outcome: QuarterdeckBackup.Restore.Outcome, _ broken: [BrokenFile]) -> [Doubt] {
            var doubts = broken.map { Doubt(.damaged, stops: .losses, "\($0)") }
            if outcome.nextChange == nil, case .time(let moment) = plan.point, moment > outcome.until {
                doubts.append(Doubt(.incomplete, stops: .losses, "the backup ends at \(Self.time(outcome.until)), before \(Self.time(moment))"))
            }
            return doubts
        }

        private func tell(
            _ plan: Catalogue.Plan, _ outcome: QuarterdeckBackup.Restore.Outcome, _ place: String, raised: Int64?
        ) throws {
            let at: Moment? = if case .time(let moment) = plan.point { moment } else { nil }
            if json {
                return try Say.json(
                    Summary(
                        revision: outcome.revision, output: place, bytes: outcome.bytes, lastChange: outcome.lastChange.map(Format.iso),
                        nextChange: outcome.nextChange.map { Format.iso($0.at) },
                        nextChangeAfter: outcome.nextChange.map { Format.iso($0.since) }, unknownLeases: outcome.unknownLeases,
                        raisedRevision: raised, at: at.map(Format.iso),
                        offset: at.map { Format.offset($0, zone: Clock.timeZone) }))
            }
            Say.out("revision \(outcome.revision) restored to \(place) (\(Format.bytes(Int(outcome.bytes))))")
            if let raised { Say.out("the member continues at revision \(raised), so that clients read all keys again") }
            if let at { Say.out("--at was read as \(Self.time(at))") }
            if let last = outcome.lastChange { Say.out("its last change was seen at \(Self.time(last))") }
            if let next = outcome.nextChange {
                let blur = next.at.since(next.since).milliseconds
                Say.out(
                    "the next one, left out, was seen at \(Self.time(next.at))"
                        + (blur > 5_000 ? ", and may have happened up to \(Format.age(milliseconds: blur)) before" : ""))
            }
        }

        private func warn(_ plan: Catalogue.Plan, _ outcome: QuarterdeckBackup.Restore.Outcome) {
            if outcome.accounts != .ofRevision {
                Say.complain("users and roles are those of the full backup of \(Self.time(plan.full.at))")
            }
            if outcome.nextChange == nil, case .time(let moment) = plan.point, moment > outcome.until {
                Say.complain("the backup ends at \(Self.time(outcome.until)): what happened between then and \(Self.time(moment)), if anything, is not in it")
            }
            if outcome.unknownLeases > 0 {
                Say.complain(
                    "\(Format.plural(Int64(outcome.unknownLeases), "lease")) expired before the backup read the TTL: restored with a TTL of 60 s"
                )
            }
        }
    }
}
