import Base
import Testing

@testable import Client
@testable import QuarterdeckPlayground

/// A playground's start and its data faults call one node at a time.
@Suite struct PlaygroundRetryTests {
    private static let dialTimeout = EtcdError.transport(endpoint: "n1", reason: ConnectionTimeout.dial, wasSent: false)

    /// - Returns: the number of attempts, and the error that ended them.
    private func read(failingWith errors: [EtcdError], within limit: Duration = .seconds(3_600)) async -> (Int, String?)
    {
        var attempts = 0
        do {
            try await PlaygroundData.retry(until: .now + limit) {
                attempts += 1
                if attempts <= errors.count { throw errors[attempts - 1] }
            } between: {
            }
            return (attempts, nil)
        } catch {
            return (attempts, "\(error)")
        }
    }

    @Test func aSlowNodeOrAnElectionDoesNotEndTheCall() async {
        let result = await read(failingWith: [Self.dialTimeout, .deadlineExceeded(last: nil), .service(.leaderChanged)])
        #expect(result == (4, nil))
    }

    @Test func aNodeThatStaysSilentEndsTheCallWithItsName() async {
        let result = await read(failingWith: [Self.dialTimeout], within: .zero)
        #expect(result == (1, "n1: no answer within the dial timeout"))
    }

    @Test func aRefusalIsNotRepeated() async {
        let result = await read(failingWith: [.service(.authFailed)])
        #expect(result == (1, ServiceError.authFailed.message))
    }
}
