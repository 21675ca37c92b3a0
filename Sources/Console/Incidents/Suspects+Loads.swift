import QuarterdeckModel

/// The loads of clients.
extension Evidence {
    /// A load counts from these figures on, if it is also several times the usual one. Counts are for each second.
    private enum Least {
        static let factor = 4.0
        /// Of one call.
        static let valueBytes = 20_000
        static let receivedBytes = 400_000
        static let sentBytes = 600_000
        static let watchEvents = 1_000
        static let watchers = 50
        static let endedLeases = 40
        /// A load must amount to so many seconds at these rates. The recorder's own sample of writes is less.
        static let seconds = 8
    }

    private func isHeavy(_ sample: Sample, _ figure: MemberActivity.Figure, least: Int) -> Bool {
        sample.rate(figure) >= Double(least) && sample.rate(figure) >= Least.factor * usual(figure, of: sample.member)
    }

    /// The load that a sample shows. Large values and watch events make much traffic, as ranges do.
    private func load(in sample: Sample) -> Cause? {
        if isHeavy(sample, .receivedBytes, least: Least.receivedBytes),
            sample[.receivedBytes] / max(1, sample[.puts]) >= Least.valueBytes
        {
            return .largeValues
        }
        if isHeavy(sample, .endedLeases, least: Least.endedLeases) { return .leaseStorm }
        if isHeavy(sample, .watchEvents, least: Least.watchEvents) {
            return watcherCount(of: sample.member, around: sample.span) >= Least.watchers ? .watchFlood : nil
        }
        // A backup is a stream of the whole database.
        let isBackup = samples(of: sample.member, during: sample.span.widened(after: 5_000)).contains {
            $0[.backups] > 0
        }
        return isHeavy(sample, .sentBytes, least: Least.sentBytes) && !isBackup ? .largeRanges : nil
    }

    /// The watchers may have left before the metrics were read.
    private func watcherCount(of member: String, around span: TimeRange) -> Int {
        let counts = samples(of: member, during: span.widened(before: 1_000)).map { $0[.watchers] }
        return (counts + heaviest(["watch"], during: span).map { Int($0.calls) }).max() ?? 0
    }

    func loads(_ causes: Cause...) -> [Suspect] {
        let heavy = samples.compactMap { sample in load(in: sample).map { (cause: $0, sample: sample) } }
        return causes.flatMap { cause in
            // Large values return to the watchers of their keys, through any member.
            let values = SpanSet(
                heavy.filter { $0.cause == .largeValues }.map { $0.sample.span.widened(after: 12_000) })
            let own = heavy.filter { $0.cause == cause && (cause != .largeRanges || !values.overlaps($0.sample.span)) }
                .map(\.sample)
            let (figure, least): (MemberActivity.Figure, Int) =
                switch cause {
                case .largeValues: (.receivedBytes, Least.receivedBytes)
                case .watchFlood: (.watchEvents, Least.watchEvents)
                case .leaseStorm: (.endedLeases, Least.endedLeases)
                default: (.sentBytes, Least.sentBytes)
                }
            return SpanSet(own.map(\.span), slackMilliseconds: 6_000).spans.compactMap { span in
                let group = own.filter { $0.span.overlaps(span) }
                let isLarge = group.reduce(0) { $0 + $1[figure] } >= Least.seconds * least
                return isLarge ? suspect(cause, group, during: span) : nil
            }
        }
    }

    private func suspect(_ cause: Cause, _ heavy: [Sample], during measured: TimeRange) -> Suspect {
        let text = description(of: cause, heavy, during: measured)
        // A member counts an answer when it is sent, which can be long after its work has begun.
        let work = spells.filter { spell in
            spell.span.overlaps(measured) && heavy.contains { $0.member == spell.member }
                && busyPercent(of: spell.member, during: spell.span) != nil
        }
        let span = work.reduce(measured) { $0.joined(with: $1.span) }
        var suspect = Suspect(cause, nil, during: span.widened(before: 2_000), text.fact)
        suspect.details = [text.origin]
        suspect.advice = [text.advice]
        suspect.reach = .cluster
        suspect.isProven = false
        let busy = members.compactMap { member in
            (busyPercent(of: member.name, during: span)
                ?? work.first { $0.member == member.name }.flatMap { busyPercent(of: member.name, during: $0.span) })
                .map { (name: member.name, percent: $0) }
        }
        if let most = busy.max(by: { $0.percent < $1.percent }) {
            suspect.details.append("\(most.name) used \(most.percent)% of a core, far more than usual.")
        } else {
            suspect.question = OpenQuestion(
                candidates: [Attribution(cause), Attribution(.slowNetwork)],
                measurement: "the use of the members' network interfaces")
        }
        suspect.evidence = findings.of(.slowApplies, .lateHeartbeats).filter { $0.touches(span) }
        return suspect
    }

