import Base
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckSession

@Suite struct LastingWatchTests {
    /// In a new history, a watch starts after the present revision. Servers ignore its progress requests.
    @Test func aWatchWithoutProgressResumesOnTheSameStream() async throws {
        try await PlaygroundSession.run(nodes: 1) { session in
            session.runner.perform(.openWatch(WatchID(number: 1), target: .prefix(Key("/")), fromRevision: 2))
            try await session.wait("the start") {
                session.watchUpdates.contains { if case .events = $0 { false } else { true } }
            }
            // The watch learns its member a moment after it has reported its start.
            try await session.wait("the interruption") {
                session.mailbox.publish(.memberLost(session.leader))
                return session.watchUpdates.contains { if case .resuming = $0 { true } else { false } }
            }
            try await session.wait("its end") {
                session.watchUpdates.contains { if case .resumed = $0 { true } else { false } }
            }
        }
    }
}
