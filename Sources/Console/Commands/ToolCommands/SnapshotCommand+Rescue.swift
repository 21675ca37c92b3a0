import ArgumentParser
import Base
import QuarterdeckCommandKit
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckRescue
import QuarterdeckSystem
import Server

extension SnapshotCommand {
    /// Exit status: 0 complete, 1 partial, 2 no file.
    struct RescueKeys: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rescue",
            abstract: "Recover the keys of a member that does not start.",
            discussion: """
                Reads the data directory of a stopped etcd 3.4 to 3.7 or Quarterdeck node, sound or damaged, and \
                writes its keys, leases and users as a snapshot. Nothing in DATA-DIR is changed. Exit status: \
                0 complete, 1 partial, 2 no file was written.

                Example:
                  quarterdeck snapshot rescue /var/lib/etcd rescued.db
                """
        )
        enum Format: String, ExpressibleByArgument, CaseIterable { case simple, json }

        @Argument(help: ArgumentHelp("The member's data directory.", valueName: "data-dir"), completion: .directory)
        var directory: String
        @Argument(
            help: ArgumentHelp("The snapshot file to create. It must not exist.", valueName: "file"),
            completion: .file())
        var file: String
        @Option(
            name: .customLong("wal-dir"), help: "The member's WAL directory, if it is separate.", completion: .directory
        )
        var walDir: String?
        @Option(
            name: [.customLong("write-out"), .customShort("w")],
            help: "Output format: simple, or json, which lists the keys that may be wrong.")
        var format = Format.simple

        func run() throws {
            let rescue: Rescue
            do {
                rescue = try save()
            } catch {
                let isFull = "\(error)".lowercased().contains("no space left")
                let advice = isFull ? ": choose a disk with room for a copy of the database" : ""
                throw CommandFailure(description: "\(error)\(advice)", status: 2)
            }
            switch format {
            case .simple:
                rescue.report.lines(about: file, doubtfulPrefixes: try rescue.doubtfulPrefixes()).forEach(Say.out)
                if rescue.report.notice.doubtfulKeyCount > 0 {
                    Say.out("  -w json lists the doubtful keys, and `quarterdeck open DATA-DIR` marks them.")
                }
                ([""] + rescue.report.advice(forSnapshot: file)).forEach(Say.out)
            case .json: try printJSON(rescue)
            }
            if !rescue.report.notice.isComplete { throw ExitCode(1) }
        }

        private func save() throws -> Rescue {
            let source = try MemberDirectory(directory, logDirectory: walDir)
            guard !source.isInUse else {
                throw SnapshotError(
                    "a running server holds \(directory): stop it first, since each start overwrites old pages. "
                        + "If it serves all keys, use `quarterdeck snapshot save`")
            }
            guard !source.contains(file) else {
                throw SnapshotError("\(file) would be inside of the member's directory: choose a place outside of it")
            }
            guard access(file, F_OK) != 0 else { throw SnapshotError("\(file) exists already: choose a new name") }
            let output = try AtomicFile(file, replaces: false)
            let line = ProgressLine()
            defer { line.clear() }
            func show(_ progress: SnapshotProgress) {
                line.show("\(progress.step) \(100 * progress.doneBytes / max(1, progress.totalBytes)) %")
            }
            let folder = file.parentFolder.isEmpty ? "." : file.parentFolder
            let rescue = try Rescue(source, scratchFolder: folder, progress: show)
            try rescue.save(into: output.temporaryPath, progress: show)
            try output.commit()
            return rescue
        }

        /// The keys are written one by one, as there can be millions.
        private func printJSON(_ rescue: Rescue) throws {
            let (report, notice) = (rescue.report, rescue.report.notice)
            func list(_ items: [String]) -> String { "[" + items.joined(separator: ",") + "]" }
            let lost = notice.lost.map {
                "{\"from\":\($0.from.rawValue),\"to\":\($0.to.map { "\($0.rawValue)" } ?? "null")}"
            }
            let fields: KeyValuePairs<String, any CustomStringConvertible> = [
                "complete": notice.isComplete, "revision": notice.revision.rawValue,
                "compactRevision": report.compactRevision.rawValue, "keys": report.keys, "leases": report.leases,
                "users": report.users, "authentication": JSONString.quoted(report.authentication.rawValue),
                "rootPassword": report.rootPassword.map { JSONString.quoted($0) } ?? "null",
                "appliedEntries": report.appliedEntries, "uncommittedEntries": report.uncommittedEntries,
                "lostRevisions": list(lost), "problems": list(notice.problems.map { JSONString.quoted($0) }),
                "notes": list(report.notes.map { JSONString.quoted($0) }),
            ]
            var text = "{" + fields.map { "\"\($0)\":\($1)," }.joined() + "\"doubtfulKeys\":["
            var separator = ""
            try rescue.forEachDoubtfulKey { key in
                text += "\(separator)\"\(Base64.text(key))\""
                separator = ","
                if text.utf8.count > 64 << 10 { StandardStream.output.write(exchange(&text, with: "")) }
            }
            StandardStream.output.write(text + "]}\n")
        }
    }
}