    private func description(
        of cause: Cause, _ heavy: [Sample], during span: TimeRange
    ) -> (fact: String, origin: String, advice: String) {
        func total(_ figure: MemberActivity.Figure) -> Int { heavy.reduce(0) { $0 + $1[figure] } }
        let within = "within \(Format.span(seconds: max(1, span.milliseconds / 1_000)))"
        let names = Format.list(Set(heavy.map(\.member)).sorted())
        switch cause {
        case .largeValues:
            return (
                "Clients wrote large values: \(names) received \(Format.bytes(total(.receivedBytes))) \(within)",
                origin(["put", "txn"], "wrote values of", during: span) ?? mostWritten(\.bytes, "bytes", during: span),
                "Keep large values outside of etcd, or write them less often. Each one goes through every member's log."
            )
        case .watchFlood:
            let watchers = Format.plural(
                Int64(heavy.map { watcherCount(of: $0.member, around: $0.span) }.max() ?? 0), "watcher")
            let row = heaviest(["watch"], during: span).first
            return (
                "Watches flooded \(names): \(Format.count(total(.watchEvents))) events went to \(watchers) \(within)",
                row.map { "\($0.caller ?? "A client") had \(Format.count($0.calls)) watches, on \($0.prefix)." }
                    ?? heaviest(["put"], during: span).first.map {
                        "Most slow puts were in \($0.prefix). The watchers are not known."
                    }
                    ?? mostWritten(\.puts, "puts", during: span),
                "Let each program share one watch for a prefix, or put a proxy that merges watches in front of etcd."
            )
        case .leaseStorm:
            // Every member ends every lease.
            let counts = Dictionary(heavy.map { ($0.member, $0[.endedLeases]) }, uniquingKeysWith: +)
            let deleted = busiest(\.deletes, during: span)?.name
            let grants = loads.filter { $0.operation == "grant" && deleted?.hasPrefix($0.prefix) != false }
            let origin = grants.max { $0.calls < $1.calls }.map {
                "\($0.caller ?? "A client") had asked for \(Format.plural($0.calls, "lease")), "
                    + "and writes to \($0.prefix)."
            }
            return (
                "\(Format.plural(Int64(counts.values.max() ?? 0), "lease")) ended \(within)",
                origin ?? mostWritten(\.deletes, "deletions", during: span),
                "Let the keys of a program share one lease, and spread the times to live."
            )
        default:
            return (
                "Clients read large ranges: \(names) sent \(Format.bytes(total(.sentBytes))) \(within)",
                origin(["get", "txn"], "read answers of", during: span)
                    ?? "The prefix and the caller are not known. etcd's log has them: see --logs.",
                "Let the caller read in pages, or read once and then watch."
            )
        }
    }

    /// The rows of these operations, summed up by prefix and caller. The one with the most bytes is first.
    private func heaviest(_ operations: [String], during span: TimeRange) -> [CallerLoad] {
        var sums: [CallerLoad] = []
        for row in loads
        where operations.contains(row.operation) && (row.from...row.until).overlaps(span.widened(after: 5_000)) {
            guard let place = sums.firstIndex(where: { $0.prefix == row.prefix && $0.caller == row.caller }) else {
                sums.append(row)
                continue
            }
            sums[place].calls =
                row.operation == "watch" ? max(sums[place].calls, row.calls) : sums[place].calls + row.calls
            sums[place].bytes += row.bytes
        }
        return sums.sorted { $0.bytes > $1.bytes }
    }

    /// nil: neither a ledger nor a log names large calls.
    private func origin(_ operations: [String], _ verb: String, during span: TimeRange) -> String? {
        // Small calls are slow, too, behind the large ones.
        let large = heaviest(operations, during: span).filter { $0.bytes / max(1, $0.calls) >= Int64(Least.valueBytes) }
        guard let most = large.first else { return nil }
        let row = large.first { $0.prefix == most.prefix && $0.caller != nil } ?? most
        let size = Format.bytes(Int(row.bytes / max(1, row.calls)))
        let count = (row.source == .log ? "at least " : "") + Format.plural(row.calls, "time")
        let source = row.source == .log ? "etcd's log" : "the ledger of clients"
        return "\(row.caller ?? "A client") \(verb) \(size) in \(row.prefix), \(count) (from \(source))."
    }

    /// The prefix with the highest figure. nil: no such write was sampled.
    private func busiest(_ figure: KeyPath<WriteCount, Int64>, during span: TimeRange) -> WriteCount? {
        var sum = WriteSample()
        for write in writes where write.span.overlaps(span) { sum.add(write.sample, limit: 20) }
        return sum.prefixes.filter { $0[keyPath: figure] > 0 }.max { $0[keyPath: figure] < $1[keyPath: figure] }
    }

    private func mostWritten(_ figure: KeyPath<WriteCount, Int64>, _ noun: String, during span: TimeRange) -> String {
        guard let most = busiest(figure, during: span) else { return "The prefix and the caller are not known." }
        return "Most \(noun) were in \(most.name). The caller is not known."
    }
}
