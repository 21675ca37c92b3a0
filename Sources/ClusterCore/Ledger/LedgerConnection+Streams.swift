import Base
import QuarterdeckWire

// Watches and renewals. Each of them is a call, and their stream is not.
extension LedgerConnection {
    /// Takes a message of the client on a bidirectional stream.
    public func received(_ message: UnsafeRawBufferPointer, on call: Int, at now: Int64) {
        guard let account, let open = index(of: call).map({ calls[$0] }), let stream = open.stream else { return }
        ledger.sequence += 1
        account.addBytes(received: message.count, sent: 0, ledger.sequence, at: now)
        let fields = ProtobufFields(message)
        guard open.method == .watch else {
            return stream.append(OpenStream.Request(at: now, bytes: message.count, lease: LeaseID(fields[1].value)))
        }
        for field in fields {
            if field.number == 1 {
                let watch = OpenWatch(field.fields, member: member, at: now)
                stream.append(OpenStream.Request(at: now, bytes: message.count, watch: watch))
            } else if field.number == 2, let watch = stream.watches.removeValue(forKey: field.fields[1].value) {
                end(watch, failure: nil, account, at: now)
            }
        }
    }

    /// Takes a message of the server that does not end its call.
    /// - Parameter bytes: the size of the whole message.
    public func sent(_ message: UnsafeRawBufferPointer, bytes: Int, on call: Int, at now: Int64) {
        guard let account, let open = countSent(bytes, on: call, account, at: now), let stream = open.stream else {
            return
        }
        let fields = ProtobufFields(message)
        if open.method == .watch {
            if ledger.hasLocks { ledger.sawEvents(fields, at: now) }
            return take(WatchAnswer(fields, isWhole: message.count == bytes), stream, account, at: now)
        }
        guard let request = stream.next(at: now) else { return }
        let (lease, ttl) = (LeaseID(fields[2].value), fields[3].value)
        if ttl > 0 {
            account.leaseLives(lease, ttlSeconds: ttl, isRenewal: true, at: now)
        } else {
            account.leaseEnded(lease, .gone, at: now)
        }
        count(request, .leaseKeepAlive, failure: ttl > 0 ? nil : Failure.leaseGone, account, at: now)
    }

    /// The same for a watch response with its facts. The message is parsed only if there are locks.
    package func sent(
        _ events: SentEvents, in message: UnsafeRawBufferPointer, bytes: Int, on call: Int, at now: Int64
    ) {
        guard let account, let stream = countSent(bytes, on: call, account, at: now)?.stream else { return }
        if ledger.hasLocks { ledger.sawEvents(ProtobufFields(message), at: now) }
        ledger.revision = max(ledger.revision, events.headerRevision)
        stream.count(events.count, of: events.watch, through: events.last, heldAt: isHeld ? now : nil)
    }

    /// - Returns: the call, unless the message does not reach its client.
    @inline(__always)
    private func countSent(_ bytes: Int, on call: Int, _ account: Account, at now: Int64) -> OpenCall? {
        guard !isBroken, let index = index(of: call) else { return nil }
        ledger.sequence += 1
        account.addBytes(received: 0, sent: bytes, ledger.sequence, at: now)
        return calls[index]
    }

    private func take(_ answer: WatchAnswer, _ stream: OpenStream, _ account: Account, at now: Int64) {
        ledger.revision = max(ledger.revision, answer.revision)
        if answer.isCreated {
            guard let request = stream.next(at: now) else { return }
            count(request, .watch, failure: answer.isCancelled ? answer.reason : nil, account, at: now)
            guard !answer.isCancelled else {
                return request.watch.map { keep($0, answer.reason, account, at: now) } ?? ()
            }
            return open(request.watch, answer, stream, account)
        }
        if answer.isCancelled {
            guard let watch = stream.watches.removeValue(forKey: answer.id) else { return }
            return end(watch, failure: answer.reason, account, at: now)
        }
        // The answer to a progress request is for all watches of the stream. etcd 3.5 sends it also when they are
        // behind, so it proves nothing.
        let last: Revision = answer.lastRevision ?? answer.revision
        stream.count(answer.events, of: answer.id, through: last, heldAt: isHeld ? now : nil)
    }

