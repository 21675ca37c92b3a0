import QuarterdeckGRPC

extension EtcdClient {
    /// The token of the next call. It logs in if it must. nil: calls do not carry one.
    private func token() async throws -> MetadataField? {
        try await withCheckedThrowingContinuation { continuation in
            core.loop.execute { [core] in core.withToken { continuation.resume(with: $0) } }
        }
    }

    /// Logs in if it must, and then runs `calls`.
    /// - Returns: nil if the token was replaced during them, so that they may have waited for a login.
    package func withSameToken<Result: Sendable>(_ calls: () async -> Result?) async throws -> Result? {
        let before = try await token()
        let result = await calls()
        let after = try await token()
        return before == after ? result : nil
    }
}
