import Base
import Client
import QuarterdeckTestSupport
import Testing

/// Awaits something that must not hang the run.
@discardableResult
func within<T: Sendable>(
    _ limit: Duration = .seconds(defaultWaitSeconds), _ body: @escaping @Sendable () async throws -> T
) async throws -> T {
    try await withThrowingTaskGroup(of: T?.self) { group in
        group.addTask { try await body() }
        group.addTask {
            try await Task.sleep(for: limit)
            return nil
        }
        defer { group.cancelAll() }
        guard let first = try await group.next()!  else {
            Issue.record("not within \(limit)")
            throw CancellationError()
        }
        return first
    }
}

/// Settings with short waits.
func quick(_ endpoints: Endpoint...) -> ClientConfiguration {
    var configuration = ClientConfiguration(endpoints: endpoints)
    configuration.minimumBackoff = .milliseconds(2)
    configuration.maximumBackoff = .milliseconds(20)
    configuration.dialTimeout = .milliseconds(500)
    configuration.requestTimeout = .seconds(5)
    return configuration
}

/// What `body` throws.
func failure<T>(_ body: () async throws -> T) async -> (any Error)? {
    do {
        _ = try await body()
        return nil
    } catch {
        return error
    }
}

/// An endpoint at which no server listens.
func deadEndpoint() throws -> Endpoint { try Endpoint("127.0.0.1:\(TestPorts.free()[0])") }
