import Base
import Logging
import NIOCore
import QuarterdeckGRPC
import QuarterdeckWire

/// What to watch.
public struct WatchQuery: Hashable, Sendable {
    /// The keys to watch.
    public var range: KeyRange
    /// The first revision to report; `.zero`: what happens from now on.
    public var startRevision: Revision = .zero
    /// Report the version before each change, where it is still there.
    public var wantsPrevious = false
    /// Leave out puts, or deletions.
    public var skipsPuts = false
    /// Leave out deletions.
    public var skipsDeletes = false
    /// Report from time to time how far the server has got, also without changes.
    public var wantsProgress = false
    /// Report a member that takes the watch below a revision that was seen: see `WatchBatch.isMemberBehind`. The
    /// watch then continues after a restore, and the reader decides.
    public var reportsMemberBehind = false
    /// Wait for a revision that the cluster does not have, as etcd's own client does.
    package var waitsForFuture = false
    /// Report when no member has the watch for a while, and when one has it again.
    var reportsConnection = false
    /// Report each time that a member takes the watch: see `WatchBatch.isAccepted`.
    package var reportsAcceptance = false
    /// Set what is not among the parameters afterwards.
    public init(_ range: KeyRange, startRevision: Revision = .zero, wantsPrevious: Bool = false, wantsProgress: Bool = false) {
        self.range = range
        self.startRevision = startRevision
        self.wantsPrevious = wantsPrevious
        self.wantsProgress = wantsProgress
    }
}

/// A change of one key.
public struct WatchEvent: Hashable, Sendable {
    /// What was done.
    public enum Kind: Hashable, Sendable { case put, delete }
    /// What was done.
    public var kind: Kind
    /// Of a deletion only key and modRevision are set.
    public var kv: KeyValue
    /// The key as it was before, if asked for and still known.
    public var previous: KeyValue?
    /// A put of a key that did not exist.
    public var isCreation: Bool { kind == .put && kv.createRevision == kv.modRevision }

    /// An event as a server would send it, for tests.
    public init(kind: Kind, kv: KeyValue, previous: KeyValue? = nil) {
        self.kind = kind
        self.kv = kv
        self.previous = previous
    }
}

/// What one message of the server brought.
public struct WatchBatch: Hashable, Sendable {
    /// In a progress report of a server that tells how far it has got instead of what it has sent, the revision is the last one that is known to be seen.
    public var header: ResponseHeader
    /// In the order of their revisions; all events of one revision are in one batch. Empty: a progress report, meaning that
    /// everything up to `header.revision` has been seen.
    public var events: [WatchEvent]
    /// A progress report: there are no events.
    public var isProgress: Bool { events.isEmpty }
    /// Where a later watch of the same keys goes on, so that nothing is missed and nothing comes twice. Keep this one: `header.revision` may be ahead of the
    /// events.
    public var nextRevision: Revision
    /// Not nil: neither events nor progress, but news of the connection (`WatchQuery.reportsConnection`).
    var isConnected: Bool?
    /// The member that has taken the watch is below `nextRevision - 1`. The batch has no events, and comes only with
    /// `WatchQuery.reportsMemberBehind`. A member that lags catches up. A restored cluster uses its revisions again,
    /// and the watch misses those changes. The revision of a linearizable read shows which it is.
    public internal(set) var isMemberBehind = false
    /// The member in `header` has taken the watch. The batch has no events, and is not a progress report.
    package internal(set) var isAccepted = false
    /// The watch's `ReplayGuard` has left out these revisions. The batch has no events, and is not a progress report.
    package internal(set) var skipped: ClosedRange<Revision>?
}

/// The changes of a range of keys, each exactly once and in order, for as long as somebody reads.
///
/// Survives broken connections and failing members: it goes on elsewhere after the last revision seen. It ends with
/// `EtcdError.compacted` when the revisions it needs are gone, also after a restore that has taken the revision back.
/// It ends with `.watchCanceled` or `.service` when the server refuses it, and without error after `cancel`. A slow
/// reader makes the server wait. One reader at a time.
public struct WatchStream: AsyncSequence, Sendable {
    /// What one message of the server brought.
    public typealias Element = WatchBatch
    fileprivate let handle: StreamHandle<WatchBatch>
    fileprivate let watcher: Watcher

