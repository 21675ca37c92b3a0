import ArgumentParser
import Base
import Client
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTransfer

/// How a file is read. The same for `load` and `--from`.
package struct ReadFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Input format: json, yaml, files, pairs (etcdctl get --prefix) or map (each name is "
                + "a key). (default: detected from the content)"))
    package var format: ReadFormat?
    @Option(
        help: ArgumentHelp(
            "Key prefix for an imported tree of files, such as /app/. (default: the dump's prefix)",
            valueName: "prefix"))
    package var below: String?
    @Option(
        help: ArgumentHelp(
            "Encoding of keys and values, unless the file declares one: text, base64, base64-values (the keys "
                + "are text) or hex (\\xNN). (default: depends on the format)", valueName: "encoding"))
    package var encoding: TextEncoding?
    @Option(
        help: ArgumentHelp(
            "Import a value that is an object or a list: keys (a key for each inner value, with the names joined "
                + "by /) or value (one value).", valueName: "way"))
    package var nested: NestedValues?
    @Flag(name: .customLong("incomplete"), help: "Import a truncated dump. Same as --accept incomplete.")
    package var takesIncomplete = false

    package init() {}

    package func base() throws -> [UInt8]? {
        guard let below else { return nil }
        do { return try KeyNotation.read(below) } catch { throw ValidationError("--below \(below): \(error)") }
    }

    package func safeguard(_ keys: KeyFlags) throws -> Safeguard {
        var safeguard = try keys.safeguard()
        if takesIncomplete { safeguard.accepted.insert(.incomplete) }
        return safeguard
    }
}

extension [KeyWord] {
    package init(parsing keys: [String]) throws {
        do { self = try keys.map { try KeyWord($0) } } catch { throw ValidationError("\(error)") }
    }
}

extension ReachedCluster {
    /// The selection of a command that names no keys: the prefix in the cluster's file, or all. Prints that prefix.
    package func defaultWords() -> [KeyWord] {
        guard let word = options.prefix.map(KeyWord.init(prefix:)) else { return [] }
        Say.complain("reading only the prefix \(word.text), to which \(name) is limited")
        return [word]
    }
}

/// The chosen keys of a file that has been read once and has no mistake. `load` and `--from` write them.
package struct FileInput: Sendable {
    package let file: TransferFile
    package let reading: TransferFile.Reading
    private let words: [KeyWord]
    private let filter: KeyFilter?
    private let mapping: KeyMapping

    /// Prints the notes about the file.
    /// - Parameter path: `-` for standard input.
    package init(_ path: String, _ flags: ReadFlags, words: [KeyWord], filter: KeyFilter?, mapping: KeyMapping) throws {
        let file = try TransferFile(
            path == "-" ? path : Paths.expanded(path), format: flags.format?.format, base: flags.base(),
            encoding: flags.encoding, nested: flags.nested)
        let meter = ProgressLine()
        do {
            defer { meter.clear() }
            reading = try file.reading(words, mapping, filter: filter) {
                meter.show("\(file.name): \(Format.count($0)) keys read")
            }
        }
        (self.file, self.words, self.filter, self.mapping) = (file, words, filter, mapping)
        for note in reading.notes { Say.complain("\(file.name): \(note)") }
        if reading.chosen == 0, reading.keys > 0 {
            let cause = reading.doubts.first { $0.kind == .slash }?.text ?? (filter == nil ? nil : KeyFilter.noMatch)
            let reason = cause.map { ": \($0)" } ?? ""
            let count = Format.plural(Int64(reading.keys), "key")
            throw CommandFailure(description: "\(file.name) has \(count), and none of those\(reason)")
        }
    }

    package func feed(_ writer: ClusterWriter) async throws {
        let isChosen = KeySelection.predicate(words, filter)
        do {
            let records = try file.records()
            while var record = try records.next() {
                guard isChosen(record) else { continue }
                record.key = mapping(record.key)
                try await writer.take(record)
            }
        } catch let fault as RecordFault {
            throw CommandFailure(description: fault.described(in: file.name))
        }
    }
}

/// The chosen keys of a cluster. `copy` and `--from` write them.
package final class ClusterInput: @unchecked Sendable {
    // @unchecked: one task at a time uses it.
    private let reader: EtcdClient
    private let name: String
    private let words: [KeyWord]
    private let filter: KeyFilter?
    private let mapping: KeyMapping
    private let order: ClusterWriter.Order
    private let progress: (ClusterDump.Progress) -> Void
    /// Set by the first `feed`, so that a second one has the keys that the person has seen.
    private var keys: (spool: RecordSpool, count: Int)?

    package init(
        _ reader: EtcdClient, name: String, words: [KeyWord], filter: KeyFilter?, mapping: KeyMapping,
        order: ClusterWriter.Order, progress: @escaping (ClusterDump.Progress) -> Void = { _ in }
    ) {
        self.progress = progress
        self.reader = reader
        self.name = name
        self.words = words
        self.filter = filter
        self.mapping = mapping
        self.order = order
    }

    private var ranges: [KeyBounds] {
        let named = KeySelection.bounds(words.map(\.range))
        return filter?.narrowed(named) ?? named
    }

    /// A warning after `feed`: the filter matched nothing.
    package var note: String? { filter != nil && keys?.count == 0 ? "\(name): \(KeyFilter.noMatch)" : nil }

    /// Prints the notes about the words.
    package func doubts() async throws -> [Doubt] {
        let search = try await KeyWord.Search(words, in: reader)
        for note in search.notes { Say.complain("\(name): \(note)") }
        if mapping.isEmpty { return search.doubts }
        let census = try await KeyCensus.take(ranges, filter: filter, in: reader, revision: .zero, mapping)
        guard order.removesIn.isEmpty || census.isOrdered else {
            throw CommandFailure(
                description: "--delete: the rules of --map change the order of the keys: copy one directory at a time")
        }
        return search.doubts + census.doubts
    }

    package func feed(_ writer: ClusterWriter) async throws {
        if keys == nil { keys = try await read() }
        try await keys?.spool.forEach { record in
            var record: TransferRecord = record
            record.key = mapping(record.key)
            try await writer.take(record)
        }
    }

    private func read() async throws -> (spool: RecordSpool, count: Int) {
        var dump = ClusterDump(ranges: KeySelection.bounds(words.map(\.range)))
        dump.filter = filter
        let spool = RecordSpool()
        let report: ClusterDump.Report = try await dump.run(reader, into: spool, progress: progress)
        guard order.removesIn.isEmpty || report.keys > 0 else {
            throw CommandFailure(
                description: "\(name) has none of these keys: with --delete everything would be removed")
        }
        return (spool, report.keys)
    }
}
