import Foundation
import QuarterdeckSystem
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckApply

/// A signal cancels the task. Its calls then end early, so every member seems silent.
@Suite struct CancellationTests {
    @Test func aCancelledLookHasNoFindings() async throws {
        let outcome = try await cancelled { _ = try await $0.look() }
        #expect(outcome.error is CancellationError)
    }

    @Test func noStepBeginsAfterACancelledLook() async throws {
        let outcome = try await cancelled { application in
            _ = try await application.run(agreed: nil) { Issue.record("it went on: \($0)") }
        }
        let failure = try #require(outcome.error as? CommandFailure)
        #expect(failure.description == "stopped after 0 steps. The same command goes on from there")
        #expect(outcome.files == [])
    }

    /// Runs `work` in a cancelled task, for a member whose service manager only creates a file.
    private func cancelled(
        _ work: @escaping @Sendable (Application) async throws -> Void
    ) async throws -> (error: (any Error)?, files: [String]) {
        let folder = NSTemporaryDirectory() + "apply-" + UUID().uuidString
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let text = """
            name: dev
            members: 1
            base-port: \(try TestPorts.base(1))
            directory: \(folder)
            start: touch \(folder)/started; true {command}
            stop: "true"
            status: "false"
            """
        let application = try Application(
            Sample.read(text), path: folder + "/dev.yaml", options: Planner.Options(), limit: .seconds(60), route: nil
        ) { _ in "" }
        let task = Task { () -> (any Error)? in
            withUnsafeCurrentTask { $0?.cancel() }
            do { try await work(application) } catch { return error }
            return nil
        }
        let error = await task.value
        await application.close()
        return (error, try FileManager.default.contentsOfDirectory(atPath: folder))
    }
}
