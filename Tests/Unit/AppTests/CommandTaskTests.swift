import Foundation
import Testing

@testable import QuarterdeckCommandKit
@testable import QuarterdeckSystem

@Suite struct CommandTaskTests {
    @Test func noStepFollowsOneThatSucceedsInSpiteOfASignal() async throws {
        let pipe = Pipe()
        let work = try terminated(through: pipe)
        let first = await onThread {
            try work.run {
                // The cancellation ends this sleep.
                try? await Task.sleep(for: .seconds(600))
                return "checked"
            }
        }
        #expect(try first.get() == "checked")
        let second = await onThread { try work.run { "written" } }
        let failure = #expect(throws: CommandFailure.self) { try second.get() }
        #expect(failure?.status == 128 + SIGTERM)
        withExtendedLifetime(pipe) {}
    }

    @Test(arguments: [false, true]) func aSignalDiscardsWhatAReadHasFound(fails: Bool) async throws {
        let pipe = Pipe()
        let work = try terminated(through: pipe)
        let found = await onThread {
            try work.fetch {
                // The cancellation ends this sleep.
                try? await Task.sleep(for: .seconds(600))
                if fails { throw CommandFailure(description: "no member answers") }
                return "no member answers"
            }
        }
        let failure = #expect(throws: CommandFailure.self) { try found.get() }
        #expect(failure?.description == "stopped")
        #expect(failure?.status == 128 + SIGTERM)
        withExtendedLifetime(pipe) {}
    }

    /// A task for which SIGTERM is waiting.
    private func terminated(through pipe: Pipe) throws -> CommandTask {
        let descriptor = pipe.fileHandleForReading.fileDescriptor
        try #require(fcntl(descriptor, F_SETFL, O_NONBLOCK) == 0)
        try pipe.fileHandleForWriting.write(contentsOf: [UInt8(SIGTERM)])
        return CommandTask(signals: SignalInbox(descriptor: descriptor))
    }

    /// A step blocks its caller, and needs a thread of the pool for itself.
    private func onThread(_ step: @escaping @Sendable () throws -> String) async -> Result<String, any Error> {
        await withCheckedContinuation { caller in
            Thread.detachNewThread { caller.resume(returning: Result(catching: step)) }
        }
    }
}
