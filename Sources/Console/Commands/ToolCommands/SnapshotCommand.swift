import ArgumentParser
import Base
import Client
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckCtl
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckRescue
import QuarterdeckSystem
import Server

/// Snapshots in etcd's format, with the names and meanings of etcdctl and etcdutl.
package struct SnapshotCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "snapshot",
        abstract: "Save, describe, restore and rescue snapshots.",
        discussion: """
            The files have etcd's format, so they move data between etcd and Quarterdeck in both directions.

            Example:
              quarterdeck snapshot save backup.db
            """,
        subcommands: [Save.self, Status.self, Restore.self, RescueKeys.self]
    )

    package init() {}
}

extension SnapshotCommand {
    struct Save: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Save the database of one member to a file, as etcdctl snapshot save does.",
            discussion: """
                Works with etcd and with quarterdeck's own nodes. The file has every write that was acknowledged \
                before, so it needs a quorum. It appears under its name when it is whole and its checksum is right.

                Example:
                  quarterdeck snapshot save backup.db --endpoints host1:2379
                """
        )
        @Argument(help: ArgumentHelp("The snapshot file to create.", valueName: "file"), completion: .file())
        var file: String
        @OptionGroup var target: ClusterFlags

        func run() throws {
            let cluster: ReachedCluster = try target.reach()
            let options: ConnectionOptions = cluster.options
            var configuration: ClientConfiguration
            let client: EtcdClient
            do {
                configuration = try options.configuration()
                // A member that has restarted without a quorum then says so, in place of a silent wait.
                configuration.acceptsOldState = true
                client = try EtcdClient(configuration: configuration)
            } catch { throw CommandFailure(description: "\(error)") }
            // One endpoint may be a load balancer in front of two clusters.
            _ = try blocking { try await client.requireOneCluster() }
            guard options.endpoints.count == 1 || cluster.isNamed || configuration.route != nil else {
                let endpoints = options.endpoints.joined(separator: ", ")
                let reason = "snapshot must be requested to one selected node, not multiple: \(endpoints)"
                throw CommandFailure(description: reason, status: 64)
            }
            // As etcdctl: no end to the time that it may take, unless it was given.
            let variable: String? = ProcessInfo.processInfo.environment["ETCDCTL_COMMAND_TIMEOUT"]
            let hasTimeout = target.connection.commandTimeout != nil || !cluster.isNamed && variable?.isEmpty == false
            let timeout = hasTimeout ? configuration.requestTimeout : nil
            let path = file
            let size = try blocking {
                let meter = ProgressLine()
                defer { meter.clear() }
                let size = await Result.awaiting {
                    try await SnapshotSave.run(client, to: path, replaces: true, timeout: timeout) {
                        meter.show(SnapshotProgress(step: "saving", doneBytes: $0, totalBytes: $1))
                    }
                }
                await client.close()
                return try size.get()
            }
            Say.out("Snapshot saved at \(path) (\(DecimalBytes.text(size)))")
        }
    }

    struct Status: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Describe a snapshot file: hash, revision, keys and size.",
            discussion: """
                Reads snapshots of etcd and of quarterdeck, and checks their structure; restore checks the checksum \
                too. "Total keys" counts all records, with the history, as etcd 3.5 does. "Live keys" counts the \
                keys at the newest revision.

                Example:
                  quarterdeck snapshot status backup.db -w table
                """
        )
        enum Format: String, ExpressibleByArgument, CaseIterable { case simple, json, fields, table }

        @Argument(help: ArgumentHelp("The snapshot file.", valueName: "file"), completion: .file()) var file: String
        @Option(name: [.customLong("write-out"), .customShort("w")], help: "Output format: simple, json, fields or table.") var format = Format.simple

        func run() throws {
            let meter = ProgressLine()
            let status: SnapshotStatus
            do { status = try SnapshotStatus.read(file) { meter.show($0) } } catch {
                meter.clear()
                throw CommandFailure(description: "\(error)")
            }
            meter.clear()
            Say.out(Self.text(status, format))
            // Scripts read that line by position, so it keeps its four fields.
            guard format == .simple else { return }
            Say.error("Live keys: \(status.liveKeys). The third field counts all records, with the history.")
        }

        static func text(_ status: SnapshotStatus, _ format: Format) -> String {
            var row = [String(status.hash, radix: 16), "\(status.revision)", "\(status.totalKeys)", DecimalBytes.text(status.totalBytes)]
            switch format {
            case .simple: return row.joined(separator: ", ")
            case .json:
                return "{\"hash\":\(status.hash),\"revision\":\(status.revision),\"totalKey\":\(status.totalKeys),\"totalSize\":\(status.totalBytes)"
                    + ",\"liveKeys\":\(status.liveKeys)}"
            case .fields:
                return "\"Hash\" : \(status.hash)\n\"Revision\" : \(status.revision)\n\"Keys\" : \(status.totalKeys)\n\"Size\" : \(status.totalBytes)"
                    + "\n\"Live\" : \(status.liveKeys)"
            case .table:
                let heads = ["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "LIVE KEYS"]
                row.append("\(status.liveKeys)")
                let widths = zip(heads, row).map { max($0.count, $1.count) }
                let rule = "+" + widths.map { String(repeating: "-", count: $0 + 2) }.joined(separator: "+") + "+"
                func line(_ cells: [String], _ pad: (String, Int) -> String) -> String { "| " + zip(cells, widths).map(pad).joined(separator: " | ") + " |" }
                func centre(_ text: String, _ width: Int) -> String {
                    let left = (width - text.count) / 2
                    return String(repeating: " ", count: left) + text + String(repeating: " ", count: width - text.count - left)
                }
                return [rule, line(heads, centre), rule, line(row) { $0.leftPadded($1) }, rule].joined(separator: "\n")
            }
        }
    }

    struct Restore: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Build a member's data directory from a snapshot of etcd or of quarterdeck.",
            discussion: """
                Members of the new cluster are each restored from the same file, with their own --name, and then \
                started with `quarterdeck serve` and the same --initial-cluster and --initial-cluster-token. Give \
                the peer URLs also for one member: it keeps those of the restore, and later members need them. \
                The revision is raised, so that clients read all keys again.

                Example:
                  quarterdeck snapshot restore backup.db --data-dir restored
                """
        )
        @Argument(help: ArgumentHelp("The snapshot file.", valueName: "file"), completion: .file()) var file: String
        @Option(
            name: .customLong("data-dir"), help: "Data directory; must be empty or not exist. (default: NAME.etcd)",
            completion: .directory) var dataDir: String?
        @Option(
            name: .customLong("wal-dir"),
            help: "WAL directory; must be empty or not exist. (default: below the data directory)",
            completion: .directory) var walDir: String?
        @Option(help: "Name of this member.") var name = "default"
        @Option(name: .customLong("initial-cluster"), help: "All members of the new cluster, name=url separated by commas. (default: NAME=http://localhost:2380)") var initialCluster: String?
        @Option(name: .customLong("initial-cluster-token"), help: "Distinguishes the new cluster from others.") var initialClusterToken = "etcd-cluster"
        @Option(name: .customLong("initial-advertise-peer-urls"), help: "Peer URLs that this member advertises.")
        var initialAdvertisePeerURLs = "http://localhost:2380"
        @Flag(
            name: .customLong("skip-hash-check"),
            help: "Skip the checksum. Needed for a file copied from a data directory.") var skipHashCheck = false
        @Option(
            name: .customLong("bump-revision"),
            help: """
                Raise the revision by this much, and compact the history. Use the same number on all members. 0 keeps \
                both, for a move.
                """)
        var bumpRevision: UInt64 = RevisionBump.standard
        @Option(name: .customLong("initial-memory-map-size"),
                help: "Ignored. Accepted for compatibility with etcdutl.")
        var initialMemoryMapSize: UInt64 = 0
        @Flag(
            name: .customLong("mark-compacted"),
            help: "Accepted for compatibility with etcdutl. A raised revision is always marked as compacted.")
        var markCompacted = false

        func run() throws {
            guard bumpRevision > 0 || !markCompacted else {
                throw CommandFailure(description: "--mark-compacted needs a --bump-revision above 0", status: 64)
            }
            var configuration = NodeConfiguration()
            configuration.name = name
            configuration.dataDirectory = dataDir ?? ""
            if let walDir, !walDir.isEmpty { configuration.logDirectory = URL(fileURLWithPath: walDir).standardizedFileURL.path }
            configuration.initialClusterToken = initialClusterToken
            do {
                configuration.initialAdvertisePeerURLs = try NodeURL.list(parsing: initialAdvertisePeerURLs)
                configuration.initialCluster = try NodeConfiguration.parseInitialCluster(initialCluster ?? "\(name)=http://localhost:2380")
            } catch { throw CommandFailure(description: "\(error)", status: 64) }
            guard configuration.initialCluster.contains(where: { $0.name == name }) else {
                throw CommandFailure(description: "couldn't find local name \"\(name)\" in the initial cluster configuration", status: 64)
            }
            if skipHashCheck, let objection = Rescue.objection(toRestoring: file) {
                throw CommandFailure(description: objection)
            }
            var restore = SnapshotRestore(path: file, configuration: configuration)
            restore.skipsHashCheck = skipHashCheck
            restore.bumpRevision = bumpRevision
            let meter = ProgressLine()
            let outcome: SnapshotRestore.Outcome
            do { outcome = try restore.run { meter.show($0) } } catch {
                meter.clear()
                throw CommandFailure(description: "\(error)")
            }
            meter.clear()
            for bucket in outcome.unknownBuckets { Say.complain("bucket \"\(bucket)\" is none of etcd's and was left out") }
            Say.out("Restored \(outcome.entries) entries up to revision \(outcome.revision) as member \(outcome.member) of cluster \(outcome.cluster) in \(dataDir ?? "\(name).etcd")")
            if let warning = SnapshotAlarms(file).warning { Say.complain(warning) }
        }
    }
}