    private func open(_ watch: OpenWatch?, _ answer: WatchAnswer, _ stream: OpenStream, _ account: Account) {
        account.report.watchCount += 1
        var listed: OpenWatch?
        if let watch {
            if !watch.startsInPast { watch.report.revision = answer.revision }
            account.endedWatches.removeAll { $0.range == watch.report.range }
            if account.openWatches.count < Account.Limit.watches { listed = watch }
        }
        if let listed { account.openWatches.append(listed) }
        if stream.watches.updateValue(listed, forKey: answer.id) != nil { account.report.watchCount -= 1 }
    }

    /// - Parameter failure: nil if the program itself has ended the watch.
    private func end(_ watch: OpenWatch?, failure: String?, _ account: Account, at now: Int64) {
        ledger.sequence += 1
        account.changed = ledger.sequence
        account.report.watchCount -= 1
        if let failure {
            account.list(record(OpenStream.Request(at: now, bytes: 0, watch: watch), .watch, failure, at: now), at: now)
        }
        guard let watch else { return }
        account.openWatches.removeAll { $0 === watch }
        keep(watch, failure ?? "", account, at: now)
    }

    /// Keeps the last ended watch of each range.
    private func keep(_ watch: OpenWatch, _ reason: String, _ account: Account, at now: Int64) {
        var report = watch.report
        (report.endedAt, report.endReason) = (now, reason)
        (report.behindSince, report.behindRevisions, report.behindEvents) = (0, 0, nil)
        account.endedWatches.removeAll { $0.range == report.range }
        if account.endedWatches.count == Account.Limit.endedWatches {
            account.endedWatches.remove(at: account.endedWatches.firstIndex { $0.endReason.isEmpty } ?? 0)
        }
        account.endedWatches.append(report)
    }

    func end(
        _ stream: OpenStream, _ method: MethodID, failure: String?, isByClient: Bool, _ account: Account, at now: Int64
    ) {
        let reason = failure == Failure.noAnswer ? "the connection ended" : failure ?? "the server ended the stream"
        while let request = stream.next(at: now) {
            count(request, method, failure: failure ?? reason, account, at: now)
            if let watch = request.watch, !isByClient { keep(watch, reason, account, at: now) }
        }
        for id in stream.watches.keys.sorted() {
            end(stream.watches[id] ?? nil, failure: isByClient ? nil : reason, account, at: now)
        }
    }

    private func count(
        _ request: OpenStream.Request, _ method: MethodID, failure: String?, _ account: Account, at now: Int64
    ) {
        ledger.sequence += 1
        // The bytes of a stream are counted with its messages.
        let isListed = account.count(
            method, key: request.watch?.report.key.bytes ?? [], bytes: (0, 0), began: request.at,
            hasFailed: failure != nil, ledger.sequence, at: now)
        if isListed || failure != nil { account.list(record(request, method, failure, at: now), at: now) }
    }

    private func record(_ request: OpenStream.Request, _ method: MethodID, _ failure: String?, at now: Int64)
        -> CallRecord
    {
        let watch = request.watch?.report
        return CallRecord(
            sequence: ledger.sequence, at: request.at, tookMicroseconds: max(0, now - request.at),
            operation: method.operation, key: watch?.key ?? Key(request.lease == .none ? [] : request.lease.text),
            isRange: watch?.rangeEnd.bytes.isEmpty == false, member: member, bytes: request.bytes, failure: failure)
    }
}

/// A WatchResponse.
private struct WatchAnswer {
    var id: Int64 = 0
    var revision = Revision.zero
    var isCreated = false
    var isCancelled = false
    var events = 0
    /// The revision of the last event. nil: it has none, or the end of the message was not seen.
    var lastRevision: Revision?
    private var compactRevision: Int64 = 0
    private var text = ""

    init(_ fields: ProtobufFields, isWhole: Bool) {
        var last: ProtobufFields?
        for field in fields {
            switch field.number {
            case 1: revision = Revision(form: field.fields[3].value)
            case 2: id = field.value
            case 3: isCreated = field.value != 0
            case 4: isCancelled = field.value != 0
            case 5: compactRevision = field.value
            case 6: text = ClientLedger.text(field.bytes)
            case 11:
                events += 1
                last = field.fields
            default: break
            }
        }
        if isWhole, let last { lastRevision = Revision(form: last[2].fields[3].value) }
    }

    var reason: String {
        if compactRevision > 0 { return "its revision was compacted" }
        // etcd sends the text of a gRPC error.
        let cause = text.firstRange(of: "etcdserver: ").map { String(text[$0.upperBound...]) } ?? text
        return cause.isEmpty ? "the server cancelled it" : cause
    }
}
