import QuarterdeckPlatform
import Synchronization

/// Runs both until one ends, then cancels the other and waits for it.
package func race(_ first: @escaping TaskTree.Work, against second: @escaping TaskTree.Work) async {
    await withTaskGroup(of: Void.self) { group in
        group.addTask(operation: first)
        group.addTask(operation: second)
        await group.next()
        group.cancelAll()
    }
}

/// Runs `companion` for as long as `body` runs. Then cancels it and waits for it.
package func alongside<Value>(
    _ companion: @escaping TaskTree.Work, isolation: isolated (any Actor)? = #isolation,
    _ body: () async throws -> Value
) async rethrows -> Value {
    try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask(operation: companion)
        defer { group.cancelAll() }
        return try await body()
    }
}

/// Runs work that must reach its end even if the calling task is cancelled, and waits for it.
package func ignoringCancellation<Value: Sendable, Failure: Error>(
    _ work: @escaping @Sendable () async throws(Failure) -> Value
) async throws(Failure) -> Value {
    let result = await Task.detached { await Result.awaiting(work) }.value
    return try result.get()
}

/// Runs asynchronous work from a plain thread, and blocks that thread until the work has ended.
package func blocking<Value: Sendable, Failure: Error>(
    _ work: @escaping @Sendable () async throws(Failure) -> Value
) throws(Failure) -> Value {
    let outcome = Mutex<Result<Value, Failure>?>(nil)
    let done = DispatchSemaphore(value: 0)
    Task.detached {
        let result = await Result.awaiting(work)
        outcome.withLock { $0 = result }
        done.signal()
    }
    done.wait()
    guard let result = outcome.withLock({ $0 }) else { preconditionFailure("the work has ended without a result") }
    return try result.get()
}

extension Completion {
    /// Starts asynchronous work from a plain thread, which can then wait for the work and for signals at once.
    package static func after(_ work: @escaping TaskTree.Work) -> Completion {
        let completion = Completion()
        Task.detached {
            await work()
            completion.complete()
        }
        return completion
    }
}

extension Result {
    package static func awaiting(_ work: () async throws(Failure) -> Success) async -> Result {
        do {
            let value = try await work()
            return .success(value)
        } catch {
            return .failure(error)
        }
    }
}

extension Collection where Element: Sendable {
    /// Like `map`, with at most `width` calls running at a time. Remote reads then share their round trips.
    package func concurrentMap<Value: Sendable>(
        width: Int, _ transform: @escaping @Sendable (Element) async throws -> Value
    ) async rethrows -> [Value] {
        try await withThrowingTaskGroup(of: (Int, Value).self) { group in
            var values = [Value?](repeating: nil, count: count)
            for (index, element) in enumerated() {
                if index >= width, let (place, value) = try await group.next() { values[place] = value }
                group.addTask {
                    let value = try await transform(element)
                    return (index, value)
                }
            }
            for try await (place, value) in group { values[place] = value }
            return values.compactMap(\.self)
        }
    }
}
