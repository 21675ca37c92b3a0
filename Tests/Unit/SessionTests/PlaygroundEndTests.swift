import Foundation
import QuarterdeckPlayground
import QuarterdeckSession
import QuarterdeckTestSupport
import Synchronization
import Testing

@Suite struct PlaygroundEndTests {
    /// A step of the start that writes into the temporary directory while the playground ends.
    private final class LateWriter: PlaygroundCompanion {
        let directory = Mutex<String?>(nil)

        func begin(on playground: RunningPlayground) async throws {
            let path = playground.host.dataDirectory
            directory.withLock { $0 = path }
            // A task of its own does not inherit the cancellation.
            try await Task {
                try await eventually("the nodes to end") { !FileManager.default.fileExists(atPath: path) }
                try FileManager.default.createDirectory(atPath: path + "/late", withIntermediateDirectories: true)
            }.value
        }
    }

    @Test func aPlaygroundThatEndsDuringItsStartLeavesNoDirectory() async throws {
        let writer = LateWriter()
        var options = PlaygroundOptions(basePort: try TestPorts.base(1))
        options.nodeCount = 1
        let session = try OpenedCluster(playground: options, start: PlaygroundStart(companions: [writer])).runner
        session.start()
        try await eventually("the last step of the start") { writer.directory.withLock { $0 != nil } }
        await session.stop()
        let directory = try #require(writer.directory.withLock { $0 })
        #expect(!FileManager.default.fileExists(atPath: directory))
    }
}
