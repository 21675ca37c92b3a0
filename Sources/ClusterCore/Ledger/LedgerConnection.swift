import Base
import DequeModule
import QuarterdeckWire

/// Feeds the gRPC messages of one connection to its ledger. Each call has a number that is unique on the connection.
/// Messages may be cut off or malformed. Events of unknown calls are ignored.
public final class LedgerConnection {
    /// The texts of failures that no server has sent.
    public enum Failure {
        public static let noAnswer = "no answer: the connection ended"
        public static let answerLost = "no answer: it was lost on the way"
        public static let givenUp = "no answer: the program stopped waiting"
        package static let noV2 = "the v2 API does not exist here"
        public static let leaseGone = "the lease has expired or was revoked"
    }

    /// A server does not allow more streams.
    private static let callLimit = 16_384

    /// It must outlive its connections.
    unowned(unsafe) let ledger: ClientLedger
    private let number: Int
    private var origin: ProgramIdentity
    public let member: MemberID
    private(set) var account: Account?
    /// In the order of their numbers.
    var calls = Deque<OpenCall>()
    private var lastToken: (token: [UInt8], user: String)?
    /// The answer to a write was lost on purpose. The owner must drop all further output, and reset the connection.
    public private(set) var isBroken = false
    /// The fault that has taken that answer.
    package private(set) var brokenBy: ClientFault?
    /// No rule applies to it, since it belongs to a console.
    package var isSpared = false
    /// A fault holds back all that the node sends on it.
    package var isHeld = false {
        didSet { if oldValue, !isHeld { for call in calls { call.stream?.releaseEvents() } } }
    }

    init(_ ledger: ClientLedger, number: Int, origin: ProgramIdentity, member: MemberID) {
        self.ledger = ledger
        self.number = number
        self.origin = origin
        self.member = member
    }

    /// The number of its program. nil: not known before its first call.
    public var program: Int? { account?.report.number }
    public var hasOpenCalls: Bool { !calls.isEmpty }

    package func isCovered(by fault: ClientFault) -> Bool {
        !(isSpared && fault.isRule) && fault.covers(origin, row: program)
    }

    /// The start of its oldest call that should have an answer soon.
    var waitingSince: Int64? {
        calls.lazy.compactMap { $0.blocks ? $0.stream?.waitingSince : $0.began }.min()
    }

    func join(_ account: Account, at now: Int64) {
        self.account = account
        account.connections[number] = self
        account.report.connects += 1
        account.changed = ledger.sequence
        guard account.report.disconnectedAt != 0 else { return }
        account.appendStall(from: account.report.disconnectedAt, to: now, ledger.sequence)
        account.report.disconnectedAt = 0
    }

    /// Call this before the first call.
    public func introduce(library: [UInt8], certificate: [UInt8], at now: Int64) {
        origin.library = ClientLedger.text(library)
        origin.certificate = ClientLedger.text(certificate)
        if account == nil { join(ledger.account(of: origin, at: now), at: now) }
        guard let account, account.report.summedPrograms == 0 else { return }
        account.hasCalled = true
        // A console that shares a local proxy with other programs would hide them.
        let isConsole: (String) -> Bool = { $0.hasPrefix(ProgramIdentity.consoleLibrary) }
        let known: String = account.report.identity.library
        if isConsole(origin.library), !known.isEmpty, !isConsole(known) { return }
        account.report.identity.library = origin.library
        account.report.identity.certificate = origin.certificate
    }

    // MARK: Calls

    /// - Parameter request: nil for a bidirectional stream, and for a call that failed before its request was whole.
    public func began(
        _ call: Int, _ method: MethodID, token: [UInt8], request: UnsafeRawBufferPointer?, at now: Int64
    ) {
        guard let account, calls.count < Self.callLimit else { return }
        let open = ledger.spareCalls.popLast() ?? OpenCall()
        open.begin(call, method, token: token, revision: ledger.revision, at: now)
        open.read(request, keepsValue: now < account.keepsValuesUntil, listsWrites: ledger.logsWrites)
        if method.kind == .bidirectional { open.stream = OpenStream() }
        if method == .lock || method == .campaign {
            let (name, lease) = (Key(open.operation.key), open.operation.lease)
            ledger.add(LockReport(name: name, lease: lease, since: now, state: .waits), to: account)
        }
        // Clients send the requests of concurrent calls in almost any order.
        var index = calls.count
        while index > 0, calls[index - 1].number > call { index -= 1 }
        if index == calls.count { calls.append(open) } else { calls.insert(open, at: index) }
    }

