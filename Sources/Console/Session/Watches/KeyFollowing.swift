import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import Synchronization

/// The watches of the key tree: one for each readable range, combined into one stream.
struct KeyFollowing: SessionPart {
    let context: SessionContext

    /// The largest number of followed ranges. Each takes a stream to a server.
    private static let followLimit = 64

    /// The combined state of the streams: live if all of them are.
    private final class Board: Sendable {
        private struct State {
            /// nil: no report yet.
            var streams: [FollowState?]
            var reported: FollowState?
            /// Reload the list when all streams are live: pages may be older than the start of the streams, or changes
            /// may have been lost.
            var isStale = true
        }

        private let state: Mutex<State>
        private let mailbox: Mailbox

        init(streams: Int, _ mailbox: Mailbox) {
            state = Mutex(State(streams: Array(repeating: nil, count: streams)))
            self.mailbox = mailbox
        }

        func receive(_ index: Int, _ news: LastingWatch.News) {
            let (tell, isStale) = state.withLock { state -> (FollowState?, Bool) in
                var since = Clock.now()
                if case .stopped(let start, _, _)? = state.streams[index] { since = start }
                switch news {
                case .live, .resumed: state.streams[index] = .live
                case .lost:
                    state.streams[index] = .live
                    state.isStale = true
                case .interrupted(_, let reason):
                    state.streams[index] = .stopped(since: since, reason: reason, nextTry: nil)
                case .stopped(let reason, _, let nextTry):
                    state.streams[index] = .stopped(since: since, reason: reason, nextTry: nextTry)
                }
                let now =
                    state.streams.first { if case .stopped? = $0 { true } else { false } }
                    ?? (state.streams.contains(nil) ? nil : .live)
                let isStale = now == .live && state.isStale
                if isStale { state.isStale = false }
                guard now != state.reported else { return (nil, isStale) }
                state.reported = now
                return (now, isStale)
            }
            if let tell { mailbox.post(.following(tell)) }
            if isStale { mailbox.post(.keysStale) }
        }
    }

    func run() async {
        // Otherwise the first result would be a refusal.
        if scope.mayBeLimited { _ = try? await scope.learn(insteadOf: scope.access) }
        guard !Task.isCancelled else { return }
        let access = scope.reported
        let all = access.keys.intervals, followed = all.prefix(Self.followLimit)
        if followed.count < all.count {
            mailbox.post(
                .notice("\(all.count) ranges may be read: changes are followed in \(followed.count)", isBad: true))
        }
        let mailbox = mailbox, scope = scope, tasks = tasks
        let board = Board(streams: followed.count, mailbox)
        let batcher = FrameBatcher<KeyChange>(in: tasks) { changes in
            // The changes of several streams may be out of order.
            let revision = changes.reduce(0) { max($0, $1.summary.modRevision) }
            mailbox.post(.changes(changes, revision: revision))
        }
        let watches = followed.enumerated().map { index, keys in
            LastingWatch(context, range: keys.range) { news in
                batcher.flush()
                board.receive(index, news)
                // The user has lost a permission. The scope finds the readable ranges, and the watches start again.
                if case .stopped(_, isRefusal: true, _) = news {
                    tasks.add { _ = try? await scope.learn(insteadOf: access) }
                }
            } deliver: { batch in
                guard !batch.isProgress else { return }
                batcher.add(
                    batch.events.map { event in
                        KeyChange(
                            summary: KeySummary(event.kv, valueSize: event.kv.value.count),
                            isDelete: event.kind == .delete)
                    })
                await mailbox.room()
            }
        }
        await withTaskGroup { group in
            group.addTask { await scope.poll() }
            for watch in watches { group.addTask { await watch.run() } }
        }
    }
}
