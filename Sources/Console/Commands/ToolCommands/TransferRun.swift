import ArgumentParser
import Base
import Client
import QuarterdeckCommandKit
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTransfer

/// How keys are written into a cluster; the same for `load` and `copy`.
struct WriteFlags: ParsableArguments {
    @OptionGroup var filter: FilterFlag
    @OptionGroup var keys: KeyFlags
    @Flag(name: .customLong("keep-existing"), help: "Do not overwrite existing keys.") var keepsExisting = false
    @Flag(
        name: .customLong("delete"), help: "Delete destination keys that the source lacks, within the selected ranges.")
    var removes = false
    @Flag(name: [.customLong("dry-run"), .customShort("n")], help: "Show what would change, without writing.")
    var isRehearsal = false
    @Flag(help: "Print every key that is added (+), changed (~) or removed (-).") var list = false
    @Flag(name: [.customLong("yes"), .customShort("y")], help: "Write without asking.") var isAgreed = false
    @Flag(help: "Allow writes to a cluster that is marked production or read-only.") var production = false
    @Option(
        help: ArgumentHelp(
            "Maximum keys per second. (default: automatic, slow enough to leave room for other clients)",
            valueName: "keys")) var rate: Double?
    @Flag(name: .customLong("full-speed"), help: "Write as fast as possible, without throttling.") var isHurried = false
    @Flag(help: "Print the result as JSON.") var json = false

    func validate() throws {
        if let rate, !(rate > 0 && rate.isFinite) { throw ValidationError("--rate \(rate): give a number of keys above 0") }
        if json, list { throw ValidationError("give either --json or --list") }
        if removes, keepsExisting { throw ValidationError("--delete and --keep-existing contradict each other") }
        if removes, filter.text != nil {
            throw ValidationError("--delete would remove the keys that --filter leaves out: give only one of them")
        }
    }

    /// - Parameter ranges: where the keys come from that arrive.
    func order(_ ranges: [KeyBounds]) throws -> ClusterWriter.Order {
        var order = ClusterWriter.Order()
        order.keepsExisting = keepsExisting
        order.keepsLeases = keys.leases ?? true
        order.pace = Pace(limit: rate, isHurried: isHurried)
        guard removes else { return order }
        let mapping = try keys.mapping()
        order.removesIn = try ranges.map {
            guard let range = mapping($0) else {
                throw CommandFailure(
                    description:
                        "--delete needs each --map to cover whole directories that are transferred, not parts of them",
                    status: 64)
            }
            return range
        }.sorted { compareBytes($0.start, $1.start) < 0 }
        return order
    }
}

/// Says what will be written, asks, and writes it.
struct TransferRun: Sendable {
    let work: CommandTask
    let client: EtcdClient
    let cluster: ReachedCluster
    let flags: WriteFlags
    /// For messages: `dump.jsonl`, or a cluster.
    let source: String
    let order: ClusterWriter.Order
    /// Doubts about the keys that arrive, and the kinds that the person has accepted.
    var doubts: [Doubt] = []
    var safeguard = Safeguard()
    /// Gives all keys to a writer. Called once to find out and once to write.
    let feed: @Sendable (ClusterWriter) async throws -> Void

    private struct Summary: Encodable {
        var cluster: String
        var added: Int
        var changed: Int
        var removed: Int
        var unchanged: Int
        var kept: Int
        var expiring: Int
        var madePermanent: Int
        var bytes: Int
        var dryRun: Bool
        /// Of the last write; nil: there was none.
        var revision: Int64?
    }

    private struct Examples: Sendable {
        var keys: [TransferChange: [[UInt8]]] = [:]
        /// Something that an API server believes to be its own would be written.
        var hasObjects = false
        static let objects = Array("/registry/".utf8)
        static let limit = 3
    }

    func run() throws {
        if !flags.isRehearsal, let caution = cluster.caution, !flags.production, flags.isAgreed {
            throw CommandFailure(description: "\(caution): add --production to write there", status: 64)
        }
        if flags.removes, let refusal = Safeguard.refusalToRemove(doubts) { throw CommandFailure(description: "\(source): \(refusal)") }
        // A doubt that stops every write needs no comparison.
        if let refusal = safeguard.refusal(of: WriteEffect(added: 1), doubts) { throw CommandFailure(description: "\(source): \(refusal)") }
        // Some doubts only stop a plan that replaces or removes keys.
        let mayLose = safeguard.objections(to: WriteEffect(removed: 1), doubts).isEmpty
        for range in order.removesIn {
            do { try cluster.options.keyGuard?.check(range.range) } catch {
                throw CommandFailure(description: "--delete: \(error), so name keys within it. Nothing was written")
            }
        }
        // The rehearsal also finds a key outside the cluster's prefix before the first write.
        if flags.isRehearsal || !flags.isAgreed || !mayLose || cluster.options.prefix != nil {
            let (tally, examples) = try pass(isRehearsal: true, lists: flags.list && (flags.isRehearsal || !flags.isAgreed))
            if flags.isRehearsal { try finish(tally, examples) }
            if let refusal = safeguard.refusal(of: tally.effect, doubts) { throw CommandFailure(description: "\(source): \(refusal)") }
            tellDoubts()
            if flags.isRehearsal { return }
            if !flags.isAgreed {
                describe(tally, examples) { Say.error($0) }
                guard tally.writes > 0 else { return try finish(tally, nil) }
                try ask(tally)
            }
        } else {
            tellDoubts()
        }
        let (tally, _) = try pass(isRehearsal: false, lists: flags.list && flags.isAgreed, mayLose: mayLose)
        try finish(tally, nil)
    }

