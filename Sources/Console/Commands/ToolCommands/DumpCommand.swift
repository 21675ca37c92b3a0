import ArgumentParser
import Base
import Client
import QuarterdeckCommandKit
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTransfer

/// Writes keys to a file.
package struct DumpCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "dump",
        abstract: "Export keys and values to a file.",
        discussion: """
            The formats are JSON lines, YAML, etcdctl lines and a tree of files. All keys are read at one revision. \
            The file gets its name only when it is complete. `quarterdeck load` reads it back, except for etcdctl \
            lines, which a shell runs. All formats have leases. JSON and YAML also have revisions.

            Example:
              quarterdeck dump /app/ -o app.yaml
            """
    )

    @Argument(help: ArgumentHelp("Which keys: KEY, DIRECTORY/ or PREFIX*. (default: all)", valueName: "key"))
    var keys: [String] = []
    @Option(help: ArgumentHelp("Also export the key range that starts at this key.", valueName: "key")) var from: String?
    @Option(help: ArgumentHelp("End of the key range of --from (exclusive).", valueName: "key")) var before: String?
    @OptionGroup var filter: FilterFlag
    @Option(
        name: [.customLong("output"), .customShort("o")],
        help: ArgumentHelp(
            "Output file, or a new directory for a tree of files. (default: standard output)", valueName: "path"),
        completion: .file())
    var output: String?
    @Option(help: "Output format: json, yaml, etcdctl or files. (default: by the output's name, else json)") var format: WrittenFormat?
    @Flag(help: "Overwrite an existing output file.") var replace = false
    @Option(help: ArgumentHelp("Export the keys as of this revision. (default: now)", valueName: "revision"))
    var revision: Int64?
    /// Each dump has one revision. The manual of 1.1.0 shows this flag.
    @Flag(name: .customLong("one-revision"), help: .hidden) var oneRevision = false
    @Flag(help: "Print a summary as JSON; the keys go to --output.") var json = false
    @OptionGroup var target: ClusterFlags

    private struct Summary: Encodable {
        var cluster: String
        var output: String?
        var keys: Int
        var bytes: Int
        var revision: Int64
        /// One for all keys.
        let consistent = true
        var leased: Int
    }

    package init() {}

    package func validate() throws {
        if json, output == nil { throw ValidationError("--json needs --output: standard output has the keys") }
        if before != nil, from == nil { throw ValidationError("--before needs --from") }
        if let revision, revision < 1 { throw ValidationError("--revision \(revision): the first one is 1") }
        if chosenFormat == .files, output == nil {
            throw ValidationError("a tree of files needs --output, the new directory")
        }
        if chosenFormat == .files, replace {
            throw ValidationError("--replace is for files: a tree goes to a new directory")
        }
    }

    private var chosenFormat: TransferFormat { format?.format ?? output.flatMap(TransferFormat.named) ?? .json }

    private func selection() throws -> (words: [KeyWord], ranges: [KeyBounds]) {
        do throws(RecordFault) {
            let words = try keys.map { (word) throws(RecordFault) in try KeyWord(word) }
            let span = try from.map { (from) throws(RecordFault) in try KeySelection.span(from, before) }
            return (words, KeySelection.bounds(words.map(\.range) + (span.map { [$0] } ?? [])))
        } catch { throw ValidationError(error.reason) }
    }

    package func run() throws {
        let (words, ranges) = try selection()
        guard !ranges.isEmpty else { throw ValidationError("--from and --before: no key is between them") }
        let cluster = try target.reach()
        let work = CommandTask(signals: SignalInbox.install())
        let client = try cluster.checkedClient(work)
        var dump = ClusterDump(ranges: ranges)
        if words.isEmpty, from == nil { dump.ranges = KeySelection.bounds(cluster.defaultWords().map(\.range)) }
        dump.filter = try filter.parsed()
        if let revision { dump.revision = Revision(revision) }
        let (order, format, path, replaces) = (dump, chosenFormat, output.map(Paths.expanded), replace)
        let report = try work.run {
            let search = try await KeyWord.Search(words, in: client, revision: order.revision)
            for note in search.notes { Say.complain(note) }
            let doubts = search.doubts
            if !doubts.isEmpty { throw CommandFailure(description: doubts.map(\.text).joined(separator: "; ") + ". Nothing was written") }
            let sink: any DumpSink
            if format == .files {
                let base = try await order.folder(client)
                sink = try TreeSink(path!, base: base)
            } else {
                sink = TextSink(format, try path.map { (path) throws(CommandFailure) in try DumpOutput(path, replaces: replaces) } ?? DumpOutput())
            }
            let meter = ProgressLine()
            defer { meter.clear() }
            let report = try await order.run(client, into: sink) { meter.show("\(Format.count($0.keys)) of \(Format.count($0.total)) keys, \(Format.bytes($0.bytes))") }
            await client.close()
            return report
        }
        tell(report, cluster.name)
        if json {
            try Say.json(
                Summary(
                    cluster: cluster.name, output: output, keys: report.keys, bytes: report.bytes,
                    revision: report.revision,
                    leased: report.leased))
        }
    }

    private func tell(_ report: ClusterDump.Report, _ name: String) {
        if let output, !json {
            let keys = "\(Format.plural(Int64(report.keys), "key")) of \(name) at revision \(report.revision)"
            Say.error("\(keys) written to \(output) (\(Format.bytes(report.bytes)) of keys and values)")
        }
        if report.keys == 0, filter.text != nil { Say.complain(KeyFilter.noMatch) }
    }
}

/// Forms that are written.
struct WrittenFormat: ExpressibleByArgument {
    var format: TransferFormat

    init?(argument: String) {
        guard let format = TransferFormat(rawValue: argument.lowercased() == "jsonl" ? "json" : argument.lowercased()), TransferFormat.written.contains(format) else { return nil }
        self.format = format
    }

    static var allValueStrings: [String] { TransferFormat.written.map(\.rawValue) }
    var defaultValueDescription: String { format.rawValue }
}
