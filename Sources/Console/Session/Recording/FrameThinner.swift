import QuarterdeckModel

/// Removes the descriptions of entries from most frames of a recording. They are four fifths of a calm frame.
struct FrameThinner: Sendable {
    /// The log of a busy node has other entries in every frame. They are recorded this often while it is calm.
    private static let calmMicroseconds: Int64 = 2_000_000

    /// The last frame of each node that kept its entries.
    private var written: [MemberID: NodeFrame] = [:]

    mutating func thinned(_ frame: NodeFrame) -> NodeFrame {
        if let last = written[frame.node], last.runs == frame.runs {
            let isRecent = (0..<Self.calmMicroseconds).contains(frame.atMicroseconds - last.atMicroseconds)
            let isBusyAndCalm = frame.commit > last.commit && frame.messages.isEmpty
            if frame.entries == last.entries || isRecent && isBusyAndCalm {
                var frame = frame
                frame.entries = []
                return frame
            }
        }
        written[frame.node] = frame
        return frame
    }
}