    func index(of call: Int) -> Int? {
        if !calls.isEmpty, calls[0].number == call { return 0 }
        var (low, high) = (0, calls.count)
        while low < high {
            let middle = (low + high) / 2
            if calls[middle].number < call { low = middle + 1 } else { high = middle }
        }
        return low < calls.count && calls[low].number == call ? low : nil
    }

    private func take(_ call: Int) -> OpenCall? {
        guard let index = index(of: call) else { return nil }
        ledger.sequence += 1
        return index == 0 ? calls.removeFirst() : calls.remove(at: index)
    }

    /// The call ends with this answer.
    /// - Parameter bytes: the size of the whole answer.
    public func answered(_ number: Int, _ answer: UnsafeRawBufferPointer, bytes: Int, at now: Int64) {
        guard let account, let call = take(number) else { return }
        defer { if call.stream == nil, ledger.spareCalls.count < 1_024 { ledger.spareCalls.append(call) } }
        let fields = ProtobufFields(answer)
        let revision = call.method.hasRevision ? Revision(form: fields[1].fields[3].value) : .zero
        ledger.revision = max(ledger.revision, revision)
        let hasWritten = call.hasWritten(fields)
        if hasWritten, !ledger.answerLosses.isEmpty, !isBroken,
            let index = ledger.answerLosses.firstIndex(where: isCovered)
        {
            (isBroken, brokenBy) = (true, ledger.answerLosses.remove(at: index))
        }
        take(fields, for: call, account, bytes: bytes, revision: revision, at: now)
        ledger.noteLockSigns(of: call, hasWritten: hasWritten, by: account, at: now)
        let isLogged = ledger.logsWrites && (hasWritten || call.method.changesKeysUnseen)
        if hasWritten || isLogged || !call.token.isEmpty {
            let user = user(of: call, account)
            if hasWritten { wrote(call, revision, user: user, account, at: now) }
            if isLogged { log(call, revision: hasWritten ? revision : .zero, failure: nil, user: user, account) }
        }
        func whole() -> CallRecord {
            var record = record(of: call, failure: isBroken ? Failure.answerLost : nil, at: now)
            record.bytes += bytes
            if hasWritten { record.revision = revision }
            // A RangeResponse counts its keys in its last field, which a long one may have lost.
            if call.method == .range, answer.count == bytes, fields[4].value == 0 { record.isEmpty = true }
            return record
        }
        time(call, sentBytes: bytes, hasFailed: isBroken, account, at: now, record: whole)
        guard count(call, sentBytes: bytes, hasFailed: isBroken, account, at: now) || isBroken else { return }
        account.list(whole(), at: now)
    }

    @inline(__always)
    private func time(
        _ call: OpenCall, sentBytes: Int, hasFailed: Bool, _ account: Account, at now: Int64, record: () -> CallRecord
    ) {
        guard !call.blocks else { return }
        account.timer.add(
            call.method, at: member, took: max(0, now - call.began), bytes: call.bytes + sentBytes,
            hasFailed: hasFailed, ledger.sequence, at: now
        ) {
            var slowest = record()
            (slowest.value, slowest.doubt) = (nil, nil)
            return slowest
        }
    }

    /// Returns whether to list the call even if it has succeeded.
    @discardableResult
    private func count(_ call: OpenCall, sentBytes: Int, hasFailed: Bool, _ account: Account, at now: Int64) -> Bool {
        account.count(
            call.method, key: call.operation.key, bytes: (call.bytes, sentBytes), began: call.blocks ? nil : call.began,
            hasFailed: hasFailed, ledger.sequence, at: now)
    }

