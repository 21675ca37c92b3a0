import DequeModule
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import Synchronization

/// Delivers everything but keys to the console's thread. Any thread posts, and the console's thread takes the posts in
/// order. One byte in a pipe wakes it, however many posts there are.
package final class Mailbox: Sendable {
    private struct Post {
        var event: DataEvent
        /// Monotonic nanoseconds.
        var postedAt: Int64
        var weightBytes = 0
    }

    private struct State {
        var posts: Deque<Post> = []
        /// The index of a waiting `.cluster`: only the newest state has to be drawn.
        var clusterIndex: Int?
        var isWoken = false
        /// The memory of the waiting events of watches.
        var weightBytes = 0
    }

    private let state = Mutex(State())
    private let takenHistories = Atomic(0)
    private let taps = Mutex<[(name: String, listener: @Sendable (DataEvent) -> Void)]>([])
    private let subscribers = Mutex<[@Sendable (SessionNews) -> Void]>([])
    /// Readable while posts are waiting.
    package let descriptor: Int32
    private let writingEnd: Int32

    package init() {
        var ends: [Int32] = [-1, -1]
        precondition(pipe(&ends) == 0, "no pipe: errno \(errno)")
        for end in ends {
            _ = fcntl(end, F_SETFL, O_NONBLOCK)
            _ = fcntl(end, F_SETFD, FD_CLOEXEC)
        }
        (descriptor, writingEnd) = (ends[0], ends[1])
    }

    deinit {
        close(descriptor)
        close(writingEnd)
    }

    /// - Parameter listener: receives everything that is posted from now on, on the posting thread. It must return at
    ///   once. nil: removes the listener with that name.
    package func tap(_ name: String, _ listener: (@Sendable (DataEvent) -> Void)?) {
        taps.withLock { taps in
            taps.removeAll { $0.name == name }
            if let listener { taps.append((name, listener)) }
        }
    }

    /// - Parameter subscriber: receives all later news on the publishing thread. It must return at once.
    func subscribe(_ subscriber: @escaping @Sendable (SessionNews) -> Void) {
        subscribers.withLock { $0.append(subscriber) }
    }

    /// The caller must not hold a lock.
    func publish(_ news: SessionNews) {
        for subscriber in subscribers.withLock({ $0 }) { subscriber(news) }
    }

    /// Adds a line to the session's events.
    package func note(_ text: String, isBad: Bool) { publish(.event(.note(text, isBad: isBad))) }

    /// Drops the taps and subscribers, which refer to the parts of a session.
    func disconnect() {
        taps.withLock { $0 = [] }
        subscribers.withLock { $0 = [] }
    }

    package func post(_ event: DataEvent) {
        for tap in taps.withLock({ $0 }) { tap.listener(event) }
        var post = Post(event: event, postedAt: Clock.monotonicNanoseconds())
        if case .watch(_, .events(let events)) = event { post.weightBytes = events.reduce(0) { $0 + $1.weightBytes } }
        let mustWake = state.withLock { state in
            if case .cluster(let new) = event {
                // The first state of a history must follow the events of the one before.
                if let index = state.clusterIndex, case .cluster(let old) = state.posts[index].event,
                    old.historyNumber == new.historyNumber
                {
                    state.posts[index].event = event
                    return false
                }
                state.clusterIndex = state.posts.count
            }
            state.weightBytes += post.weightBytes
            state.posts.append(post)
            defer { state.isWoken = true }
            return !state.isWoken
        }
        if mustWake { wake() }
    }

    /// The `HistoryGuard.number` that the console's thread knows of.
    var shownHistory: Int { takenHistories.load(ordering: .relaxed) }

    /// All waiting posts, in order.
    package func take() -> [DataEvent] {
        emptyPipe()
        let events = state.withLock { exchange(&$0, with: State()).posts }.map(\.event)
        for case .newHistory in events { takenHistories.add(1, ordering: .relaxed) }
        return events
    }

    /// The oldest post. The others stay here, so that `room` counts them. The descriptor is readable until this
    /// function has returned nil.
    package func next() -> DataEvent? {
        state.withLock { state in
            guard let post = state.posts.popFirst() else {
                emptyPipe()
                state.isWoken = false
                return nil
            }
            if let index = state.clusterIndex { state.clusterIndex = index > 0 ? index - 1 : nil }
            state.weightBytes -= post.weightBytes
            if case .newHistory = post.event { takenHistories.add(1, ordering: .relaxed) }
            return post.event
        }
    }

    /// The age of the oldest waiting post. 0 if there is none.
    package var backlogMilliseconds: Int64 {
        guard let oldest = state.withLock({ $0.posts.isEmpty ? nil : $0.posts[0].postedAt }) else { return 0 }
        return max(0, Clock.monotonicNanoseconds() - oldest) / 1_000_000
    }

    /// Returns when the console's thread has caught up. A faster stream waits here, and so does its server.
    package func room() async {
        while state.withLock({ $0.posts.count > Self.backlogLimit || $0.weightBytes > Self.backlogLimitBytes }) {
            if Task.isCancelled { return }
            try? await Clock.sleep(for: .milliseconds(10))
        }
    }

    /// The number of waiting posts from which on streams have to wait: two seconds' worth of frames.
    private static let backlogLimit = 64
    private static let backlogLimitBytes = 4 << 20

    private func emptyPipe() {
        var buffer = (UInt64(0), UInt64(0))
        _ = withUnsafeMutableBytes(of: &buffer) { read(descriptor, $0.baseAddress, $0.count) }
    }

    private func wake() {
        var byte: UInt8 = 1
        _ = write(writingEnd, &byte, 1)
    }
}

extension LogFunnel {
    package convenience init(_ mailbox: Mailbox, limit: Int = 500) {
        self.init(limit: limit) { mailbox.post(.logs($0)) }
    }
}

/// Carries out the commands of the UI. The console's thread calls it and never waits. Answers arrive through the
/// mailbox.
package protocol CommandRunner: AnyObject, Sendable {
    /// Called after the first frame: connect, and start nodes.
    func start()
    func perform(_ command: ClusterCommand)
    /// Called before `stop`. Returns when the writes that the user has confirmed have ended.
    func finishWrites() async
    /// Ends everything that was started. Must be quick (200 ms) and must not throw.
    func stop() async
    /// Removes temporary data just before the process ends.
    func abandon()

    /// The clock of the console, and the time to wait until it shows `moment`. A replay has its own clock.
    func now() -> Moment
    func nanoseconds(until moment: Moment) -> Int64

    /// The directory of a recorder that follows the same cluster. nil: none is known.
    var recordingFolder: RecordingFolder? { get }
    /// The session that is to take the place of this one, once. A post to the mailbox follows its arrival.
    func takeSuccessor() -> OpenedCluster?
}

extension CommandRunner {
    package func finishWrites() async {}
    package var recordingFolder: RecordingFolder? { nil }
    package func takeSuccessor() -> OpenedCluster? { nil }
    package func now() -> Moment { Clock.now() }
    package func nanoseconds(until moment: Moment) -> Int64 { max(0, moment.since(Clock.now()).milliseconds) * 1_000_000 }
}