    /// Begins to read. All iterators of a stream take from the same changes.
    public func makeAsyncIterator() -> Iterator { Iterator(handle: handle) }

    /// Reads the changes.
    public struct Iterator: AsyncIteratorProtocol, Sendable {
        fileprivate let handle: StreamHandle<WatchBatch>
        /// Waits for the next changes; nil after `cancel`. Throws when the watch cannot go on (see `WatchStream`), and ends when its task is cancelled.
        public mutating func next() async throws -> WatchBatch? { try await handle.buffer.next() }
    }

    /// Ends the watch; a waiting reader gets nil.
    public func cancel() {
        handle.buffer.finish()
        watcher.core.loop.execute { watcher.stop() }
    }

    /// Waits until a server has taken the watch: changes from then on will be reported. Returns the revision at which that was.
    public func started() async throws -> Revision { try await watcher.started.wait() }

    /// Asks the server to report its progress soon (a batch without events). Servers skip it while they are catching up.
    public func requestProgress() {
        watcher.core.loop.execute { watcher.requestProgress() }
    }
}

extension EtcdClient {
    /// Watches from `query.startRevision` on. Returns at once; connecting and reconnecting go on in the background.
    public func watch(_ query: WatchQuery, options: CallOptions = CallOptions()) -> WatchStream {
        watch(query, options: options, guardedBy: nil)
    }

    package func watch(_ query: WatchQuery, options: CallOptions = CallOptions(), guardedBy replayGuard: ReplayGuard?)
        -> WatchStream
    {
        let watcher = Watcher(core: core, query: query, options: options, replayGuard: replayGuard)
        let loop = core.loop
        loop.execute { watcher.start() }
        return WatchStream(handle: StreamHandle(watcher.buffer, of: self), watcher: watcher)
    }

    /// Watches all keys that begin with `prefix`.
    public func watch(prefix: String, startRevision: Revision = .zero, wantsPrevious: Bool = false) -> WatchStream {
        watch(WatchQuery(.prefix(Key(prefix)), startRevision: startRevision, wantsPrevious: wantsPrevious))
    }
}

/// One watch with its stream of its own, so that one slow reader stops no other: streams of a connection are cheap, and
/// each has its own window. Confined to the client's loop, apart from `buffer` and `started`.
final class Watcher: StreamSource, @unchecked Sendable {
    // Sendable because tasks touch only constants that are Sendable themselves.
    let core: ClientCore
    let started = OneShot<Revision>()
    private(set) var buffer: StreamBuffer<WatchBatch>!
    private let query: WatchQuery
    private let options: CallOptions
    private let replayGuard: ReplayGuard?
    /// The stream is open, and waits for the guard's decision.
    private var isDeciding = false
    private var cursor: WatchCursor
    private(set) var call: StreamCall?
    private var retry: Scheduled<Void>?
    private var failures = 0
    /// Events of an answer whose last piece has not come: those of one revision, perhaps not all.
    private var pieces: [WatchEvent] = []
    /// Set after a message was too large. etcd measures a whole fragment again for each event that it adds, so
    /// fragments of 100,000 small events cost it most of a minute.
    private var wantsFragments = false
    /// Bounds the memory of a watch that is behind: etcd sends up to 1,000 revisions in one message.
    private static let maxWholeBytes = 64 << 20
    /// The server answers requests for progress once it has sent what is due. See `ProgressProbe`.
    private var trustsAnswers = false
    /// Refusals that were not believed, since the last creation.
    private var remedies = 0
    /// "Permission denied" was among them.
    private var hasRenewedToken = false
    private var hasBegun = false
    private var isStopped = false
    private let began = NIODeadline.now()
    /// Runs while no member has the watch; fires when that has to be reported.
    private var outage: Scheduled<Void>?
    private var isOutageReported = false
    /// A member that is restarted or left for another one is back before that.
    private static let unreportedOutage = TimeAmount.seconds(2)

    init(core: ClientCore, query: WatchQuery, options: CallOptions, replayGuard: ReplayGuard? = nil) {
        self.core = core
        self.replayGuard = replayGuard
        self.query = query
        var options = options
        options.timeout = nil
        self.options = options
        cursor = WatchCursor(start: query.startRevision)
        buffer = makeBuffer(limit: core.configuration.watchBufferBytes)
    }

