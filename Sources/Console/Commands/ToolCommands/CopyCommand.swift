import ArgumentParser
import Base
import Client
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTransfer

/// Brings keys from one cluster into another.
package struct CopyCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "copy",
        abstract: "Copy keys to another cluster or prefix.",
        discussion: """
            It says what will be added, changed and left alone, and asks. Equal keys are not written again, so an \
            interrupted copy continues where it stopped. The variables of etcdctl are ignored, since they describe one \
            cluster.

            Example:
              quarterdeck copy staging production /app/ --dry-run
            """
    )

    @Argument(
        help: ArgumentHelp("Source cluster: its name, or endpoints separated by commas.", valueName: "from"),
        completion: Offers.clusters) var source: String
    @Argument(
        help: ArgumentHelp("Destination cluster. With --map, it may be the source.", valueName: "to"),
        completion: Offers.clusters) var destination: String
    @Argument(help: ArgumentHelp("Which keys: KEY, DIRECTORY/ or PREFIX*. (default: all)", valueName: "key")) var keys: [String] = []
    @OptionGroup var write: WriteFlags
    @OptionGroup var sourceFlags: SourceFlags
    @OptionGroup var destinationFlags: DestinationFlags

    package init() {}

    package func run() throws {
        let (named, filter) = (try [KeyWord](parsing: keys), try write.filter.parsed())
        let mapping = try write.keys.mapping(), safeguard = try write.keys.safeguard()
        let from = try ReachedCluster.find(try sourceFlags.flags(source), environment: [:])
        let words = named.isEmpty ? from.defaultWords() : named
        let ranges = KeySelection.bounds(words.map(\.range))
        let order = try write.order(ranges)
        let to = try ReachedCluster.find(try destinationFlags.flags(destination), environment: [:])
        let work = CommandTask(signals: SignalInbox.install())
        let (reader, client) = (try from.checkedClient(work), try to.checkedClient(work))
        let key = Key(ranges.first.flatMap { $0.start.isEmpty ? nil : $0.start } ?? [0])
        if try work.fetch({ try await reader.mayReachSameCluster(as: client, readable: key) }) {
            if mapping.isEmpty {
                let reason =
                    "\(from.name) and \(to.name) are one cluster: to copy a directory in it, add --map OLD=NEW. "
                    + "If they only have the same ID, use dump and load"
                throw CommandFailure(description: reason, status: 64)
            }
            if order.removesIn.contains(where: { new in ranges.contains { $0.overlaps(new) } }) {
                throw CommandFailure(description: "--delete would remove keys that are being copied: the new place overlaps the old one", status: 64)
            }
        }
        let meter = SharedProgress()
        defer { meter.clear() }
        let input = ClusterInput(
            reader, name: from.name, words: words, filter: filter, mapping: mapping, order: order
        ) { $0.keys < $0.total ? meter.show("read from \(from.name): \(Format.count($0.keys)) keys") : meter.clear() }
        var run = TransferRun(
            work: work, client: client, cluster: to, flags: write, source: from.name, order: order, feed: input.feed)
        (run.doubts, run.safeguard) = (try work.fetch(input.doubts), safeguard)
        try run.run()
        if let note = input.note { Say.complain(note) }
    }
}

/// How to reach the cluster that is written to.
struct DestinationFlags: ParsableArguments {
    @Option(
        name: .customLong("to-user"),
        help: ArgumentHelp("Destination user; asks for the password if none is given.", valueName: "name[:password]"))
    var user: String?
    @Option(
        name: .customLong("to-cacert"), help: ArgumentHelp("CA bundle of the destination cluster.", valueName: "file"),
        completion: .file()) var cacert: String?
    @Option(
        name: .customLong("to-cert"),
        help: ArgumentHelp("TLS client certificate for the destination.", valueName: "file"), completion: .file())
    var cert: String?
    @Option(
        name: .customLong("to-key"), help: ArgumentHelp("Private key for --to-cert.", valueName: "file"),
        completion: .file()) var key: String?

    func flags(_ endpoints: String) throws -> ConnectionFlags { try ConnectionFlags(endpoints, user: user, cacert: cacert, cert: cert, key: key) }
}
