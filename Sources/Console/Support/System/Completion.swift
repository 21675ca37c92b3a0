import QuarterdeckPlatform
import Synchronization

/// Something that happens once, and that a poll can wait for.
package final class Completion: Sendable {
    private let state = Mutex(false)
    package let descriptor: Int32
    private let writingEnd: Int32

    package init() {
        var ends: [Int32] = [-1, -1]
        precondition(pipe(&ends) == 0, "no pipe: errno \(errno)")
        (descriptor, writingEnd) = (ends[0], ends[1])
    }

    deinit {
        close(descriptor)
        close(writingEnd)
    }

    package var isComplete: Bool { state.withLock { $0 } }

    package func complete() {
        state.withLock { $0 = true }
        var byte: UInt8 = 1
        _ = write(writingEnd, &byte, 1)
    }
}