    func start() {
        guard !isStopped else { return }
        guard !core.isClosed else { return fail(.closed) }
        do { try core.configuration.keyGuard?.check(query.range) } catch { return fail(error) }
        if !hasBegun { core.metrics?.watchBegan() }
        hasBegun = true
        if query.reportsConnection { isInterrupted() }
        let call = StreamCall(core: core, .watch, options)
        self.call = call
        pieces.removeAll()
        trustsAnswers = false
        isDeciding = false
        cursor.connect()
        call.onOpen = { [unowned self] in
            setMayBeBehind(true)
            create(on: $0)
        }
        call.onMessage = { [unowned self] in received($0) }
        // Strong: the watcher lives as long as its call, even if the reader only holds an iterator.
        call.onEnd = { [self] in ended($0) }
        call.start()
    }

    private func create(on call: StreamCall) {
        let first = cursor.resume
        guard let replayGuard, replayGuard.isResumed || started.isDone, first != .zero, let endpoint = call.endpoint
        else { return call.send(encodedCreate()) }
        isDeciding = true
        let bound = NIOLoopBound(call, eventLoop: core.loop)
        core.loop.makeFutureWithTask { try await replayGuard.decide(first, endpoint) }.whenComplete { [self] result in
            let call = bound.value
            guard self.call === call else { return }
            isDeciding = false
            guard case .success(let last) = result else {
                call.cancel()
                self.call = nil
                return tryAgain()
            }
            if let last, last >= first {
                cursor.notified(of: last)
                var news = WatchBatch(header: ResponseHeader(), events: [], nextRevision: cursor.resume)
                news.skipped = first...last
                push(news, bytes: 0)
            }
            call.send(encodedCreate())
        }
    }

    func stop() { finish(nil) }

    func requestProgress() {
        guard !isDeciding, let call, let connection = call.connection else { return }
        // What the answer will be worth has to be known before it comes.
        ProgressProbe.run(on: connection, core: core, range: query.range) { [weak self] isTrue in
            guard let self, self.call === call else { return }
            trustsAnswers = isTrue
            call.send(Watcher.progressRequest)
        }
    }

    static let progressRequest: [UInt8] = {
        var writer = ByteWriter()
        writer.writeMessage(3) { _ in }
        return writer.bytes
    }()

    private func fail(_ error: EtcdError) { finish(error) }

    private func finish(_ error: EtcdError?) {
        guard !isStopped else { return }
        isStopped = true
        if hasBegun { core.metrics?.watchEnded() }
        retry?.cancel()
        outage?.cancel()
        let call = self.call
        self.call = nil
        call?.cancel()
        buffer.finish(error)
        started.fail(error ?? CancellationError())
    }

    private func ended(_ error: EtcdError?) {
        let token = call?.usedToken, hadOldToken = call?.hadOldToken ?? false
        call = nil
        guard !isStopped else { return }
        switch error {
        case .closed, .configuration: return fail(error!)
        case .service(let service):
            if service.code == .resourceExhausted, service.message.contains("larger than max"), !wantsFragments {
                wantsFragments = true
                return tryAgain()
            }
            if meet(service, token, hadOldToken) { return }
            guard service.isAccidentOfStream else { return fail(.service(service)) }
        default: break
        }
        if case .transport? = error, !started.isDone, options.endpoint != nil || core.isRefusedFromTheStart(since: began) { return fail(error!) }
        core.configuration.logger.debug("watch interrupted", metadata: ["reason": "\(error.map(\.description) ?? "stream ended")"])
        tryAgain(after: error)
    }

    /// Does what a refusal asks for; false when it is to be believed.
    private func meet(_ error: ServiceError, _ token: MetadataField?, _ hadOldToken: Bool) -> Bool {
        guard remedies < Watcher.maxRemedies else { return false }
        switch core.remedy(for: error) {
        case .newToken: core.discardToken(token)
        case .again: break
        case .anotherMember: if options.endpoint != nil { return false }
        case nil:
            // Before 3.4.22 and 3.5.6 a token that is gone, with a restarted member or after five idle minutes, reads like a missing permission.
            guard error.message == ServiceError.permissionDenied.message, hadOldToken, !hasRenewedToken else { return false }
            hasRenewedToken = true
            core.discardToken(token)
        }
        remedies += 1
        tryAgain()
        return true
    }

    /// More refusals than this without a watch in between are an answer.
    private static let maxRemedies = 5

