import Base
import Client
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckWire
import Synchronization

/// `check perf` and `check datascale`: loads as etcdctl makes them, with its verdicts.
enum CheckCommands {
    static let command = Command(use: "check <subcommand>", short: "commands for checking properties of the etcd cluster", subcommands: [performance, dataScale])

    private static func flags(_ name: String, prefix: String) -> [Flag] {
        [
            Flag("load", .string, "s", "The \(name) check's workload model. Accepted workloads: s(small), m(medium), l(large), xl(xLarge)"),
            Flag("prefix", .string, prefix, "The prefix for writing the \(name) check's keys."),
            Flag("auto-compact", "Compact storage with last revision after test is finished."),
            Flag("auto-defrag", "Defragment storage after test is finished."),
        ]
    }

    private static func load<Load>(_ invocation: Invocation, _ loads: (s: Load, m: Load, l: Load, xl: Load)) throws(Failure) -> Load {
        switch invocation.flags.text("load") {
        case "s", "small": return loads.s
        case "m", "medium": return loads.m
        case "l", "large": return loads.l
        case "xl", "xLarge": return loads.xl
        default: throw Failure(.badFeature, "unknown load option \(invocation.flags.text("load"))")
        }
    }

    // MARK: perf

    private static let seconds = 60

    private static let performance = Command(
        use: "perf [options]", short: "Check the performance of the etcd cluster", flags: flags("performance", prefix: "/etcdctl-check-perf/"), handlesSignals: true,
        run: { invocation in
            let (limit, clients) = try load(invocation, (s: (150, 50), m: (1_000, 200), l: (8_000, 500), xl: (15_000, 1_000)))
            let session = try await invocation.connect(), prefix = invocation.flags.bytes("prefix")
            try await refuseKeys(session, prefix)
            let pacer = Pacer(perSecond: limit, until: .now + .seconds(seconds)), stopped = invocation.stopped
            let tally = try await showing({ "\(pacer.elapsedSeconds) of \(seconds) s" }) {
                try await write(session, clients: clients, prefix: prefix, keyBytes: 256, valueBytes: 1_024) { await pacer.turn() && !stopped.hasCome }
            }
            try await cleanUp(session, prefix, invocation.flags)

            let output = session.output, rate = Double(tally.count) / tally.seconds
            var isGood = report(tally, output)
            func judge(_ isRight: Bool, _ right: String, _ wrong: String) {
                output.line(isRight ? right : wrong)
                isGood = isGood && isRight
            }
            judge(rate / Double(limit) > 0.9, "PASS: Throughput is \(Int(rate) + 1) writes/s", "FAIL: Throughput too low: \(Int(rate) + 1) writes/s")
            func text(_ seconds: Double) -> String { String(printf: "%fs", seconds) }
            judge(tally.slowest <= 0.5, "PASS: Slowest request took \(text(tally.slowest))", "Slowest request took too long: \(text(tally.slowest))")
            judge(tally.deviation <= 0.1, "PASS: Stddev is \(text(tally.deviation))", "Stddev too high: \(text(tally.deviation))")
            output.line(isGood ? "PASS" : "FAIL")
            if !isGood { throw Failure(.error, nil) }
        })

    // MARK: datascale

    private static let dataScale = Command(
        use: "datascale [options]", short: "Check the memory usage of holding data for different workloads on a given server endpoint.",
        long: "If no endpoint is provided, localhost will be used. If multiple endpoints are provided, first endpoint will be used.",
        flags: flags("datascale", prefix: "/etcdctl-check-datascale/"), handlesSignals: true,
        run: { invocation in
            let (limit, clients) = try load(invocation, (s: (10_000, 50), m: (100_000, 200), l: (1_000_000, 500), xl: (3_000_000, 1_000)))
            let session = try await invocation.connect(), output = session.output, prefix = invocation.flags.bytes("prefix")
            try await refuseKeys(session, prefix)
            let before = try await residentBytes(session, "before")
            output.line("Start data scale check for work load [\(limit) key-value pairs, 1024 bytes per key-value, \(clients) concurrent clients].")
            output.flush()
            let given = Atomic(0), stopped = invocation.stopped
            let tally = try await showing({ "\(min(limit, given.load(ordering: .relaxed))) of \(limit) keys" }) {
                try await write(session, clients: clients, prefix: prefix, keyBytes: 512, valueBytes: 512) {
                    !stopped.hasCome && given.add(1, ordering: .relaxed).newValue <= limit
                }
            }
            // Read before the keys go, and told when they are gone.
            let after = try? await residentBytes(session, "after")
            try await cleanUp(session, prefix, invocation.flags)
            guard let after, report(tally, output) else { throw Failure(.error, nil) }
            if stopped.hasCome { throw Failure(.error, "interrupted after \(tally.count) keys, which are deleted") }
            output.line("PASS: Approximate system memory used : \(String(printf: "%.2f", (after - before) / 1_048_576)) MB.")
        })

    private static func residentBytes(_ session: Session, _ when: String) async throws(Failure) -> Double {
        let name = "process_resident_memory_bytes", endpoint = session.configuration.endpoints[0]
        do throws(MetricsProbe.Failure) {
            let page = try await MetricsProbe(session.configuration).fetch(endpoint)
            if let line = page.split(separator: "\n").first(where: { $0.hasPrefix(name + " ") }), let bytes = Double(line.dropFirst(name.count + 1)) { return bytes }
            session.output.line("could not find: \(name)")
        } catch { session.output.line("fetch error: \(error)") }
        session.output.line("FAIL: Could not read \(name) \(when) the put operations.")
        throw Failure(.error, nil, hint: "/metrics of \(endpoint) is needed")
    }

    // MARK: Both

