import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// Times a linearizable read through each member twice a second. Such a read needs a leader and a majority, as a
/// write does, and changes nothing. While a read waits, echoes show whether the member's process and the way to it
/// work.
struct ReadCheck: Sendable {
    /// The key of `LinearizableRead`.
    static let key = "quarterdeck/read-check"
    private static let periodMilliseconds: Int64 = 500
    private static let loginPause = Duration.seconds(1)
    /// No server has this page. etcd 3.6 reads its database for `/version`, which then waits for a slow disk.
    private static let echoPath = "/quarterdeck-echo"
    private static let echoPause = Duration.milliseconds(200)

    /// It makes no other calls, whose answers would delay these.
    let client: EtcdClient
    let pauses: PauseDetector
    let members: @Sendable () -> [MemberID: Endpoint]
    let post: @Sendable (Measurements) -> Void

    /// Each member has its own loop, so that a slow one does not delay the others.
    func run() async {
        let pages = MetricsProbe(client.configuration)
        let reader = LinearizableRead(client)
        let followed = Followed()
        await withDiscardingTaskGroup { group in
            while !Task.isCancelled {
                for member in members().keys where followed.members.withLock({ $0.insert(member).inserted }) {
                    group.addTask {
                        await follow(member, reader, pages)
                        followed.members.withLock { _ = $0.remove(member) }
                    }
                }
                await Beat.wait(periodMilliseconds: Self.periodMilliseconds)
            }
        }
    }

    private func follow(_ member: MemberID, _ reader: LinearizableRead, _ pages: MetricsProbe) async {
        // After the way to a member has failed, TCP may wait for many seconds before it uses the old connection.
        var isConnectionInDoubt = false
        while !Task.isCancelled, let endpoint = members()[member] {
            let read: TimedRead?
            do {
                // A login is slow by design, and its refusal shows nothing about the member.
                read = try await client.withSameToken {
                    let ended = Latch()
                    async let echoes = echo(member, at: endpoint, pages, until: ended)
                    let read = await self.read(member, at: endpoint, reader)
                    ended.open()
                    let isReached = await echoes
                    isConnectionInDoubt = isConnectionInDoubt || !isReached
                    return read
                }
            } catch {
                try? await Clock.sleep(for: Self.loginPause)
                continue
            }
            if let read, !Task.isCancelled {
                if read.isAnswered, read.milliseconds < TimedRead.slowMilliseconds {
                    post(Measurements(quickReadThrough: member))
                } else if !isConnectionInDoubt {
                    post(Measurements(slowReads: [read]))
                }
                if read.isAnswered { isConnectionInDoubt = false }
            }
            if read?.milliseconds ?? 0 < Self.periodMilliseconds {
                await Beat.wait(periodMilliseconds: Self.periodMilliseconds)
            }
        }
    }

    /// nil: the result shows nothing about the member.
    private func read(_ member: MemberID, at endpoint: Endpoint, _ reader: LinearizableRead) async -> TimedRead? {
        let watch = Stopwatch(pauses)
        var isAnswered = true
        do {
            let options = CallOptions(timeout: .milliseconds(TimedRead.limitMilliseconds), endpoint: endpoint)
            _ = try await reader.run(options)
        } catch EtcdError.service(let refusal) {
            // A server checks permissions after a majority has confirmed the read.
            isAnswered = ![.unavailable, .deadlineExceeded, .unknown].contains(refusal.code)
        } catch EtcdError.transport {
            // The polls of the monitor judge a connection that is refused or reset.
            return nil
        } catch {
            isAnswered = false
        }
        return watch.milliseconds.map {
            TimedRead(node: member, at: watch.start, milliseconds: $0, isAnswered: isAnswered)
        }
    }

    /// - Returns: false if packets to the member were lost.
    private func echo(
        _ member: MemberID, at endpoint: Endpoint, _ pages: MetricsProbe, until ended: Latch
    ) async -> Bool {
        var isReached = true
        await ended.wait(within: .milliseconds(TimedRead.slowMilliseconds))
        while !ended.isOpen, !Task.isCancelled {
            let watch = Stopwatch(pauses)
            let connection = Mutex<Moment?>(nil)
            // Any answer counts, also an error.
            _ = try? await pages.page(at: endpoint, path: Self.echoPath) {
                connection.withLock { $0 = Clock.now() }
            }
            let connected = connection.withLock { $0 }.map { $0.since(watch.start).milliseconds }
            if connected ?? Clock.now().since(watch.start).milliseconds >= Echo.lossMilliseconds { isReached = false }
            if let took = watch.milliseconds {
                let isLate = took - (connected ?? 0) >= TimedRead.limitMilliseconds - TimedRead.slowMilliseconds
                let outcome: Echo.Outcome = connected == nil ? .unconnected : isLate ? .unanswered : .answered
                let direct = client.configuration.route == nil ? connected : nil
                let echo = Echo(node: member, at: watch.start, outcome, connectMilliseconds: direct, milliseconds: took)
                post(Measurements(echoes: [echo]))
            }
            await ended.wait(within: Self.echoPause)
        }
        return isReached
    }

    private final class Followed: Sendable {
        let members = Mutex<Set<MemberID>>([])
    }

    private struct Stopwatch {
        let start = Clock.now()
        private let pauses: PauseDetector
        private let lostBefore: Int64

        init(_ pauses: PauseDetector) {
            self.pauses = pauses
            lostBefore = pauses.lostMilliseconds(at: start)
        }

        /// nil: this process was paused for much of the time, which is not the member's fault.
        var milliseconds: Int64? {
            let now = Clock.now()
            return 4 * (pauses.lostMilliseconds(at: now) - lostBefore) <= now.since(start).milliseconds ? now.since(start).milliseconds : nil
        }
    }
}
