import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTransfer

/// One watch of the Watch view. It reports events once a frame, and changes of its own state.
final class WatchPump: Sendable {
    let target: WatchTarget
    private let watch: LastingWatch
    private let monitor: ClusterMonitor

    init(
        id: WatchID, target: WatchTarget, fromRevision: Revision?, client: EtcdClient, mailbox: Mailbox,
        monitor: ClusterMonitor, retries: SleepGroup, tasks: TaskTree
    ) {
        (self.target, self.monitor) = (target, monitor)
        let range: KeyRange =
            switch target {
            case .key(let key): .single(key)
            case .prefix(let prefix): .prefix(prefix)
            }
        let batcher = FrameBatcher<ReceivedEvent>(in: tasks) { mailbox.post(.watch(id, .events($0))) }
        let examiner = EventExaminer(client: client)
        watch = LastingWatch(
            client: client, range: range, from: fromRevision, wantsPrevious: true, retries: retries,
            history: monitor.history, lostAt: { monitor.lostAt($0) }
        ) { news in
            // Show earlier events first.
            batcher.flush()
            if case .live(let revision) = news { examiner.wentLive(at: revision) }
            let update: WatchUpdate =
                switch news {
                case .live(let revision): .live(revision: revision)
                case .interrupted(let after, let reason): .resuming(afterRevision: after, reason: reason)
                case .resumed(let after, let member, let milliseconds):
                    .resumed(afterRevision: after, endpoint: monitor.name(of: member), milliseconds: milliseconds)
                case .lost(let after, let through): .compacted(compactRevision: through, after: after)
                case .stopped(let reason, _, let nextTry): .stopped(reason: reason, nextTry: nextTry)
                }
            mailbox.post(.watch(id, update))
        } deliver: { batch in
            if batch.isProgress {
                batcher.flush()
                mailbox.post(.watch(id, .progress(revision: batch.header.revision)))
                return
            }
            let events = await examiner.examine(batch.events)
            batcher.add(events, weightBytes: events.reduce(0) { $0 + $1.weightBytes })
            await mailbox.room()
        }
    }

    func run() async { await watch.run() }
    func memberLost(_ member: MemberID) { watch.memberLost(member, monitor.name(of: member)) }
}

// MARK: Saving

extension ClusterSession {
    func saveEvents(_ id: RequestID, _ path: String, _ events: [ReceivedEvent]) async {
        let start = Clock.monotonicNanoseconds()
        let path = Paths.expanded(path)
        var text: [UInt8] = []
        text.reserveCapacity(events.count * 128)
        for event in events { EventLines.append(event, to: &text) }
        do {
            try PrivateFile.create(path, text)
            finish(
                id, .done(revision: nil, detail: "saved \(events.count) events to \(Paths.abbreviated(path))"),
                since: start)
        } catch {
            finish(
                id,
                .failed(
                    error.number == EEXIST
                        ? "\(Paths.abbreviated(path)) exists: choose another name" : error.description), since: start)
        }
    }
}

/// Watch events as JSON lines.
enum EventLines {
    static func append(_ event: ReceivedEvent, to text: inout [UInt8]) {
        func raw(_ string: String) { text.append(contentsOf: string.utf8) }
        raw(
            "{\"time\":\"\(Format.iso(event.at))\",\"revision\":\(event.revision),"
                + "\"type\":\"\(event.isDelete ? "DELETE" : "PUT")\","
        )
        JSONText.field("key", event.key.bytes, &text)
        if !event.isDelete {
            raw(",")
            JSONText.field("value", event.kv.value, &text)
            raw(",\"version\":\(event.kv.version)")
            if event.kv.lease != 0 { raw(",\"lease\":\"\(Format.hex(event.kv.lease))\"") }
        }
        if let previous = event.previousValue {
            raw(",")
            JSONText.field("prev_value", previous, &text)
        }
        raw("}\n")
    }
}
