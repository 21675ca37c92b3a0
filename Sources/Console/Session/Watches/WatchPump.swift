import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel

/// One watch of the Watch view. It reports events once a frame, and changes of its own state.
final class WatchPump: Sendable {
    let target: WatchTarget
    private let watch: LastingWatch
    private let monitor: ClusterMonitor

    init(id: WatchID, target: WatchTarget, fromRevision: Revision?, context: SessionContext) {
        let (mailbox, monitor) = (context.mailbox, context.monitor)
        (self.target, self.monitor) = (target, monitor)
        let range: KeyRange =
            switch target {
            case .key(let key): .single(key)
            case .prefix(let prefix): .prefix(prefix)
            }
        let batcher = FrameBatcher<ReceivedEvent>(in: context.tasks) { mailbox.post(.watch(id, .events($0))) }
        let examiner = EventExaminer(client: context.client)
        watch = LastingWatch(context, range: range, from: fromRevision, wantsPrevious: true) { news in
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