    private func tellDoubts() { for doubt in doubts { Say.complain("\(source): \(doubt.text)") } }

    /// - Parameters:
    ///   - lists: name the keys: once, before the question or when there is none.
    ///   - mayLose: values that exist may be replaced.
    private func pass(isRehearsal: Bool, lists: Bool, mayLose: Bool = true) throws -> (TransferTally, Examples) {
        let (client, feed, name) = (client, feed, cluster.name)
        var order = order
        order.isRehearsal = isRehearsal
        order.onlyAdds = !mayLose
        return try work.run { [order] in
            var examples = Examples()
            let meter = ProgressLine()
            defer { meter.clear() }
            var count = 0
            let writer = ClusterWriter(client, order) { change, key in
                count += 1
                if count % 100 == 0 { meter.show("\(isRehearsal ? "compared with" : "written to") \(name): \(Format.count(count)) keys") }
                if let sign = change.sign, lists {
                    meter.clear()
                    Say.out("\(sign) \(KeyNotation.write(key))")
                }
                if !examples.hasObjects, change.sign != nil, key.starts(with: Examples.objects) { examples.hasObjects = true }
                if examples.keys[change, default: []].count < Examples.limit { examples.keys[change, default: []].append(key) }
            }
            do {
                try await feed(writer)
                try await writer.finish()
            } catch is CancellationError {
                let written = writer.tally.writes
                if let doubt = writer.doubt {
                    throw CommandFailure(description: "stopped after \(Format.plural(Int64(written), "key")). \(doubt). The same command finds out, and goes on from there")
                }
                throw CommandFailure(
                    description: written == 0 ? "stopped: nothing was written" : "stopped after \(Format.plural(Int64(written), "key")). The same command goes on from there")
            }
            return (writer.tally, examples)
        }
    }

    private func ask(_ tally: TransferTally) throws {
        let isDangerous = cluster.caution != nil && !flags.production
        let question = isDangerous ? "\(cluster.caution!). Type its name to write there: " : "Write to \(cluster.name)? [y/N] "
        guard let answer = try work.ask(question) else {
            throw CommandFailure(
                description:
                    "cannot ask for confirmation, so nothing was written: add --yes\(isDangerous ? " and --production" : "")",
                status: 64)
        }
        guard isDangerous ? answer == cluster.name : ["y", "yes"].contains(answer.lowercased()) else { throw CommandFailure(description: "nothing was written") }
    }

    // MARK: Words

    private func describe(_ tally: TransferTally, _ examples: Examples?, _ say: (String) -> Void) {
        say("\(source) → \(cluster.name):")
        for (change, count, word) in [
            (TransferChange.added, tally.added, "added"), (.changed, tally.changed, "changed"), (.removed, tally.removed, "removed"), (.same, tally.same, "there already"),
            (.kept, tally.kept, "left as they are"),
        ] where count > 0 {
            let keys = change.sign == nil || flags.list ? [] : examples?.keys[change] ?? []
            let names = keys.map { KeyNotation.drawn($0) }.joined(separator: ", ")
            say("\(Format.count(count).leftPadded(11)) \(word)" + (names.isEmpty ? "" : ": " + names) + (count > keys.count && !keys.isEmpty ? ", …" : ""))
        }
        if tally.arrived + tally.removed == 0 { say("          no keys") }
        if examples?.hasObjects == true {
            say(
                "  /registry/ belongs to Kubernetes, and this write bypasses its API server. Do that only in an emergency"
            )
        }
        for note in tally.leaseNotes { say("  " + note) }
    }

    private func finish(_ tally: TransferTally, _ examples: Examples?) throws {
        if flags.json {
            return try Say.json(
                Summary(
                    cluster: cluster.name, added: tally.added, changed: tally.changed, removed: tally.removed,
                    unchanged: tally.same, kept: tally.kept,
                    expiring: tally.expiring, madePermanent: tally.madePermanent, bytes: tally.writtenBytes,
                    dryRun: flags.isRehearsal, revision: tally.revision > 0 ? tally.revision : nil))
        }
        if flags.isRehearsal { return describe(tally, examples) { Say.out($0) } }
        if flags.isAgreed { return describe(tally, nil) { Say.error($0) } }
        Say.error(
            tally.writes == 0 ? "Nothing to write" : "Written: \(Format.plural(Int64(tally.writes), "key")) (\(Format.bytes(tally.writtenBytes))), up to revision \(tally.revision)"
        )
    }
}

extension TransferChange {
    fileprivate var sign: String? {
        switch self {
        case .added: "+"
        case .changed: "~"
        case .removed: "-"
        case .same, .kept: nil
        }
    }
}
