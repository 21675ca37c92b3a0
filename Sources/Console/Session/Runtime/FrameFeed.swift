import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// Follows the frames of our own nodes, and posts them together, at most fifty times a second.
final class FrameFeed: Sendable {
    private static let batchInterval = Duration.milliseconds(20)
    /// The pause after a broken stream, which doubles.
    private static let waits = (shortest: Duration.milliseconds(20), longest: Duration.seconds(5))

    private let client: EtcdClient
    private let mailbox: Mailbox
    private let tasks: TaskTree
    private let pending = Mutex<[NodeFrame]>([])
    private let corrections = Mutex<[MemberID: Int64]>([:])

    init(client: EtcdClient, mailbox: Mailbox, in tasks: TaskTree) {
        self.client = client
        self.mailbox = mailbox
        self.tasks = tasks
    }

    /// Adds this to the times of the member's frames from now on, since its wall clock is wrong.
    func correct(_ member: MemberID, by microseconds: Int64) { corrections.withLock { $0[member] = microseconds } }

    /// Returns when the task is cancelled, or the node is of a version without frames.
    func follow(_ member: MemberID, at endpoint: Endpoint) async {
        var wait = Self.waits.shortest
        var wantsKeys = true
        while !Task.isCancelled {
            let user = client.configuration.user
            do {
                for try await update in client.frames(endpoint, withKeys: wantsKeys) {
                    guard update.member == member, update.state == nil else { return }
                    wait = Self.waits.shortest
                    hold(update.nodeFrames.map(corrected))
                    // The new user may have other rights.
                    if client.configuration.user != user { break }
                }
            } catch let error as EtcdError where wantsKeys && error.isService(.permissionDenied) {
                wantsKeys = false
                continue
            } catch {}
            wantsKeys = true
            try? await Clock.sleep(for: wait)
            wait = min(wait * 2, Self.waits.longest)
        }
    }

    private func corrected(_ frame: NodeFrame) -> NodeFrame {
        var frame = frame
        let correction = corrections.withLock { $0[frame.node] } ?? 0
        frame.atMicroseconds = (frame.atMicroseconds + correction).clamped(to: Bounds.microseconds)
        return frame
    }

    private func hold(_ frames: [NodeFrame]) {
        let isFirst = pending.withLock { pending in
            defer { pending += frames }
            return pending.isEmpty && !frames.isEmpty
        }
        guard isFirst else { return }
        tasks.add {
            guard (try? await Clock.sleep(for: Self.batchInterval)) != nil else { return }
            self.mailbox.post(.frames(self.pending.withLock { exchange(&$0, with: []) }))
        }
    }
}

extension MemberObservation {
    /// Without those that cannot be read: a later version may have other kinds of messages.
    var nodeFrames: [NodeFrame] { frames.compactMap { try? NodeFrame(encoded: $0) }.filter { $0.node == member } }
}
