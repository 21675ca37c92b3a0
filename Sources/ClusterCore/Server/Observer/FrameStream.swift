import Base
import DequeModule
import QuarterdeckFrames
import QuarterdeckWire
import Replica

/// An Observe stream that has asked for frames. Confined to its client loop.
///
/// Keys and programs are for root only. The caller's rights are checked when the stream opens, so it ends when users or
/// roles change.
final class FrameStream {
    /// The frames that wait for a slow reader: about 2 MB at most. Older ones are dropped.
    static let maxWaiting = 256
    static let rightsChanged = ServiceError(.aborted, "users or roles have changed: open the stream again")

    let hasKeys: Bool
    /// As of before the check of the caller's rights. nil: the member had not reported it yet.
    private let rightsVersion: UInt64?
    private var waiting = Deque<NodeFrame>()

    /// nil: the request is for events and states.
    init?(_ request: PBObserveRequest, rightsVersion: UInt64?) {
        guard request.frames else { return nil }
        hasKeys = request.keys
        self.rightsVersion = rightsVersion
    }

    /// - Parameter isReady: a member that is not ready shows no key, since it may have missed a change of the accounts.
    /// - Returns: false if the stream must end.
    func take(_ news: ObserverNews, clients: ClientMonitor?, isReady: Bool) -> Bool {
        guard var frame = news.frame else { return true }
        guard news.rightsVersion == rightsVersion else { return false }
        if hasKeys, isReady {
            clients?.nameWaiters(in: &frame)
        } else {
            for place in frame.entries.indices { frame.entries[place].key = "" }
        }
        waiting.append(frame)
        if waiting.count > Self.maxWaiting {
            let dropped = waiting.removeFirst()
            waiting[0].omittedMessages += dropped.omittedMessages + dropped.messages.count
        }
        return true
    }

    /// All frames that wait, as one message. nil: there are none.
    func next(of member: MemberID) -> [UInt8]? {
        guard !waiting.isEmpty else { return nil }
        return ObserverMessage.response(member: member, frames: exchange(&waiting, with: [])).encoded()
    }
}

/// A member that makes frames.
protocol FramePort: ReplicaPort {
    /// Whether the loop has streams of frames. The next turn becomes a frame after each call with true.
    func setFraming(_ loop: any ClientLoopPort, _ isFraming: Bool)
}

extension ClientLoop {
    /// Call this when an Observe stream has begun or ended.
    func updateFraming(of observers: [Int]) {
        let isFraming = observers.contains {
            if case .observe(let call) = work($0) { call.frames != nil } else { false }
        }
        (port as? any FramePort)?.setFraming(self, isFraming)
    }
}
