import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// The keys of one revision, between their source and their destination.
///
/// A copy may wait for a person and must not overload its destination, so it can take longer than the source keeps a
/// revision. It therefore reads all keys before it writes the first.
package final class RecordSpool: DumpSink {
    private static let blockBytes: Int = 1 << 20

    package let canStartOver: Bool = true
    private var spool = Spool(in: temporaryFolder())
    private var blocks: [(offset: UInt64, count: Int)] = []
    private var block = ByteWriter()

    package init() {}

    package func begin(_ head: DumpHead) {}
    package func finish(_ end: DumpEnd) throws(CommandFailure) { try endBlock() }
    package func abandon() { startOver() }
    package func startOver() { (spool, blocks, block) = (Spool(in: temporaryFolder()), [], ByteWriter()) }

    package func add(_ record: TransferRecord) throws(CommandFailure) {
        block.writeCounted(record.key)
        block.writeCounted(record.value)
        for number in [record.lease.rawValue, record.leaseSeconds ?? 0, record.modRevision] {
            block.writeVarint(UInt64(bitPattern: number))
        }
        if block.bytes.count >= Self.blockBytes { try endBlock() }
    }

    private func endBlock() throws(CommandFailure) {
        do { blocks.append((try spool.append(block.bytes), block.bytes.count)) } catch {
            throw CommandFailure(description: "the keys cannot wait in \(error). Set TMPDIR to a folder with room")
        }
        block.bytes.removeAll(keepingCapacity: true)
    }

    /// Passes on all keys in their order. It can be repeated.
    package func forEach(_ body: (TransferRecord) async throws -> Void) async throws {
        for (offset, count) in blocks {
            guard let bytes = spool.read(at: offset, count: count) else {
                throw CommandFailure(description: "the temporary file with the keys cannot be read")
            }
            for record in try bytes.withUnsafeBytes(Self.records) { try await body(record) }
        }
    }

    private static func records(in block: UnsafeRawBufferPointer) throws -> [TransferRecord] {
        var reader = ByteReader(block)
        var records: [TransferRecord] = []
        func number() throws -> Int64 { Int64(bitPattern: try reader.readVarint()) }
        while !reader.isAtEnd {
            var record = TransferRecord(try reader.readCounted(), try reader.readCounted())
            record.lease = LeaseID(try number())
            if case let seconds = try number(), seconds > 0 { record.leaseSeconds = seconds }
            record.modRevision = try number()
            records.append(record)
        }
        return records
    }
}