    /// The server ends the call with this status.
    public func ended(_ number: Int, _ code: StatusCode, _ message: String, at now: Int64) {
        guard let call = take(number) else { return }
        var text = ClientLedger.text(message.utf8)
        if text.hasPrefix("etcdserver: ") { text.removeFirst(12) }
        let failure = code == .ok ? nil : text.isEmpty ? code.metricName : text
        // With these codes the member has stopped waiting for the write. It has not refused it.
        let isInDoubt = [.unavailable, .deadlineExceeded, .canceled, .unknown].contains(code) && text != "no leader"
        end(call, failure: failure, isInDoubt: isInDoubt, isByClient: code == .canceled, at: now)
        if code == .notFound, call.operation.lease != .none {
            account?.leaseEnded(call.operation.lease, .gone, at: now)
        }
        guard call.method == .authenticate, code == .invalidArgument, let account else { return }
        account.report.refusedLogins += 1
        account.report.refusedLoginAt = now
    }

    /// The server has answered a request for the v2 API with "not found".
    package func refusedV2(path: String, at now: Int64) {
        guard let account else { return }
        ledger.sequence += 1
        account.countRefusal(ledger.sequence, at: now)
        let key = Key(Array(path.utf8.prefix { $0 != UInt8(ascii: "?") }.prefix(KeyOperation.keyLimitBytes)))
        let record = CallRecord(
            sequence: ledger.sequence, at: now, operation: "v2", key: key, member: member, failure: Failure.noV2)
        account.list(record, at: now)
    }

    /// The client has reset the call.
    public func cancelled(_ number: Int, at now: Int64) {
        guard let call = take(number) else { return }
        end(call, failure: Failure.givenUp, isInDoubt: true, isByClient: true, at: now)
    }

    /// Nothing may follow this.
    public func closed(byClient: Bool, at now: Int64) {
        while let call = calls.first.flatMap({ take($0.number) }) {
            let failure = byClient ? Failure.givenUp : Failure.noAnswer
            end(call, failure: failure, isInDoubt: true, isByClient: byClient, at: now)
        }
        guard let account = account.take() else { return }
        ledger.sequence += 1
        account.changed = ledger.sequence
        account.connections[number] = nil
        if !byClient, account.connections.isEmpty { account.report.disconnectedAt = now }
    }

    private func end(_ call: OpenCall, failure: String?, isInDoubt: Bool, isByClient: Bool, at now: Int64) {
        guard let account else { return }
        if let stream = call.stream {
            return end(stream, call.method, failure: failure, isByClient: isByClient, account, at: now)
        }
        // A client ends a stream of the server by cancelling it.
        var record = record(of: call, failure: isByClient && call.method.kind != .unary ? nil : failure, at: now)
        let user = user(of: call, account)
        if call.method == .lock || call.method == .campaign {
            account.stopsWaiting(for: call.operation.key, lease: call.operation.lease)
        }
        if failure != nil, isInDoubt, let write = call.operation.isWrite ? call.operation : call.otherwise {
            let isRecognizable = write.key.count < KeyOperation.keyLimitBytes && write.rangeEnd.isEmpty
            let hasOneWrite = !call.operation.isWrite || call.otherwise == nil
            let checksum = write.kind == .delete ? 0 : write.checksum
            record.key = Key(write.key)
            record.doubt = WriteDoubt(
                after: call.revisionBefore, isDelete: write.kind == .delete,
                checksum: isRecognizable && hasOneWrite ? checksum : nil)
        }
        if ledger.logsWrites, failure != nil, isInDoubt, record.doubt != nil || call.method.changesKeysUnseen {
            log(call, revision: .zero, failure: failure, user: user, account)
        }
        time(call, sentBytes: 0, hasFailed: record.failure != nil, account, at: now) { record }
        count(call, sentBytes: 0, hasFailed: record.failure != nil, account, at: now)
        account.list(record, at: now)
    }

    // MARK: The effects of an answer

    private func take(
        _ answer: ProtobufFields, for call: OpenCall, _ account: Account, bytes: Int, revision: Revision,
        at now: Int64
    ) {
        switch call.method {
        case .range where !call.operation.rangeEnd.isEmpty: account.listed(call.operation, bytes: bytes, at: now)
        case .leaseGrant:
            call.operation.lease = LeaseID(answer[2].value)
            account.leaseLives(call.operation.lease, ttlSeconds: answer[3].value, isRenewal: false, at: now)
        case .leaseRevoke: ledger.revoked(call.operation.lease, by: account, at: now)
        case .lock, .campaign:
            let (name, lease) = (call.operation.key, call.operation.lease)
            let key = KeyOperation.cut(call.method == .lock ? answer[2].bytes : answer[2].fields[2].bytes)
            account.stopsWaiting(for: name, lease: lease)
            account.report.locks.removeAll { $0.key.bytes == key }
            let lock = LockReport(name: Key(name), key: Key(key), lease: lease, since: now, state: .holds)
            ledger.add(lock, to: account)
        case .unlock, .resign: ledger.release(.single(Key(call.operation.key)), at: now)
        case .authenticate:
            account.report.refusedLogins = 0
            account.saw(user: ClientLedger.text(call.operation.key))
            ledger.learn(token: Array(answer[2].bytes), user: call.operation.key)
        default: break
        }
    }

