import Base
import QuarterdeckLedger
import QuarterdeckModel

/// Facts about programs as text, for the Clients view and for `quarterdeck clients`.
package enum ClientText {
    /// A line about a program.
    package struct Detail: Hashable, Sendable {
        package var topic: String
        package var text: String
        package var isTrouble: Bool

        package init(topic: String, text: String, isTrouble: Bool = false) {
            self.topic = topic
            self.text = text
            self.isTrouble = isTrouble
        }
    }

    package struct Section: Hashable, Sendable {
        package var title: String
        package var lines: [String]

        package init(title: String, lines: [String]) {
            self.title = title
            self.lines = lines
        }
    }

    /// Text from a client or a server, without control characters.
    package static func safe(_ text: String) -> String { Format.text(text.utf8) }

    /// `/config/*`, `/config/flag`, or `a to c`.
    package static func range(_ key: Key, _ end: Key) -> String {
        if end.bytes.isEmpty { return Format.text(key) }
        if end.bytes == [0] { return key.bytes.allSatisfy { $0 == 0 } ? "all keys" : "\(Format.text(key)) and above" }
        return key.prefixEnd == end ? Format.text(key) + "*" : "\(Format.text(key)) to \(Format.text(end))"
    }

    /// `12`, or `0.4` for less than ten.
    package static func rate(_ value: Double) -> String {
        value < 10 ? FaultText.number(value) : Format.count(Bounds.count(value.rounded()))
    }

    /// The end of a call: its revision, or its failure and whether it was carried out.
    package static func outcome(of call: CallRecord, _ finding: WriteFinding?) -> String {
        guard let failure = call.failure.map(safe) else {
            return call.revision > 0 ? "revision \(Format.count(call.revision))" : call.isEmpty == true ? "no key" : ""
        }
        return failure + (fate(of: call, finding).map { "; " + $0 } ?? "")
    }

    /// Whether a failed write was carried out. nil: it is not in doubt.
    package static func fate(of call: CallRecord, _ finding: WriteFinding?) -> String? {
        if call.revision > 0 { return "written at revision \(Format.count(call.revision))" }
        guard call.doubt != nil else { return nil }
        guard let finding, finding.result != .unknown else { return "may have been written" }
        return (finding.result == .written ? "written at" : "not written up to")
            + " revision \(Format.count(finding.revision))"
    }

    /// The same in two words.
    package static func shortFate(of call: CallRecord, _ finding: WriteFinding?) -> String {
        if call.revision > 0 || finding?.result == .written { return "failed, written" }
        return call.doubt == nil ? "failed" : finding?.result == .absent ? "not written" : "in doubt"
    }

    /// `grpc-go/1.71, from 127.0.0.1, 14 runs`
    package static func origin(of program: ClientProgram, at now: Moment) -> String {
        let report = program.report
        guard report.summedPrograms == 0 else {
            return
                "the sum of those beyond \(ClientLedger.programLimit) programs: "
                + "the oldest, or the newest if all are connected"
        }
        var parts = [report.identity.library, report.identity.address].map(safe)
        parts[1] = "from " + parts[1]
        if !report.identity.certificate.isEmpty { parts.append("certificate " + safe(report.identity.certificate)) }
        if report.runs > 1 { parts.append("\(Format.count(report.runs)) runs") }
        parts.append("first seen \(Format.age(now.since(report.firstSeen))) ago")
        return parts.filter { !$0.isEmpty }.joined(separator: ", ")
    }

    /// - Parameter name: returns the name of a member.
    package static func details(
        of program: ClientProgram, in book: ClientBook, at now: Moment, name: (MemberID) -> String
    )
        -> [Detail]
    {
        let report = program.report
        func age(_ start: Moment) -> String { Format.age(program.time.nodeTime(from: start, to: now)) }
        // The smaller totals come last, so that they do not push failures and watches off the screen.
        let totals = usage(of: report)
        let (largest, smaller) = (totals.prefix(7).joined(separator: ", "), totals.dropFirst(7))
        let more = smaller.isEmpty ? "" : ", and \(Format.count(smaller.count)) more below"
        let calls = Format.count(report.callCount) + (totals.isEmpty ? "" : ": " + largest + more)
        var lines = [Detail(topic: "calls", text: calls)]
        for failure in report.failures.sorted(by: { $0.count > $1.count }) {
            lines.append(Detail(topic: "failed", text: "\(Format.count(failure.count)) × \(safe(failure.message))"))
        }
        let isPresent = program.isPresent(at: now)
        for watch in program.lostWatches where isPresent {
            let end = "ended \(age(watch.end)) ago at revision \(Format.count(watch.revision))"
            let text = "\(range(watch.key, watch.rangeEnd))  \(end): \(safe(watch.endReason)). Not watched since"
            lines.append(Detail(topic: "watch", text: text, isTrouble: true))
        }
        for lease in report.leases.reversed() where lease.state != .revoked {
            let isLive = lease.state == .granted && !program.time.isOverdue(lease, at: now)
            guard isLive || isPresent && lease.renewals > 0 else { continue }
            lines.append(Detail(topic: "lease", text: text(of: lease, program.time, at: now), isTrouble: !isLive))
        }
        if report.hasMoreLeases { lines.append(Detail(topic: "lease", text: "it had more than are listed here")) }
        for (lock, isHeld) in book.locks.claims(of: program.id) {
            let state = isHeld ? "holds it" : "has waited for \(age(lock.start))"
            lines.append(Detail(topic: "lock", text: "\(Format.text(lock.name))  \(state)"))
        }
        let open = program.openWatches
        for watch in open.filter({ $0.lagStart != nil }) + open.filter({ $0.lagStart == nil }) {
            let lag = watch.lagStart.map { ", \(age($0)) and \(watch.lagText) behind" }
            let facts = "on \(name(watch.member)), \(Format.plural(Int64(watch.events), "event"))"
            let text = "\(range(watch.key, watch.rangeEnd))  \(facts)" + (lag ?? "")
            lines.append(Detail(topic: "watch", text: text, isTrouble: lag != nil))
        }
        if report.watchCount > open.count {
            lines.append(Detail(topic: "watch", text: "and \(Format.count(report.watchCount - open.count)) more"))
        }
        return lines + (smaller.isEmpty ? [] : [Detail(topic: "calls", text: smaller.joined(separator: ", "))])
    }

    /// The totals, the largest first: `1,204 put /orders/*`.
    private static func usage(of report: ProgramReport) -> [String] {
        report.usage.sorted { $0.count > $1.count }.map { row in
            let keys =
                row.isRest
                ? " other keys" : row.prefix.bytes.allSatisfy { $0 == 0 } ? "" : " " + Format.text(row.prefix) + "*"
            return "\(Format.count(row.count)) \(safe(row.operation))\(keys)"
        }
    }

    private static func text(of lease: LeaseReport, _ time: TimeHistory, at now: Moment) -> String {
        let age = Format.age(time.nodeTime(from: lease.lastRenewal, to: now))
        var parts = [Format.period(lease.ttl), "\(lease.renewals > 0 ? "renewed" : "granted") \(age) ago"]
        if lease.state == .gone { parts.append("gone") }
        let keys = lease.keys.map { Format.text($0.wrappedValue) }.joined(separator: " ")
        return Format.hex(lease.id) + "  " + parts.joined(separator: ", ") + (keys.isEmpty ? "" : ": " + keys)
    }

    /// The locks and the writes of a cluster without a ledger.
    package static func sections(of outside: OutsideClients) -> [Section] {
        var locks = (outside.locks ?? []).map { lock in
            let leases = lock.leases.map(Format.hex)
            let later = leases.dropFirst().joined(separator: " ")
            let text = leases.count > 1 ? "oldest lease \(leases[0]); later: \(later)" : "lease \(leases.joined())"
            return "\(Format.text(lock.name))  \(text)"
        }
        if !locks.isEmpty { locks.append("The keys do not show which it is. In a lock, the oldest key is the holder.") }
        locks += outside.locksRemark.map { [$0] } ?? []
        if locks.isEmpty { locks = [outside.locks == nil ? "reading…" : "No key has the form NAME/LEASE."] }
        let sample = outside.writes
        let span = TimeSpan.milliseconds(sample.spanMilliseconds)
        var writes = sample.prefixes.map { row in
            let bytes = Format.bytes(Bounds.count(Double(row.bytes) / max(span, .milliseconds(1)).seconds))
            return
                "\(safe(row.name))  \(Format.plural(row.puts, "put")), "
                + "\(Format.plural(row.deletes, "delete")), \(bytes)/s"
        }
        writes += sample.failure.map { [safe($0)] } ?? []
        if writes.isEmpty { writes = [span == .zero ? "counting…" : "None."] }
        let during = span == .zero ? "" : " in \(Format.age(span + .milliseconds(500)))"
        return [
            Section(title: "Locks or registrations", lines: locks),
            Section(title: "Writes by prefix" + during + (sample.isEstimate ? ", estimated" : ""), lines: writes),
        ]
    }

    /// For a program that calls the v2 API, from the longest to the shortest.
    package static func v2Sentences(about program: String) -> [String] {
        let fact = "\(program) calls the v2 API"
        let remedy = "Switch it to v3, or use --engine etcd with"
        return [
            "\(fact), which these nodes and etcd 3.6 do not have. \(remedy) etcd 3.5 and --etcd-flags=--enable-v2.",
            "\(fact), which these nodes do not have. \(remedy) etcd 3.5.", "\(fact). \(remedy) 3.5.",
            "\(fact). Switch it to v3.",
        ]
    }

    /// The warning for a rule that covers none of the programs that have called. Its word may be a typing error.
    package static func noMatch(for word: String, among programs: [ProgramReport]) -> String {
        let known = Set(programs.map(\.identity.word)).filter { !$0.isEmpty }.sorted().map(safe)
        guard !known.isEmpty else { return "no process matches yet: no program has called the cluster" }
        let hint = Spelling.nearest(to: word, in: known).map { "did you mean \($0)?" }
        return "no process matches yet: " + (hint ?? "the callers so far are \(known.joined(separator: ", "))")
    }
}

extension WatchReport {
    /// `3 changes`. An earlier version counts the revisions of all keys.
    var lagText: String {
        behindEvents.map { Format.plural(Int64($0), "change") } ?? Format.plural(Int64(behindRevisions), "revision")
    }
}
