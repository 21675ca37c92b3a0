import ArgumentParser
import Base
import Client
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTransfer
import Server

/// `--from` and its options. They are those of `load` and `copy`, so that the advice in their messages applies.
package struct SeedFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Import the initial keys from a dump, a snapshot, or a cluster (its name or endpoints). "
                + "Ignored if --data-dir already has data.", valueName: "source"), completion: .file())
    var from: String?
    @Option(
        help: ArgumentHelp(
            "With --from: import only these keys: KEY, DIRECTORY/ or PREFIX*. Can be repeated. (default: all)",
            valueName: "key"))
    var keys: [String] = []
    @OptionGroup var filter: FilterFlag
    @OptionGroup var read: ReadFlags
    @Option(name: .customLong("from-format"), help: "The same as --format.")
    var fromFormat: ReadFormat?
    @OptionGroup var changes: KeyFlags
    @Flag(
        name: .customLong("skip-hash-check"),
        help: "Accept a snapshot without a checksum, such as a database from etcd's data directory.")
    var skipsHashCheck = false
    @OptionGroup var source: SourceFlags

    package init() {}

    /// The flags that were given, by the kind of source that they need.
    fileprivate var forFiles: [String] {
        Self.given([
            "--format": read.format != nil, "--below": read.below != nil, "--encoding": read.encoding != nil,
            "--incomplete": read.takesIncomplete, "--nested": read.nested != nil,
        ])
    }
    fileprivate var forKeys: [String] {
        Self.given([
            "--keys": !keys.isEmpty, "--filter": filter.text != nil, "--map": !changes.mappings.isEmpty,
            "--accept": !changes.accepted.isEmpty, "--no-leases": changes.leases == false,
        ])
    }
    fileprivate var forLeases: [String] { changes.leases.map { [$0 ? "--leases" : "--no-leases"] } ?? [] }
    fileprivate var forSnapshots: [String] { Self.given(["--skip-hash-check": skipsHashCheck]) }

    private static func given(_ flags: KeyValuePairs<String, Bool>) -> [String] { flags.filter(\.value).map(\.key) }

    func refuseWithoutSource() throws {
        guard let flag = (forFiles + forKeys + forSnapshots + forLeases).first
        else { return }
        throw ValidationError("\(flag) is an option of --from: name a source with it")
    }
}

/// The source of `--from`.
struct PlaygroundSeed: Sendable {
    private enum Source {
        case snapshot(path: String)
        case file(FileInput)
        case cluster(ReachedCluster)
    }

    let name: String
    /// nil: any user of this machine can read the source.
    let protection: SourceProtection?
    private let source: Source
    private let words: [KeyWord]
    private let filter: KeyFilter?
    private let mapping: KeyMapping
    private let safeguard: Safeguard
    private let keepsLeases: Bool

    /// Reads a file once. A cluster is not asked yet.
    /// - Throws: `CommandFailure` for a source that cannot be used.
    init(_ given: String, _ flags: SeedFlags) throws {
        func refuse(_ others: [String], for kind: String) throws {
            guard let flag = others.first else { return }
            throw ValidationError("--from \(given) is \(kind), and \(flag) does not apply to that")
        }
        (words, mapping) = (try [KeyWord](parsing: flags.keys), try flags.changes.mapping())
        filter = try flags.filter.parsed()
        (safeguard, keepsLeases) = (try flags.read.safeguard(flags.changes), flags.changes.leases ?? true)
        let path = Paths.expanded(given)
        if TransferFile.isSnapshot(path) {
            try refuse(flags.forFiles + flags.forKeys, for: "a snapshot")
            (name, source) = (given, .snapshot(path: path))
            protection = SourceProtection(file: path, isSnapshot: true)
            if let warning = SnapshotAlarms(path).warning { Say.complain(warning) }
        } else if given == "-" || access(path, F_OK) == 0 {
            try refuse(flags.forSnapshots, for: "not a snapshot")
            protection = SourceProtection(file: given == "-" ? given : path, isSnapshot: false)
            var read = flags.read
            read.format = read.format ?? flags.fromFormat
            do {
                let input = try FileInput(given, read, words: words, filter: filter, mapping: mapping)
                (name, source) = (input.file.name, .file(input))
            } catch let failure as CommandFailure {
                let reason = failure.description.replacing(
                    "| quarterdeck load -", with: "| quarterdeck playground --from -")
                throw CommandFailure(description: "--from \(reason)")
            }
        } else {
            guard try ClusterNames().cluster(in: [given]) != nil || given.contains(":") else {
                throw CommandFailure(description: "--from \(given): there is no such file, and no cluster of this name")
            }
            try refuse(flags.forFiles + flags.forSnapshots, for: "a cluster")
            let cluster = try ReachedCluster.find(flags.source.flags(given), environment: [:])
            (name, source) = (cluster.name, .cluster(cluster))
            protection = SourceProtection(cluster.options)
        }
        guard case .file(let input) = source else { return }
        // An empty cluster has no keys that a wrong guess could remove.
        let doubts = input.reading.doubts.filter { $0 != TransferFile.guessedMap }
        if let reason = refusal(doubts) { throw CommandFailure(description: "--from \(name): \(reason)") }
    }

    var snapshot: String? { if case .snapshot(let path) = source { path } else { nil } }

    /// nil: the keys may be written. The doubts are printed then.
    private func refusal(_ doubts: [Doubt]) -> String? {
        if let refusal = safeguard.refusal(of: WriteEffect(added: 1), doubts) { return refusal }
        for doubt in doubts { Say.complain("\(name): \(doubt.text)") }
        return nil
    }

    /// Writes the keys. The nodes have begun with those of a snapshot.
    /// - Returns: a note if keys have leases.
    func fill(_ client: EtcdClient) async throws -> String? {
        var order = ClusterWriter.Order()
        (order.pace, order.keepsLeases, order.canResume) = (Pace(isHurried: true), keepsLeases, false)
        let writer = ClusterWriter(client, order)
        do {
            switch source {
            case .snapshot: return nil
            case .file(let input): try await input.feed(writer)
            case .cluster(let cluster): try await copy(cluster, to: writer, order)
            }
            try await writer.finish()
        } catch let error as EtcdError where error.isService(.permissionDenied) && words.isEmpty {
            throw CommandFailure(
                description: "--from \(name): \(error). Name the keys that this user may read, such as --keys /app/")
        } catch let error as EtcdError where error.isService(.userEmpty) {
            throw CommandFailure(description: "--from \(name): \(error). It needs a login: give --from-user")
        } catch let error where !(error is CancellationError) {
            throw CommandFailure(description: "--from \(name): \(error)")
        }
        let notes: [String] = writer.tally.leaseNotes
        return notes.isEmpty ? nil : "--from: " + notes.joined(separator: "; ")
    }

    private func copy(_ cluster: ReachedCluster, to writer: ClusterWriter, _ order: ClusterWriter.Order) async throws {
        let reader = try cluster.client()
        let words = words.isEmpty ? cluster.defaultWords() : words
        let input = ClusterInput(reader, name: name, words: words, filter: filter, mapping: mapping, order: order)
        let result = await Result.awaiting {
            _ = try await reader.requireOneCluster()
            if let reason = refusal(try await input.doubts()) { throw CommandFailure(description: reason) }
            try await input.feed(writer)
        }
        await reader.close()
        try result.get()
        if let note = input.note { Say.complain(note) }
    }
}
