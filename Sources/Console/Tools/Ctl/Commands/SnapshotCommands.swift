import Base
import Client
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckRescue
import QuarterdeckSystem
import Server

/// `snapshot`: of a member through the API, and what etcdutl does with the file.
enum SnapshotCommands {
    static let command = Command(use: "snapshot <subcommand>", short: "Manages etcd node snapshots", subcommands: [save, restore(isOld: true), status(isOld: true)])

    private static let save = Command(
        use: "save <filename>", short: "Stores an etcd node backend snapshot to a given file", handlesSignals: true,
        run: { invocation in
            guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "snapshot save expects one argument") }
            let path = invocation.text(0), session = try await invocation.connect()
            // A name or a tunnel stands for a whole cluster.
            let isContext: Bool = session.settings.isSet("context") && !invocation.flags.isSet("endpoints")
            let isNamed: Bool = isContext || session.client.configuration.route != nil
            guard session.endpoints.count == 1 || isNamed else {
                throw Failure(.interrupted, "snapshot must be requested to one selected node, not multiple [\(session.endpoints.joined(separator: " "))]")
            }
            // Gigabytes take their time: a limit is one that was given.
            let timeout = session.settings.isSet("command-timeout") ? session.timeout : nil
            do {
                if isNamed { try await session.client.requireOneCluster() }
                let size = try await invocation.stopped.orEnd {
                    // As in etcdctl, a member without a leader sends what it has.
                    try await SnapshotSave.run(
                        session.client, to: path, replaces: true, timeout: timeout, needsQuorum: false
                    ) { _, _ in }
                }
                // Nothing is left of what had come.
                if size == nil { throw Failure(.interrupted, "context canceled") }
            } catch let failure as CommandFailure { throw Failure(.interrupted, failure.description) }
            session.output.line("Snapshot saved at \(path)")
        })

    /// - Parameter isOld: etcdctl's, which etcd has moved to etcdutl.
    static func status(isOld: Bool) -> Command {
        Command(
            use: "status <filename>", short: (isOld ? "[deprecated] " : "") + "Gets backend snapshot status of a given file",
            long: """
                When --write-out is set to simple, this command prints out comma-separated status lists for each endpoint.
                The items in the lists are hash, revision, total keys, total size.

                """ + (isOld ? "\nMoved to 'etcdctl snapshot status ...'\n" : ""),
            run: { invocation in
                if isOld { invocation.output.complain("Deprecated: Use `etcdutl snapshot status` instead.\n") }
                guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "snapshot status requires exactly one argument") }
                let printer = try invocation.printer(invocation.flags), status: SnapshotStatus
                do { status = try SnapshotStatus.read(invocation.text(0)) } catch { throw Failure(.error, "\(error)") }
                try printer.print(status)
            })
    }

    static func restore(isOld: Bool) -> Command {
        var flags = [
            Flag("data-dir", .string, isOld ? "Path to the data directory" : "Path to the output data directory"),
            Flag("wal-dir", .string, "Path to the WAL directory (use --data-dir if none given)"),
            Flag("initial-cluster", .string, "default=http://localhost:2380", "Initial cluster configuration for restore bootstrap"),
            Flag("initial-cluster-token", .string, "etcd-cluster", "Initial cluster token for the etcd cluster during restore bootstrap"),
            Flag("initial-advertise-peer-urls", .string, "http://localhost:2380", "List of this member's peer URLs to advertise to the rest of the cluster"),
            Flag("name", .string, "default", "Human-readable name for this member"),
            Flag("skip-hash-check", "Ignore snapshot integrity hash value (required if copied from data directory)"),
        ]
        flags += [
            Flag("bump-revision", .uint64, "How much to increase the latest revision after restore", isAddition: true),
            Flag(
                "mark-compacted", "Mark the latest revision after restore as the point of scheduled compaction (required if --bump-revision > 0, disallowed otherwise)",
                isAddition: true),
            Flag("initial-memory-map-size", .uint64, "Without effect: the store grows as it is filled", isAddition: true),
        ]
        return Command(
            use: isOld ? "restore <filename> [options]" : "restore <filename> --data-dir {output dir} [options]", short: "Restores an etcd member snapshot to an etcd directory",
            long: isOld ? "Moved to `etcdctl snapshot restore ...`\n" : "", flags: flags,
            run: { invocation in
                if isOld { invocation.output.complain("Deprecated: Use `etcdutl snapshot restore` instead.\n") }
                guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "snapshot restore requires exactly one argument") }
                try restore(invocation.text(0), invocation.flags, invocation.output)
            })
    }

    /// The directory is one for our nodes: `quarterdeck serve` starts on it, and etcd does not.
    private static func restore(_ path: String, _ flags: FlagSet, _ output: Output) throws(Failure) {
        guard (flags.unsigned("bump-revision") > 0) == flags.bool("mark-compacted") else { throw Failure(.badArguments, "--mark-compacted required if --revision-bump > 0") }
        let name = flags.text("name")
        var configuration = NodeConfiguration()
        configuration.name = name
        configuration.dataDirectory = flags.text("data-dir")
        let logDirectory = flags.text("wal-dir")
        if !logDirectory.isEmpty { configuration.logDirectory = URL(fileURLWithPath: logDirectory).standardizedFileURL.path }
        configuration.initialClusterToken = flags.text("initial-cluster-token")
        do {
            configuration.initialAdvertisePeerURLs = try NodeURL.list(parsing: flags.text("initial-advertise-peer-urls"))
            configuration.initialCluster = try NodeConfiguration.parseInitialCluster(flags.text("initial-cluster"))
        } catch { throw Failure(.error, "\(error)") }
        guard configuration.initialCluster.contains(where: { $0.name == name }) else {
            throw Failure(.error, "couldn't find local name \(GoText.quoted(name)) in the initial cluster configuration")
        }
        if flags.bool("skip-hash-check"), let objection = Rescue.objection(toRestoring: path) {
            throw Failure(.error, objection)
        }
        var restore = SnapshotRestore(path: path, configuration: configuration)
        restore.skipsHashCheck = flags.bool("skip-hash-check")
        restore.bumpRevision = flags.unsigned("bump-revision")
        do {
            let outcome = try restore.run()
            output.complain(
                "restored revision \(outcome.revision) for member \(outcome.member) in \(configuration.dataDirectory.isEmpty ? name + ".etcd" : configuration.dataDirectory): start it with `quarterdeck serve`, not with etcd"
            )
            if let warning = SnapshotAlarms(path).warning { output.complain(warning) }
        } catch { throw Failure(.error, "\(error)") }
    }
}

extension Printer {
    func print(_ status: SnapshotStatus) throws(Failure) {
        let json = GoJSON.object(["hash": "\(status.hash)", "revision": "\(status.revision)", "totalKey": "\(status.totalKeys)", "totalSize": "\(status.totalBytes)"])
        if try file(
            json, ["hash", "revision", "total keys", "total size"],
            [String(status.hash, radix: 16), "\(status.revision)", "\(status.totalKeys)", DecimalBytes.text(status.totalBytes)])
        {
            return
        }
        field("Hash", status.hash)
        field("Revision", status.revision)
        field("Keys", status.totalKeys)
        field("Size", status.totalBytes)
    }

    /// False: `fields` is wanted.
    func file(_ json: String, _ heads: [String], _ row: [String]) throws(Failure) -> Bool {
        switch format {
        case .json: output.line(json)
        case .yaml: output.write(YAMLText.text(json: json).utf8)
        case .simple: output.line(row.joined(separator: ", "))
        case .table: for line in TextTable.lines(heads: heads, rows: [row]) { output.line(line) }
        case .protobuf: throw unsupported
        case .fields: return false
        }
        return true
    }
}
