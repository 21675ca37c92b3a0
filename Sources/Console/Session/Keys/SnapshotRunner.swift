import Base
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Server
import Synchronization

/// Shows the keys of a snapshot file in the console, like those of a cluster that never changes. It does not start a node or write anything.
package final class SnapshotRunner: CommandRunner {
    /// Reads the keys, on a thread of its own. `progress` throws once the console has ended.
    package typealias Loader =
        @Sendable (_ progress: @escaping (SnapshotProgress) throws -> Void) throws -> (SnapshotKeys, RescueNotice?)

    private struct State {
        var keys: KeyReader?
        /// Commands that arrived before the file was read.
        var waiting: [ClusterCommand] = []
        var searching: ChildTask<Void>?
        var isStopped = false
        var failure: String?
    }

    private let path: String
    private let load: Loader
    private let cluster: ClusterState
    private let mailbox: Mailbox
    private let tasks = TaskTree.started()
    private let state = Mutex(State())

    /// - Parameter load: nil: `path` is a snapshot file.
    package init(_ path: String, mailbox: Mailbox, load: Loader? = nil) {
        self.path = path
        self.load = load ?? { (try SnapshotKeys(path, progress: $0), nil) }
        self.mailbox = mailbox
        cluster = SnapshotRunner.cluster(path)
    }

    /// The state of the cluster before the file has been read.
    package static func cluster(_ path: String) -> ClusterState {
        var cluster = ClusterState(name: path.split(separator: "/").last.map(String.init) ?? path, kind: .attached, mode: .readOnly)
        cluster.file = path
        return cluster
    }

    /// The reason why the file could not be shown, if it was found after the console opened.
    package var failure: String? { state.withLock { $0.failure } }

    // MARK: CommandRunner

    package func start() {
        startThread { [self] in
            do {
                let (keys, rescue) = try load { [weak self] progress in
                    guard let self, !state.withLock({ $0.isStopped }) else { throw CancellationError() }
                    tell(nil, "\(progress.step) \(100 * progress.doneBytes / max(1, progress.totalBytes)) %")
                }
                tell(keys, nil, rescue)
                let reader = KeyReader(FileKeys(keys: keys), scope: nil, mailbox: mailbox, in: tasks)
                let waiting = state.withLock { state in
                    state.keys = reader
                    defer { state.waiting = [] }
                    return state.waiting
                }
                for command in waiting { perform(command) }
            } catch is CancellationError {} catch {
                state.withLock { $0.failure = "\(error)" }
                var cluster = cluster
                cluster.connection = .lost(since: Clock.now(), reason: "\(error)")
                mailbox.post(.cluster(cluster))
                mailbox.post(.notice("\(error)", isBad: true))
            }
        }
    }

    private func tell(_ keys: SnapshotKeys?, _ step: String?, _ rescue: RescueNotice? = nil) {
        var cluster = cluster
        cluster.rescue = rescue
        cluster.engine = step
        if let keys {
            cluster.connection = .connected
            cluster.revision = keys.revision
            cluster.compactRevision = max(0, keys.compactRevision)
            cluster.keyCount = Int64(keys.keyCount)
        }
        mailbox.post(.cluster(cluster))
    }

    package func perform(_ command: ClusterCommand) {
        let keys = state.withLock { state -> KeyReader? in
            if state.keys == nil, state.waiting.count < 100 { state.waiting.append(command) }
            return state.keys
        }
        guard let keys else { return }
        switch command {
        case .loadNames(let id, let request): tasks.add { await keys.loadNames(id, request) }
        case .loadValue(let id, let key, let point): tasks.add { await keys.loadValue(id, key, point) }
        case .loadHistory(let id, let key, let modRevision, let limit): tasks.add { await keys.loadHistory(id, key, modRevision, limit) }
        case .preview(let command): tasks.add { await keys.load(command) }
        case .search(let id, let request): search { await keys.search(id, request) }
        case .past(.compare(let id, let prefix, let from, let to, let limit, let filter)): search { await keys.compare(id, prefix, from, to, limit, filter) }
        case .registry(.count(let prefix)): search { await keys.countRegistry(prefix) }
        case .cancelSearch, .registry(.stop): search(nil)
        case .past(.endComparison):
            search(nil)
            keys.places.release()
        case .past(.survey): tasks.add { await keys.survey() }
        case .past(.find(let id, _)): answer(id, "a snapshot does not record times: give a revision")
        case .followKeys: mailbox.post(.following(.live))
        case .openWatch(let id, _, _): mailbox.post(.watch(id, .failed("a snapshot does not change")))
        case .leases(.list):
            mailbox.post(.leases(.list(LeaseList(ids: [], count: 0, source: .member, failure: "leases of a snapshot are not shown: they count only in a cluster"))))
        case .access(.load):
            var control = AccessControl()
            control.failure = "users and roles of a snapshot are not shown"
            mailbox.post(.accounts(.read(control)))
        case .bookmarks(let command): Bookmarks(cluster: path).perform(command, telling: mailbox)
        case .keys(let command):
            if let id = command.request { answer(id, "this is a snapshot: nothing is written to it") }
        case .transfer(let command): answer(command.request, "quarterdeck dump reads clusters: attach, and compare with this file")
        default: refuse(command)
        }
    }

    private func refuse(_ command: ClusterCommand) {
        if let change = command.change { return answer(change.request, "this is a snapshot: nothing is written to it") }
        switch command {
        case .record(let id, _), .readLog(let id, _), .endLog(let id, _), .saveEvents(let id, _, _), .setCanary(let id, _):
            answer(id, "this is a snapshot: there is no cluster behind it")
        case .members(let command): answer(command.request, "this is a snapshot: there is no cluster behind it")
        default: break
        }
    }

    private func answer(_ id: RequestID, _ failure: String) { mailbox.post(.finished(CommandResult(request: id, outcome: .failed(failure)))) }

    private func search(_ work: (@Sendable () async -> Void)?) {
        state.withLock { state in
            state.searching?.cancel()
            state.searching = work.map { tasks.start($0) }
        }
    }

    package func stop() async {
        abandon()
        await tasks.stop()
        await state.withLock { $0.keys }?.places.close()
    }

    package func abandon() { state.withLock { $0.isStopped = true } }
}
