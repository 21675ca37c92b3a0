import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Server

/// The keys at other places that a person named: a snapshot file or another cluster. Opened places stay open.
actor KeyPlaces {
    private var opened: [String: ChildTask<any KeySource>] = [:]
    private var clients: [EtcdClient] = []
    private static let limit = 8
    private let tasks: TaskTree

    init(in tasks: TaskTree) { self.tasks = tasks }

    /// - Parameter progress: called from another thread while a large file is read.
    func source(of point: KeyPoint, own: any KeySource, progress: @escaping @Sendable (String) -> Void = { _ in })
        async throws -> (any KeySource, Revision)
    {
        switch point {
        case .revision(let revision): return (own, revision)
        case .directory(let real, let shown): return (RenamedKeys(source: own, real: real, shown: shown), .zero)
        case .place(let text):
            let source = try await source(at: text, progress)
            return (source, .zero)
        }
    }

    private func source(
        at text: String, _ progress: @escaping @Sendable (String) -> Void
    ) async throws -> any KeySource {
        if let task = opened[text] { return try await task.value }
        guard opened.count < KeyPlaces.limit else {
            throw CommandFailure(description: "\(KeyPlaces.limit) other places are open already")
        }
        let task = tasks.start { try await self.open(text, progress) }
        opened[text] = task
        do { return try await task.value } catch {
            // If only this reader has given up, the place goes on opening for the next one.
            if !Task.isCancelled { opened[text] = nil }
            throw error
        }
    }

    private func open(_ text: String, _ progress: @escaping @Sendable (String) -> Void) async throws -> any KeySource {
        let options: ConnectionOptions
        let name = text.hasPrefix("@") ? String(text.dropFirst()) : text
        // As in `attach`, a name means a cluster if there is one. ./NAME is always a file.
        if ClusterBook.problem(withName: name) == nil, let file = try ClusterBook().cluster(named: name) {
            var password: String?
            if file.user != nil {
                guard let command = file.passwordCommand else {
                    throw CommandFailure(description: "\(name) asks for a password: give it a password-command")
                }
                password = try await PasswordCommand.run(command)
            }
            options = try file.connection(password: password)
        } else {
            let path = Paths.expanded(text)
            if FileManager.default.fileExists(atPath: path) {
                return try await KeyPlaces.read(path, named: text, progress)
            }
            if text.contains("/"), !text.contains("://") {
                throw CommandFailure(description: "there is no file \(text)")
            }
            options = ConnectionOptions(
                endpoints: try ListText.words(text).map { try ConnectionOptions.checked(endpoint: $0) })
        }
        try await options.openTunnelInBackground()
        var configuration = try options.configuration()
        (configuration.waitsForFullLink, configuration.keyGuard) = (true, options.keyGuard)
        let client = try EtcdClient(configuration: configuration)
        clients.append(client)
        return ClientKeys(client: client)
    }

    /// It blocks while it reads the file, so it runs outside of the actor.
    private static func read(
        _ path: String, named text: String, _ progress: @escaping @Sendable (String) -> Void
    ) async throws -> FileKeys {
        let keys = try SnapshotKeys(path) { step in
            try Task.checkCancellation()
            progress("reading \(text): \(100 * step.doneBytes / max(1, step.totalBytes)) %")
        }
        return FileKeys(keys: keys)
    }

    func close() async {
        for client in clients { await client.close() }
    }
}
