import Base
import QuarterdeckCommandKit
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring

/// The output of `quarterdeck clients`. Keys are in the notation of the console, and lease IDs in hexadecimal.
struct ClientListing: Encodable {
    struct Program: Encodable {
        var name: String
        var process: Int?
        var address: String
        var library: String
        var certificate: String?
        var users: [String]
        var present: Bool
        var runs: Int
        /// The row of the programs beyond the limit. Their number is not known, since one may leave and return.
        var isSum: Bool?
        var members: [String]
        var connections: Int
        var calls: Int
        var failed: Int
        var receivedBytes: Int
        var sentBytes: Int
        var callsPerSecond: Double
        var receivedBytesPerSecond: Double
        var sentBytesPerSecond: Double
        var p50Microseconds: Int?
        var p99Microseconds: Int?
        var failures: [String: Int]
        var usage: [Usage]
        var openWatches: Int
        var watches: [Watch]
        var leases: [Lease]
        var locks: [Lock]
        var troubles: [Trouble]
    }

    struct Usage: Encodable {
        var operation: String
        /// nil: the sum of further prefixes.
        var prefix: String?
        var calls: Int
        var bytes: Int
    }

    struct Watch: Encodable {
        var key: String
        var rangeEnd: String
        var member: String
        var revision: Int64
        var events: Int
        var behindRevisions: Int
        /// nil: it is open.
        var ended: String?
    }

    struct Lease: Encodable {
        var id: String
        var ttlSeconds: Int
        var renewedAt: String
        var keys: [String]
    }

    struct Lock: Encodable {
        var name: String
        var lease: String
        var held: Bool
        /// True if only the keys suggest a lock, so that it may be a registration.
        var inferred: Bool?
    }

    struct Trouble: Encodable {
        var kind: String
        var text: String
    }

    private enum CodingKeys: CodingKey { case since, programs, locks, writes }

    /// nil, like `programs`: the cluster has no ledger.
    private var since: String?
    private var programs: [Program]?
    /// Only without a ledger.
    private var locks: [Lock]?
    private var writes: WriteSample?
    private let survey: ClientSurvey
    private let now: Moment

    init(_ survey: ClientSurvey, at now: Moment) {
        self.survey = survey
        self.now = now
        guard let start = survey.book.since else {
            writes = survey.book.outside.writes
            locks = survey.book.outside.locks?.flatMap { lock in
                lock.leases.enumerated().map {
                    Lock(name: Self.text(lock.name), lease: Format.hex($1), held: $0 == 0, inferred: true)
                }
            }
            return
        }
        since = Format.iso(start)
        programs = survey.book.userPrograms.map(entry(of:))
    }

    private static func text(_ key: Key) -> String { KeyNotation.write(key.bytes) }
    private func name(of member: MemberID) -> String { survey.names[member] ?? Format.hex(member) }

    private func entry(of program: ClientProgram) -> Program {
        let report = program.report
        let identity = report.identity
        let usage = report.usage.map {
            Usage(
                operation: $0.operation, prefix: $0.isRest ? nil : Self.text($0.prefix), calls: $0.count,
                bytes: $0.bytes)
        }
        let watches = (program.openWatches + program.lostWatches).map { watch in
            Watch(
                key: Self.text(watch.key), rangeEnd: Self.text(watch.rangeEnd), member: name(of: watch.member),
                revision: watch.revision.rawValue, events: watch.events, behindRevisions: watch.behindRevisions,
                ended: watch.endedAt == 0 ? nil : watch.endReason)
        }
        let leases = program.liveLeases(at: now).map { lease in
            Lease(
                id: Format.hex(lease.id), ttlSeconds: lease.ttlSeconds,
                renewedAt: Format.iso(lease.lastRenewal),
                keys: lease.keys.map { Self.text($0.wrappedValue) })
        }
        let locks = survey.book.locks.claims(of: program.id).map {
            Lock(name: Self.text($0.lock.name), lease: Format.hex($0.lock.lease), held: $0.isHeld)
        }
        return Program(
            name: program.name, process: identity.process == 0 ? nil : identity.process, address: identity.address,
            library: identity.library, certificate: identity.certificate.isEmpty ? nil : identity.certificate,
            users: report.users, present: program.isPresent(at: now), runs: report.runs,
            isSum: report.summedPrograms == 0 ? nil : true,
            members: report.members.map(name(of:)).sorted(), connections: report.connections, calls: report.callCount,
            failed: report.failedCount, receivedBytes: report.receivedBytes, sentBytes: report.sentBytes,
            callsPerSecond: program.rate(at: now, \.calls),
            receivedBytesPerSecond: program.rate(at: now, \.receivedBytes),
            sentBytesPerSecond: program.rate(at: now, \.sentBytes),
            p50Microseconds: program.latency(0.5).map { Int($0.microseconds) },
            p99Microseconds: program.latency(0.99).map { Int($0.microseconds) },
            failures: Dictionary(report.failures.map { ($0.message, $0.count) }, uniquingKeysWith: +), usage: usage,
            openWatches: report.watchCount, watches: watches, leases: leases, locks: locks,
            troubles: program.troubles(at: now).map { Trouble(kind: $0.kind.rawValue, text: $0.text) })
    }

    func print() {
        guard let programs else {
            Say.out("etcd does not count calls by client, so its programs cannot be known. Its keys show this:")
            for section in ClientText.sections(of: survey.book.outside) {
                for line in ["", section.title] + section.lines.map({ "  " + $0 }) { Say.out(line) }
            }
            return
        }
        guard !programs.isEmpty else { return Say.out("No program has made a call since \(since ?? "the start").") }
        for trouble in survey.book.troubles(at: now) { Say.out("! " + trouble.text) }
        let titles = ["PROGRAM", "PROCESS", "USER", "NODE", "CALLS", "CALLS/S", "FAILED", "P99", "WATCHES", "LEASES"]
        Say.table([titles] + programs.map(Self.row))
        for program in survey.book.userPrograms {
            Say.out("")
            Say.out("\(program.name): \(ClientText.origin(of: program, at: now))")
            for detail in ClientText.details(of: program, in: survey.book, at: now, name: name(of:)) {
                Say.out("  " + detail.topic.padded(7) + detail.text)
            }
        }
    }

    private static func row(_ program: Program) -> [String] {
        let process = !program.present ? "left" : program.process.map(String.init) ?? ""
        let cells = [
            program.name, process, ClientText.safe(program.users.joined(separator: ",")),
            ClientText.safe(program.members.joined(separator: ",")), Format.count(program.calls),
            ClientText.rate(program.callsPerSecond), Format.count(program.failed),
            program.p99Microseconds.map { Format.milliseconds($0) + " ms" } ?? "", Format.count(program.openWatches),
            Format.count(program.leases.count),
        ]
        return cells.map { $0.isEmpty ? "-" : $0 }
    }
}
