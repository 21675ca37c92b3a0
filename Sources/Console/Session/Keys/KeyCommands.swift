import Base
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckValues
import Synchronization

/// Starts the reads of keys, and cancels those that a later command replaces.
final class KeyCommands: SessionPart {
    /// The number of values and histories that are read at the same time.
    private static let previewLimit = 3

    let context: SessionContext
    let reader: KeyReader
    private let bookmarks: Bookmarks
    /// Oldest first.
    private let previews = Mutex<[ChildTask<Void>]>([])
    private let deletions = Mutex<(log: DeletionLog, task: ChildTask<Void>)?>(nil)
    private let readsOld = Atomic(false)

    init(_ context: SessionContext, cluster: String) {
        self.context = context
        bookmarks = Bookmarks(cluster: cluster)
        reader = KeyReader(KeptKeys(context), scope: context.scope, mailbox: context.mailbox, in: context.tasks) {
            context.monitor.time(of: $0)
        }
    }

    /// Whether serializable reads are enough.
    private var isOld: Bool { readsOld.load(ordering: .relaxed) }
    func setReadsOld(_ isOn: Bool) { readsOld.store(isOn, ordering: .relaxed) }

    func loadNames(_ id: RequestID, _ request: NameRequest) {
        commands.start { [reader, isOld] in await reader.loadNames(id, request, isOld: isOld) }
    }

    func loadValue(_ id: RequestID, _ key: Key, _ point: KeyPoint) {
        preview { [reader, isOld] in await reader.loadValue(id, key, point, isOld: isOld) }
    }

    func loadHistory(_ id: RequestID, _ key: Key, _ revision: Revision, _ limit: Int) {
        preview { [reader, isOld] in await reader.loadHistory(id, key, revision, limit, isOld: isOld) }
    }

    /// Cancels the reads for keys that the user has scrolled past.
    private func preview(_ work: @escaping TaskTree.Work) {
        previews.withLock { previews in
            previews.append(commands.start(work))
            if previews.count > Self.previewLimit { previews.removeFirst().cancel() }
        }
    }

    func perform(_ command: PreviewCommand) {
        let slot: CommandExecutor.Slot =
            switch command {
            case .values, .versions: .listedValues
            default: .directoryContent
            }
        commands.replace(slot) { [reader, isOld] in await reader.load(command, isOld: isOld) }
    }

    func search(_ id: RequestID, _ request: SearchRequest) {
        if let depth = request.deletions {
            context.valueSearch.withLock { $0 = nil }
            let log = deletionLog(below: request.prefix, depth, index: request.index)
            let search = DeletionSearch(log: log, changes: log.changes(), reader: reader, id: id, request: request)
            return commands.replace(.search) { await search.run() }
        }
        closeDeletionLog()
        // First, so that no change after the scan's revision is missed. The scan reports a bad pattern.
        let isLive = request.pattern.isInValues && request.revision == 0
        let matcher = isLive ? try? KeyMatcher(request.pattern, below: request.prefix) : nil
        context.valueSearch.withLock { $0 = matcher.map { (id, $0) } }
        commands.replace(.search) { [reader, isOld] in await reader.search(id, request, isOld: isOld) }
    }

    func cancelSearch() {
        context.valueSearch.withLock { $0 = nil }
        commands.cancel(.search)
        closeDeletionLog()
    }

    private func deletionLog(below prefix: Key, _ depth: DeletionDepth, index: KeyIndex?) -> DeletionLog {
        if depth == .usual, let log = deletions.withLock({ $0?.log }), log.covers(prefix) { return log }
        // The search of the old log would report its cancellation as a failure.
        commands.cancel(.search)
        closeDeletionLog()
        let log = DeletionLog(context, reader: reader, below: prefix)
        let task = tasks.start { await log.run(depth, index: index) }
        deletions.withLock { $0 = (log, task) }
        return log
    }

    private func closeDeletionLog() { deletions.withLock { $0.take() }?.task.cancel() }

    func perform(_ command: BookmarkCommand) { bookmarks.perform(command, telling: mailbox) }

    func perform(_ command: RegistryCommand) {
        switch command {
        case .count(let prefix): commands.replace(.registry) { [reader] in await reader.countRegistry(prefix) }
        case .stop: commands.cancel(.registry)
        }
    }

    func perform(_ command: PastCommand) {
        switch command {
        case .find(let id, let moment): commands.runNow(id) { monitor.findRevision(at: moment) }
        case .survey: commands.start { [reader] in await reader.survey() }
        case .compare(let id, let prefix, let from, let to, let limit, let filter):
            commands.replace(.comparison) { [reader] in await reader.compare(id, prefix, from, to, limit, filter) }
        case .endComparison:
            commands.cancel(.comparison)
            reader.places.release()
        }
    }

    func tryAccess(_ key: Key) {
        commands.start { [scope, mailbox] in
            do {
                guard try await !scope.tryReading(key) else { return }
                let name = EtcdctlText.quoted(key.bytes)
                mailbox.post(.notice("permission denied: this user may not read \(name)", isBad: true))
            } catch {
                mailbox.post(.notice(errorText(error), isBad: true))
            }
        }
    }
}
