import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Server
import Synchronization

/// The other side of a comparison: a snapshot file or another cluster. It stays open until the comparison ends.
final class KeyPlaces: Sendable {
    typealias Progress = @Sendable (String) -> Void

    private enum Place: Sendable {
        case file(FileKeys, path: String, FileStamp?, SnapshotFacts)
        case cluster(EtcdClient)

        /// The file has been replaced, changed or removed since it was opened.
        var isOutdated: Bool {
            if case .file(_, let path, let stamp, _) = self { FileStamp(of: path) != stamp } else { false }
        }
    }

    private let opened = Mutex<(text: String, task: ChildTask<Place>)?>(nil)
    private let tasks: TaskTree

    init(in tasks: TaskTree) { self.tasks = tasks }

    /// Called at the start of each comparison. It opens a file again unless that is provably the same.
    /// - Parameter progress: called from another thread while a large file is read.
    /// - Returns: nil unless the point is a file.
    func prepare(_ point: KeyPoint, progress: @escaping Progress) async throws -> SnapshotFacts? {
        guard case .place(let text) = point else { return nil }
        var place = try await place(at: text, progress)
        if place.isOutdated {
            try Task.checkCancellation()
            release()
            place = try await self.place(at: text, progress)
        }
        return if case .file(_, _, _, let facts) = place { facts } else { nil }
    }

    func source(of point: KeyPoint, own: any KeySource) async throws -> (any KeySource, Revision) {
        switch point {
        case .revision(let revision): return (own, revision)
        case .directory(let real, let shown): return (RenamedKeys(source: own, real: real, shown: shown), .zero)
        case .place(let text):
            let place = try await place(at: text) { _ in }
            guard !place.isOutdated else {
                throw CommandFailure(description: "\(text) has changed since the comparison: F5 compares again")
            }
            switch place {
            case .file(let keys, _, _, _): return (keys, .zero)
            case .cluster(let client): return (ClientKeys(client: client), .zero)
            }
        }
    }

    /// Closes the place in the background.
    func release() {
        guard let task = opened.withLock({ $0.take()?.task }) else { return }
        tasks.add { await Self.close(task) }
    }

    func close() async { if let task = opened.withLock({ $0.take()?.task }) { await Self.close(task) } }

    private static func close(_ task: ChildTask<Place>) async {
        task.cancel()
        await ignoringCancellation { if case .cluster(let client)? = try? await task.value { await client.close() } }
    }

    private func place(at text: String, _ progress: @escaping Progress) async throws -> Place {
        try Task.checkCancellation()
        if opened.withLock({ $0?.text != text }) { release() }
        let task = opened.withLock { opened in
            let task = opened?.task ?? tasks.start { try await Self.open(text, progress) }
            opened = (opened?.text ?? text, task)
            return task
        }
        do { return try await task.value } catch {
            // If only this reader has given up, the place goes on opening for the next one.
            if !Task.isCancelled { opened.withLock { if $0?.text == text { $0 = nil } } }
            throw error
        }
    }

    private static func open(_ text: String, _ progress: @escaping Progress) async throws -> Place {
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
                return try read(path, named: text, progress)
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
        return .cluster(try EtcdClient(configuration: configuration))
    }

    /// It blocks while it reads the file.
    private static func read(_ path: String, named text: String, _ progress: @escaping Progress) throws -> Place {
        let stamp = FileStamp(of: path)
        var info = stat()
        let savedAt = stat(path, &info) == 0 ? Moment(milliseconds: Int64(info.st_mtim.tv_sec) * 1_000) : nil
        let keys = try SnapshotKeys(path) { step in
            try Task.checkCancellation()
            progress("reading \(text): \(100 * step.doneBytes / max(1, step.totalBytes)) %")
        }
        return .file(FileKeys(keys: keys), path: path, stamp, SnapshotFacts(revision: keys.revision, savedAt: savedAt))
    }
}