    private func tryAgain(after error: EtcdError? = nil) {
        failures += 1
        let bound = NIOLoopBound(self, eventLoop: core.loop)
        let wait: TimeAmount = failures == 1 ? .zero : core.backoff(attempt: failures - 2, after: error)
        retry = core.clock.schedule(in: wait, on: core.loop) { bound.value.start() }
    }

    private func isInterrupted() {
        guard outage == nil, !isOutageReported else { return }
        let bound = NIOLoopBound(self, eventLoop: core.loop)
        outage = core.loop.scheduleTask(in: Watcher.unreportedOutage) { bound.value.report(isConnected: false) }
    }

    private func report(isConnected: Bool) {
        isOutageReported = !isConnected
        push(WatchBatch(header: ResponseHeader(), events: [], nextRevision: cursor.resume, isConnected: isConnected), bytes: 0)
    }

    private func encodedCreate() -> [UInt8] {
        var writer = ByteWriter(capacity: 64)
        writer.writeMessage(1) { w in
            w.writeRange(query.range)
            w.writeField(3, cursor.resume.rawValue)
            // Also for those who do not want to hear of it: a quiet watch would else have to begin at its old start after an interruption, and that may have
            // been compacted. One message in ten minutes, unless the server is told otherwise.
            w.writeField(4, true)
            // A repeated enum is packed.
            var filters: [UInt8] = []
            if query.skipsPuts { filters.append(0) }
            if query.skipsDeletes { filters.append(1) }
            w.writeField(5, filters)
            w.writeField(6, query.wantsPrevious)
            w.writeField(8, wantsFragments)
        }
        return writer.bytes
    }

    /// A message of any server. Internal for tests.
    func received(_ message: UnsafeRawBufferPointer) {
        var reader = ByteReader(message)
        let answer: WatchAnswer
        do {
            answer = try WatchAnswer.decode(&reader)
        } catch {
            return fail(.malformedResponse("watch: \(error)"))
        }
        if answer.canceled { return canceled(answer) }
        if answer.created { return created(answer) }
        deliver(answer, bytes: message.count)
    }

    private func created(_ answer: WatchAnswer) {
        failures = 0
        remedies = 0
        hasRenewedToken = false
        cursor.created(at: answer.header.revision)
        setMayBeBehind(cursor.resume <= answer.header.revision)
        outage?.cancel()
        outage = nil
        let isBehind: Bool = answer.header.revision != .zero && answer.header.revision < cursor.reported
        // Readers that learn of each acceptance compare the histories themselves.
        if isBehind, !query.reportsMemberBehind, !query.reportsAcceptance, !query.waitsForFuture { endIfRestored() }
        if isBehind, query.reportsMemberBehind {
            let news = WatchBatch(header: answer.header, events: [], nextRevision: cursor.resume, isMemberBehind: true)
            push(news, bytes: 0)
        }
        if query.reportsAcceptance {
            push(WatchBatch(header: answer.header, events: [], nextRevision: cursor.resume, isAccepted: true), bytes: 0)
        }
        if isOutageReported { report(isConnected: true) }
        started.succeed(answer.header.revision)
    }

    /// A member that lags catches up, but a restored cluster uses its revisions again, and the watch would miss those
    /// changes. A linearizable read shows which it is.
    private func endIfRestored() {
        guard let call else { return }
        let (reported, bound) = (cursor.reported, NIOLoopBound(call, eventLoop: core.loop))
        var writer = ByteWriter(capacity: 64)
        let first: Key = query.range.start.bytes.isEmpty ? Key([0]) : query.range.start
        RangeQuery(.single(first), countOnly: true).encode(into: &writer)
        UnaryCall(core: core, .range, writer.bytes, options).start { [self] result in
            guard self.call === bound.value else { return }
            let now: Revision? = try? result.get().withUnsafeBytes { raw in
                var reader = ByteReader(raw)
                return try RangeResult.decode(&reader).header.revision
            }
            if let now { return now < reported ? fail(.compacted(now)) : () }
            // The next member that takes the watch is checked again.
            self.call = nil
            bound.value.cancel()
            failures += 1
            tryAgain()
        }
    }

    private func canceled(_ answer: WatchAnswer) {
        if answer.compactRevision != .zero { return compacted(answer.compactRevision) }
        guard let error = Watcher.serviceError(in: answer.reason) else { return fail(.watchCanceled(answer.reason)) }
        let token = call?.usedToken, hadOldToken = call?.hadOldToken ?? false
        call?.cancel()
        call = nil
        if !meet(error, token, hadOldToken) { fail(.service(error)) }
    }