    private static func refuseKeys(_ session: Session, _ prefix: [UInt8]) async throws {
        var request = PBRangeRequest()
        (request.key, request.rangeEnd, request.limit) = (.init(prefix), .init(KeyRange.prefix(Key(prefix)).wireRangeEnd), 1)
        guard try await session.call(.range, request, PBRangeResponse.self).kvs.isEmpty else {
            throw Failure(.invalidInput, "prefix \(GoText.quoted(prefix)) has keys. Delete with 'etcdctl del --prefix \(String(decoding: prefix, as: UTF8.self))' first")
        }
    }

    private static func report(_ tally: Tally, _ output: Output) -> Bool {
        if tally.errors.isEmpty { return true }
        output.line("FAIL: too many errors")
        for (text, count) in tally.errors.sorted(by: { $0.key < $1.key }) { output.line("FAIL: ERROR(\(text)) -> \(count)") }
        return false
    }

    /// Puts keys from as many connections as etcdctl has clients, each one after the other.
    /// - Parameter next: waits until there is another one to write; false: that was all.
    private static func write(
        _ session: Session, clients: Int, prefix: [UInt8], keyBytes: Int, valueBytes: Int, next: @escaping @Sendable () async -> Bool
    ) async throws -> Tally {
        let start = ContinuousClock.now, value = [UInt8](repeating: 0, count: valueBytes)
        var configuration = session.configuration
        // Of all members, as etcdctl's clients are.
        configuration.balancing = .roundRobin
        var tally = Tally()
        try await withThrowingTaskGroup(of: Tally.self) { group in
            for _ in 0..<clients {
                let client = try EtcdClient(configuration: configuration)
                group.addTask {
                    var own = Tally()
                    while await next() {
                        var key = prefix + withUnsafeBytes(of: UInt64.random(in: .min ... .max)) { Array($0) }
                        key += [UInt8](repeating: 0, count: keyBytes - 8)
                        let sent = ContinuousClock.now
                        do {
                            try await client.put(key, value)
                            own.add(TimeSpan(ContinuousClock.now - sent).seconds)
                        } catch { own.add(error) }
                    }
                    await client.close()
                    return own
                }
            }
            for try await own in group { tally.add(own) }
        }
        tally.seconds = TimeSpan(ContinuousClock.now - start).seconds
        return tally
    }

    /// Draws how far `body` is, for a person who waits.
    private static func showing(_ text: @escaping @Sendable () -> String, _ body: () async throws -> Tally) async throws -> Tally {
        let display: TaskTree.Work = {
            let line = ProgressLine()
            while !Task.isCancelled {
                line.show(text())
                try? await Task.sleep(for: .milliseconds(500))
            }
            line.clear()
        }
        return try await alongside(display, body)
    }

    private static func cleanUp(_ session: Session, _ prefix: [UInt8], _ flags: FlagSet) async throws {
        let output = session.output, patience = TimeSpan.seconds(30)
        var request = PBDeleteRangeRequest()
        (request.key, request.rangeEnd) = (.init(prefix), .init(KeyRange.prefix(Key(prefix)).wireRangeEnd))
        let answer: PBDeleteRangeResponse
        do { answer = try await session.call(.deleteRange, request, PBDeleteRangeResponse.self, timeout: patience) } catch {
            output.line("FAIL: Cleanup failed during key deletion: ERROR(\((error as? Failure)?.message ?? "\(error)"))")
            return
        }
        if flags.bool("auto-compact") {
            var request = PBCompactionRequest()
            (request.revision, request.physical) = (answer.header.revision, true)
            output.line("Compacting with revision \(request.revision)")
            _ = try await session.call(.compact, request, PBCompactionResponse.self, timeout: patience)
            output.line("Compacted with revision \(request.revision)")
        }
        guard flags.bool("auto-defrag") else { return }
        for endpoint in session.endpoints {
            output.line("Defragmenting \(GoText.quoted(endpoint))")
            _ = try await session.call(.defragment, PBDefragmentRequest(), PBDefragmentResponse.self, on: session.client(for: endpoint), timeout: patience)
            output.line("Defragmented \(GoText.quoted(endpoint))")
        }
    }
}

/// What writes took, in a few numbers however many there are.
private struct Tally: Sendable {
    var count = 0
    var slowest = 0.0
    var errors: [String: Int] = [:]
    /// Of the whole run.
    var seconds = 0.0
    private var sum = 0.0
    private var squares = 0.0

    var deviation: Double {
        guard count > 0 else { return 0 }
        let mean = sum / Double(count)
        return max(0, squares / Double(count) - mean * mean).squareRoot()
    }

    mutating func add(_ seconds: Double) {
        count += 1
        sum += seconds
        squares += seconds * seconds
        slowest = max(slowest, seconds)
    }

    mutating func add(_ error: any Error) { errors[Reason(error).text, default: 0] += 1 }

    mutating func add(_ other: Tally) {
        count += other.count
        sum += other.sum
        squares += other.squares
        slowest = max(slowest, other.slowest)
        errors.merge(other.errors) { $0 + $1 }
    }
}

/// Turns at an even rate, until a time. What was missed while everybody was busy is not made up for.
private final class Pacer: Sendable {
    private let next = Mutex(ContinuousClock.now)
    private let interval: Duration
    private let start = ContinuousClock.now
    private let end: ContinuousClock.Instant

    init(perSecond: Int, until end: ContinuousClock.Instant) {
        interval = .seconds(1) / perSecond
        self.end = end
    }

    var elapsedSeconds: Int { Int((ContinuousClock.now - start).components.seconds) }

    func turn() async -> Bool {
        let turn = next.withLock { next in
            let turn = max(next, .now)
            next = turn + interval
            return turn
        }
        guard turn < end else { return false }
        try? await Task.sleep(until: turn, clock: .continuous)
        return true
    }
}
