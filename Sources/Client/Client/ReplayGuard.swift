import Base

/// Lets the reader of a watch decide whether a member replays what the watch has missed.
package struct ReplayGuard: Sendable {
    /// Gets the first missing revision, and the member that would replay it. Returns the revision after which the watch
    /// continues instead, or nil to replay all. After an error the watch connects again.
    package typealias Decision = @Sendable (_ first: Revision, Endpoint) async throws -> Revision?

    /// The watch continues an earlier one, so its first connection is checked too.
    let isResumed: Bool
    let decide: Decision

    package init(isResumed: Bool, _ decide: @escaping Decision) {
        self.isResumed = isResumed
        self.decide = decide
    }
}
