import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import Synchronization

/// The watches of the key index: one for each range, combined into one stream.
struct KeyFollowing: SessionPart {
    let context: SessionContext

    /// A change, and what the open search in values has found in it.
    private typealias Item = (change: KeyChange, search: RequestID?, match: RankedKey?)

    /// The combined state of the streams: live if all of them are.
    private final class Board: Sendable {
        private struct State {
            /// nil: no report yet.
            var streams: [FollowState?]
            var reported: FollowState?
            /// Changes were lost. The names are read again when all streams are live.
            var isStale = false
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
                case .lost, .skipped, .missed:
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

    func run(_ ranges: [KeyBounds], after revision: Revision) async {
        let access = scope.reported
        let board = Board(streams: ranges.count, mailbox)
        let batcher = FrameBatcher<Item>(in: tasks, post)
        let meter = WatchMeter()
        let watches = ranges.enumerated().map { index, keys in
            LastingWatch(context, range: keys.range, from: revision + 1) { news in
                guard !Task.isCancelled else { return }
                batcher.flush()
                board.receive(index, news)
                // The user has lost a permission. The scope reports the readable ranges, and the screen follows those.
                if case .stopped(_, isRefusal: true, _) = news {
                    tasks.add { _ = try? await scope.learn(insteadOf: access) }
                }
            } deliver: { batch in
                guard let first = batch.events.first?.kv.modRevision, !Task.isCancelled else { return }
                context.seenDeletions.record(batch.events)
                batcher.add(items(of: batch.events))
                let bytes = batch.events.reduce(0) {
                    $0 + $1.kv.key.count + $1.kv.value.count + KeyChange.overheadBytes
                }
                let isBehind = meter.lag.withLock { $0.received(from: first, bytes: bytes, at: Clock.uptime) }
                if isBehind { mailbox.post(.keysBehind) }
                await mailbox.room()
            }
        }
        await withDiscardingTaskGroup { group in
            for watch in watches { group.addTask { await watch.run() } }
            await meter.run(client, reading: ranges[0].range.start, options: CallOptions())
        }
    }

    private func items(of events: [WatchEvent]) -> [Item] {
        let search = context.valueSearch.withLock { $0 }
        return events.map { event in
            let change = KeyChange(summary: event.kv.summary, isDelete: event.kind == .delete)
            return (change, search?.id, search?.matcher.judge(change, value: event.kv.value))
        }
    }

    @Sendable private func post(_ items: [Item]) {
        if let id = context.valueSearch.withLock({ $0?.id }) {
            let matches = items.compactMap { $0.search == id ? $0.match : nil }
            if !matches.isEmpty { mailbox.post(.search(id, .changed(matches))) }
        }
        // The changes of several streams may be out of order.
        let revision = items.reduce(0) { max($0, $1.change.summary.modRevision) }
        mailbox.post(.changes(items.map(\.change), revision: revision))
    }
}
