import Client
import QuarterdeckPlayground

/// A playground whose nodes listen.
package struct RunningPlayground: Sendable {
    package let host: any NodeHost
    package let board: FaultBoard
    package let survey: PlaygroundNodes
    /// The console's own client, which is root if there is a login.
    package let client: EtcdClient
    package var access: PlaygroundAccess
}

/// Starts after the nodes of a playground, and ends before them. Companions start one after another.
package protocol PlaygroundCompanion: Sendable {
    /// An error keeps the later companions from starting.
    func begin(on playground: RunningPlayground) async throws
    func end() async
    /// Called in place of `end`, just before the process ends.
    func abandon()
}

extension PlaygroundCompanion {
    package func end() async {}
    package func abandon() {}
}
