import Base
import NIOCore
import Store
import Synchronization

/// An answer that is made on a thread of `LongReads`, in parts, within the node's memory budget.
final class LongAnswer: Sendable {
    enum Outcome: Sendable {
        case answered(parts: [[UInt8]], count: Int, reads: Int)
        case failed(ServiceError)
        /// It outgrew the room while another answer had the overdraft. It can be made again later.
        case noRoom
    }

    static let partBytes = 512 << 10
    /// A hash sorts the changes that it covers.
    private static let hashBytesPerKey = 32

    let read: PendingRead
    private let budget: MemoryBudget
    private let maxResponseBytes: Int
    /// It lives until the connection counts the parts.
    private let reservation: MemoryBudget.Reservation
    private let isCancelled = Atomic<Bool>(false)
    private let hasOverdraft: Atomic<Bool>

    /// - Parameter hasOverdraft: the caller has taken the overdraft. `make` returns it.
    init(_ read: PendingRead, budget: MemoryBudget, maxResponseBytes: Int, hasOverdraft: Bool) {
        self.read = read
        self.budget = budget
        self.maxResponseBytes = maxResponseBytes
        self.hasOverdraft = Atomic(hasOverdraft)
        let bytes = read.isHash ? read.snapshot.keyCount * LongAnswer.hashBytesPerKey : 0
        // A hash holds the overdraft, so it needs no room of the others.
        reservation = MemoryBudget.Reservation(min(bytes, budget.limit(.answers) / 2), of: .answers, in: budget)
    }

    /// The client waits no longer. The read stops at its next part or operation.
    func cancel() { isCancelled.store(true, ordering: .relaxed) }
    func release() { reservation.resize(to: 0) }

    func make() -> Outcome {
        defer { if hasOverdraft.load(ordering: .relaxed) { budget.returnOverdraft() } }
        let reader: any BackendReader
        do throws(BackendError) { reader = try read.backend.makeReader() } catch {
            return .failed(ServiceError(.internal, "etcdserver: \(error.description)"))
        }
        defer { reader.release() }
        var stop: Outcome?
        var buffer = AnswerBuffer(partBytes: LongAnswer.partBytes) { [self] in grow(to: $0, &stop) }
        do throws(ServiceError) {
            let reads = try read.write(reader: reader, into: &buffer)
            guard buffer.count <= maxResponseBytes else {
                return .failed(.tooLarge(buffer.count, max: maxResponseBytes))
            }
            return .answered(parts: buffer.parts, count: buffer.count, reads: reads)
        } catch {
            return stop ?? .failed(error)
        }
    }

    private func grow(to bytes: Int, _ stop: inout Outcome?) -> AnswerBuffer.Verdict {
        if isCancelled.load(ordering: .relaxed) { return .stop }
        if bytes > budget.largestAnswerBytes {
            stop = .failed(.beyondBudget(bytes, max: budget.largestAnswerBytes))
            return .stop
        }
        if bytes > maxResponseBytes {
            // Only a sort stops here. An answer is counted to its end.
            stop = .failed(.tooLarge(bytes, max: maxResponseBytes))
            release()
            return .count
        }
        reservation.resize(to: bytes)
        guard budget.isFull(.answers), bytes >= LongAnswer.partBytes else { return .keep }
        if !hasOverdraft.load(ordering: .relaxed), budget.takeOverdraft() {
            hasOverdraft.store(true, ordering: .relaxed)
        }
        let fits = -budget.room(.answers) <= budget.largestAnswerBytes && !budget.changesNeedOverdraft
        if hasOverdraft.load(ordering: .relaxed), fits { return .keep }
        stop = .noRoom
        return .stop
    }
}

extension ServiceError {
    /// In the words of gRPC's server. Clients that page look for "larger than max".
    static func tooLarge(_ bytes: Int, max: Int) -> ServiceError {
        ServiceError(.resourceExhausted, "grpc: trying to send message larger than max (\(bytes) vs. \(max))")
    }

    static func beyondBudget(_ bytes: Int, max: Int) -> ServiceError {
        let remedy = "ask for fewer keys at a time, or raise --memory-budget-bytes"
        return ServiceError(
            .resourceExhausted,
            "\(tooLarge(bytes, max: max).message): this member's memory budget allows no more; \(remedy)")
    }
}
