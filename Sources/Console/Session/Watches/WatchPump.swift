import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckValues
import Synchronization

/// One watch of the Watch view. It reports events once a frame, and changes of its own state.
final class WatchPump: SessionPart {
    /// A pattern is not known to be without keys if its prefix has more names than this.
    private static let nameLimit: Int64 = 1_000
    /// A read that measures a queue must outlast it.
    private static let queueTimeout = Duration.seconds(600)

    let context: SessionContext
    let target: WatchTarget
    private let id: WatchID
    private let watch: LastingWatch
    private let meter: WatchMeter

    init(id: WatchID, target: WatchTarget, fromRevision: Revision?, context: SessionContext) {
        let (mailbox, monitor, meter) = (context.mailbox, context.monitor, WatchMeter())
        (self.id, self.target, self.context, self.meter) = (id, target, context, meter)
        let (range, filter) = (target.bounds.range, target.filter)
        let batcher = FrameBatcher<ReceivedEvent>(in: context.tasks) { mailbox.post(.watch(id, .events($0))) }
        let examiner = EventExaminer(client: context.client)
        watch = LastingWatch(context, range: range, from: fromRevision, wantsPrevious: true) { news in
            // Show earlier events first.
            batcher.flush()
            if case .live(let revision) = news {
                examiner.wentLive(at: revision)
                meter.lag.withLock { $0.opened(at: revision) }
            }
            if case .resumed = news { meter.lag.withLock { $0.resumed(at: Clock.uptime) } }
            let update: WatchUpdate =
                switch news {
                case .live(let revision): .live(revision: revision)
                case .interrupted(let after, let reason): .resuming(afterRevision: after, reason: reason)
                case .resumed(let after, let member, let milliseconds):
                    .resumed(afterRevision: after, endpoint: monitor.name(of: member), milliseconds: milliseconds)
                case .lost(let after, let through): .compacted(compactRevision: through, after: after)
                case .skipped(let revisions): .skipped(revisions)
                case .missed(let revisions): .missed(revisions)
                case .stopped(let reason, _, let nextTry): .stopped(reason: reason, nextTry: nextTry)
                }
            mailbox.post(.watch(id, update))
        } deliver: { batch in
            let first = batch.events.first?.kv.modRevision ?? batch.header.revision + 1
            let bytes = batch.events.reduce(0) { $0 + $1.transferredBytes }
            let (before, lag) = meter.lag.withLock { lag in
                let before = lag.seconds
                lag.noteMessage(isProgress: batch.isProgress && !batch.isAccepted, at: Clock.uptime)
                lag.measure(from: first, bytes: bytes, at: Clock.uptime)
                return (before, lag)
            }
            if lag.seconds != before { mailbox.post(.watch(id, .behind(seconds: lag.seconds))) }
            if batch.isProgress {
                batcher.flush()
                mailbox.post(.watch(id, .progress(revision: batch.header.revision)))
                return
            }
            var events = await examiner.examine(batch.events.filter { filter.passes(FilterRow(keys: [$0.kv.key])) })
            guard !events.isEmpty else { return }
            for index in events.indices {
                guard let wait = lag.wait(of: events[index].revision) else { continue }
                events[index].writtenBy = events[index].at.earlier(by: .milliseconds(Int64(wait / .milliseconds(1))))
            }
            batcher.add(events, weightBytes: events.reduce(0) { $0 + $1.weightBytes })
            await mailbox.room()
        }
    }

    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.watch.run() }
            group.addTask { await self.checkForKeys() }
            let options = CallOptions(timeout: Self.queueTimeout)
            await meter.run(client, reading: target.bounds.range.start, options: options)
        }
    }

    func memberLost(_ member: MemberID) { watch.memberLost(member, monitor.name(of: member)) }

    /// Reports a prefix or a pattern without keys, which may be mistyped.
    private func checkForKeys() async {
        if case .key = target { return }
        guard target != .prefix(Key([])) else { return }
        let filter = target.filter
        let query = RangeQuery(target.bounds.range, limit: filter.terms.isEmpty ? 1 : Self.nameLimit, keysOnly: true)
        guard let page = try? await client.range(query), !page.more, !Task.isCancelled,
            !page.kvs.contains(where: { filter.passes(FilterRow(keys: [$0.key])) })
        else { return }
        mailbox.post(.watch(id, .noKeys(revision: page.header.revision)))
    }
}

extension WatchEvent {
    fileprivate var transferredBytes: Int {
        kv.key.count + kv.value.count + (previous?.value.count ?? 0) + KeyChange.overheadBytes
    }
}

extension WatchLag {
    fileprivate var seconds: Int64? { delay.map { $0.components.seconds + 1 } }
}

/// The `WatchLag` of one watch, and the reads that it needs.
final class WatchMeter: Sendable {
    let lag = Mutex(WatchLag())

    /// Returns when the task is cancelled.
    func run(_ client: EtcdClient, reading key: Key, options: CallOptions) async {
        await withDiscardingTaskGroup { group in
            while (try? await Clock.sleep(for: WatchLag.interval)) != nil {
                let now = Clock.uptime
                guard lag.withLock({ $0.tick(at: now) }) else { continue }
                group.addTask {
                    let query = RangeQuery(.single(key), isSerializable: true, countOnly: true)
                    let revision = try? await client.range(query, options: options).header.revision
                    self.lag.withLock { $0.read(revision ?? 0, sentAt: now, at: Clock.uptime) }
                }
            }
        }
    }
}