    private func wrote(_ call: OpenCall, _ revision: Revision, user: String, _ account: Account, at now: Int64) {
        // A constant would be a copy.
        var write: KeyOperation { call.operation }
        let isNewAuthor = account.author.user != user || !account.hasAuthor(for: origin)
        if isNewAuthor { account.author = Author(origin, user: user) }
        // In a transaction, a deletion may have found nothing, and a nested put may not have run.
        let isCertain = write.kind == .put ? write.checksum != nil : call.method != .txn && write.rangeEnd.isEmpty
        let key = isCertain && write.key.count < KeyOperation.keyLimitBytes ? write.key : nil
        ledger.writes.add(revision, key: key, by: account.author, isNewAuthor: isNewAuthor, at: now)
        if write.kind == .delete, ledger.hasLocks {
            ledger.release(KeyRange(key: write.key, rangeEnd: write.rangeEnd), at: now)
        }
        guard write.kind == .put, write.lease != .none || ledger.hasLocks else { return }
        if write.lease != .none { account.attached(write.key, to: write.lease) }
        ledger.put(write, mustBeAbsent: call.createdKey != nil, by: account, revision: revision, at: now)
    }

    private func log(_ call: OpenCall, revision: Revision, failure: String?, user: String, _ account: Account) {
        let writes = call.allWrites.map { $0.success + $0.failure } ?? [call.operation].filter { !$0.key.isEmpty }
        let changes = writes.map { write in
            let isDelete = write.kind == .delete || call.method == .unlock || call.method == .resign
            return LoggedWrite.Change(isDelete: isDelete, range: KeyRange(key: write.key, rangeEnd: write.rangeEnd))
        }
        ledger.loggedWrites.append(
            LoggedWrite(
                operation: call.method.operation, changes: changes, lease: call.operation.lease, revision: revision,
                failure: failure, program: origin, user: user))
    }

    /// A token counts before a certificate, as in etcd.
    private func user(of call: OpenCall, _ account: Account) -> String {
        guard !call.token.isEmpty else { return origin.certificate }
        if let lastToken, lastToken.token == call.token { return lastToken.user }
        guard let user = ledger.user(of: call.token) else { return "" }
        lastToken = (call.token, user)
        account.saw(user: user)
        return user
    }

    private func record(of call: OpenCall, failure: String?, at now: Int64) -> CallRecord {
        let operation = call.operation
        let key = operation.key.isEmpty && operation.lease != .none ? operation.lease.text : operation.key
        return CallRecord(
            sequence: ledger.sequence, at: call.began, tookMicroseconds: max(0, now - call.began),
            operation: call.method.operation, key: Key(key), isRange: !operation.rangeEnd.isEmpty, member: member,
            bytes: call.bytes, failure: failure, value: operation.value.map { Coded(wrappedValue: Key($0)) })
    }
}

extension Account {
    /// The row for the others has connections of many programs. Any other account has one identity.
    fileprivate func hasAuthor(for origin: ProgramIdentity) -> Bool {
        report.summedPrograms == 0 || author.program == origin
    }
}

extension LeaseID {
    var text: [UInt8] { Array(String(UInt64(bitPattern: rawValue), radix: 16).utf8) }
}

extension MethodID {
    /// The header of its answer has a revision of the store.
    fileprivate var hasRevision: Bool {
        switch self {
        case .range, .put, .deleteRange, .txn, .proclaim, .leaseGrant, .status: true
        default: false
        }
    }

    /// It may change keys, and its answer does not say in which revision.
    fileprivate var changesKeysUnseen: Bool {
        switch self {
        case .leaseRevoke, .lock, .unlock, .campaign, .resign: true
        default: false
        }
    }
}