    /// What the watch has to go on from is gone. If it watches one key, and at the oldest revision that is left that is as it was when the watch last heard
    /// of it, nothing has been missed. (Of several keys, some may have come and gone.)
    private func compacted(_ oldest: Revision) {
        guard case .single = query.range, oldest >= cursor.resume else { return fail(.compacted(oldest)) }
        call?.cancel()
        call = nil
        var writer = ByteWriter(capacity: 64)
        RangeQuery(query.range, revision: oldest, keysOnly: true).encode(into: &writer)
        UnaryCall(core: core, .range, writer.bytes, options).start { [self] result in
            guard !isStopped else { return }
            switch result {
            case .success(let bytes):
                let state = try? bytes.withUnsafeBytes { raw in
                    var reader = ByteReader(raw)
                    return try RangeResult.decode(&reader)
                }
                guard let kv = state?.kvs.first, cursor.skip(to: oldest, with: kv) else { return fail(.compacted(oldest)) }
            case .failure(EtcdError.service(let error)) where error.message != ServiceError.compacted.message: return fail(.compacted(oldest))
            // Nobody could be asked, or there was a further compaction: the next server that takes the watch says what is gone.
            case .failure: break
            }
            tryAgain()
        }
    }

    /// etcd puts some errors into the reason as "rpc error: code = PermissionDenied desc = ...".
    static func serviceError(in reason: String) -> ServiceError? {
        if reason == ServiceError.compacted.message { return .compacted }
        guard let code = reason.firstRange(of: "code = "), let text = reason.firstRange(of: " desc = "), code.upperBound <= text.lowerBound else {
            return nil
        }
        let name = reason[code.upperBound..<text.lowerBound]
        guard let status = StatusCode.allCases.first(where: { $0.metricName == name }) else { return nil }
        return ServiceError(status, String(reason[text.upperBound...]))
    }

    private func deliver(_ answer: WatchAnswer, bytes: Int) {
        if answer.events.isEmpty, !answer.isFragment { return progressed(answer, bytes: bytes) }
        var events = answer.events
        if !pieces.isEmpty {
            events = pieces + events
            pieces = []
        }
        if answer.isFragment, let last = events.last {
            // The next piece may go on with the revision that this one ends in.
            var start = events.count - 1
            while start > 0, events[start - 1].kv.modRevision == last.kv.modRevision { start -= 1 }
            pieces = Array(events[start...])
            events.removeSubrange(start...)
        }
        let count = events.count
        cursor.take(&events)
        if events.count < count {
            core.configuration.logger.debug("watch told of a revision again", metadata: ["endpoint": "\(call?.endpoint?.text ?? "")"])
        }
        if !events.isEmpty { push(WatchBatch(header: answer.header, events: events, nextRevision: cursor.resume), bytes: bytes) }
    }

    private func progressed(_ answer: WatchAnswer, bytes: Int) {
        guard answer.header.revision != .zero else { return }
        var header = answer.header
        if answer.watchID != WatchAnswer.noWatch {
            cursor.notified(of: header.revision)
            guard query.wantsProgress else { return }
        } else if !trustsAnswers {
            header.revision = min(header.revision, cursor.reported)
        }
        if trustsAnswers { setMayBeBehind(false) }
        // Otherwise a watch on quiet keys would count as far behind after each interruption.
        if trustsAnswers, replayGuard != nil { cursor.notified(of: header.revision) }
        push(WatchBatch(header: header, events: [], nextRevision: max(cursor.resume, WatchCursor.after(header.revision))), bytes: bytes)
    }

    private func push(_ batch: WatchBatch, bytes: Int) {
        guard buffer.push(batch, cost: bytes + 64) else { return }
        call?.pause()
        setMayBeBehind(true)
    }

    /// A watch that keeps up gets one revision in each message. Fragments would not save memory there, because a
    /// batch has whole revisions.
    private func setMayBeBehind(_ mayBeBehind: Bool) {
        let limit = core.configuration.maximumAnswerBytes
        call?.limitMessages(toBytes: mayBeBehind && !wantsFragments ? min(limit, Watcher.maxWholeBytes) : limit)
    }
}
