import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTransfer

/// The source of `--from`.
enum PlaygroundSeed: Sendable {
    case snapshot(path: String)
    /// It has been read once, and has no mistake.
    case file(TransferFile)
    case cluster(ReachedCluster)

    /// - Throws: `CommandFailure` for a source that cannot be used.
    init(_ source: String, format: TransferFormat?, flags: SourceFlags) throws {
        let path = Paths.expanded(source)
        guard source == "-" || access(path, F_OK) == 0 else {
            let isNamed = try ClusterNames().cluster(in: [source]) != nil
            guard isNamed || source.contains(":") else {
                throw CommandFailure(
                    description: "--from \(source): there is no such file, and no cluster of this name")
            }
            self = .cluster(try ReachedCluster.find(flags.flags(source), environment: [:]))
            return
        }
        self = TransferFile.isSnapshot(path) ? .snapshot(path: path) : .file(try Self.checkedFile(path, format: format))
    }

    private static func checkedFile(_ path: String, format: TransferFormat?) throws -> TransferFile {
        do {
            let file = try TransferFile(path, format: format, base: nil)
            let reading = try file.reading()
            if let refusal = Safeguard().refusal(of: WriteEffect(added: 1), reading.doubts, flag: nil) {
                throw CommandFailure(description: "\(file.name): \(refusal)")
            }
            for note in reading.notes + reading.doubts.map(\.text) { Quarterdeck.complain("\(file.name): \(note)") }
            return file
        } catch let failure as CommandFailure {
            throw CommandFailure(
                description: "--from " + failure.description.replacing("--format", with: "--from-format"))
        }
    }

    var snapshot: String? { if case .snapshot(let path) = self { path } else { nil } }

    /// Writes the keys without their leases. The nodes have begun with a snapshot's.
    func fill(_ client: EtcdClient) async throws {
        var order = ClusterWriter.Order()
        order.pace = Pace(isHurried: true)
        let writer = ClusterWriter(client, order)
        switch self {
        case .snapshot: return
        case .file(let file):
            let records = try file.records()
            while let record = try records.next() { try await writer.take(record) }
        case .cluster(let cluster):
            let reader = try cluster.client()
            let result = await Result.awaiting { try await Self.copy(from: reader, to: writer) }
            await reader.close()
            do { try result.get() } catch { throw CommandFailure(description: "--from \(cluster.name): \(error)") }
        }
        try await writer.finish()
    }

    private static func copy(from reader: EtcdClient, to writer: ClusterWriter) async throws {
        _ = try await reader.requireOneCluster()
        var pages = KeyPages(reader, KeySelection.bounds([]))
        while let page = try await pages.next() {
            for pair in page { try await writer.take(TransferRecord(pair.key, pair.value)) }
        }
    }
}
