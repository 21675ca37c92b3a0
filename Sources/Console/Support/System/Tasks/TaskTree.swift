import Synchronization

/// Lets synchronous code add children to one task. Cancelling that task cancels them all, and it ends after them.
///
/// The tree keeps nothing of a child that has ended. Work that arrives after the cancellation does not run.
package final class TaskTree: Sendable {
    package typealias Work = @Sendable () async -> Void

    private let queue = AsyncStream.makeStream(of: Work.self)
    private let root = Mutex<Task<Void, Never>?>(nil)

    /// A branch of another task, which must call `run`.
    package init() {}

    /// A tree with a task of its own, for code that starts on a plain thread. `stop` ends it.
    package static func started() -> TaskTree {
        let tree = TaskTree()
        let stream = tree.queue.stream
        let time = currentTimeSource.get()
        tree.root.withLock { root in
            root = Task.detached { await currentTimeSource.withValue(time) { await TaskTree.run(stream) } }
        }
        return tree
    }

    deinit { cancel() }

    /// Runs the children until the calling task is cancelled. Returns when all of them have ended.
    package func run() async { await TaskTree.run(queue.stream) }

    private static func run(_ stream: AsyncStream<Work>) async {
        await withDiscardingTaskGroup { group in
            for await work in stream { group.addTask(operation: work) }
        }
    }

    /// Cancels the children of a `started` tree, and does not wait for them.
    package func cancel() {
        root.withLock { $0 }?.cancel()
        queue.continuation.finish()
    }

    /// Cancels the children of a `started` tree, and returns when all of them have ended.
    package func stop() async {
        cancel()
        await root.withLock { $0 }?.value
    }

    /// Returns false if the tree was cancelled, so that the work will not run.
    @discardableResult
    package func add(_ work: @escaping Work) -> Bool {
        if case .terminated = queue.continuation.yield(work) { false } else { true }
    }

    /// Adds a child that can be cancelled and awaited by itself.
    package func start<Value>(_ work: @escaping @Sendable () async throws -> Value) -> ChildTask<Value> {
        let child = ChildTask<Value>()
        if !add({ await child.run(work) }) { child.end(with: .failure(CancellationError())) }
        return child
    }
}

/// The handle of one child of a `TaskTree`.
package final class ChildTask<Value: Sendable>: Sendable {
    private let cancellation = Latch()
    private let completion = Latch()
    private let result = Mutex<Result<Value, any Error>>(.failure(CancellationError()))

    package func cancel() { cancellation.open() }

    /// Waits for the child's end, also in a cancelled task.
    package func ended() async { await completion.waitIgnoringCancellation() }

    /// Throws `CancellationError` if the waiting task is cancelled first. The child then goes on.
    package var value: Value {
        get async throws {
            await completion.wait()
            return try result.withLock { $0 }.get()
        }
    }

    fileprivate func run(_ work: @escaping @Sendable () async throws -> Value) async {
        await withTaskGroup(of: Void.self) { group in
            if cancellation.isOpen { group.cancelAll() }
            group.addTask {
                let result = await Result.awaiting(work)
                self.end(with: result)
            }
            group.addTask { await self.cancellation.wait() }
            await group.next()
            group.cancelAll()
        }
    }

    fileprivate func end(with outcome: Result<Value, any Error>) {
        result.withLock { $0 = outcome }
        completion.open()
    }
}
