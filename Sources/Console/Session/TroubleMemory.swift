import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// Remembers since when each named cluster has had its worst problem, from one run of the program to the next. etcd does not record such times.
struct TroubleMemory: Sendable {
    private struct Entry: Codable {
        var identity: String
        var since: Moment
        var seenAt: Moment
    }

    /// After a longer time without a look, the trouble may have ended and begun again.
    private static let lifeMilliseconds: Int64 = 25 * 3_600_000
    /// The file is written again after this time, also if no trouble has changed.
    private static let saveInterval: TimeSpan = .minutes(1)

    private let path: String
    private var entries: [String: Entry]
    private var hasChanged = false

    init(path: String = Paths.state() + "/troubles.json") {
        self.path = path
        entries = FileManager.default.contents(atPath: path).flatMap { try? JSONDecoder().decode([String: Entry].self, from: $0) } ?? [:]
    }

    /// - Returns: the first look that found this trouble. nil: all is well.
    mutating func note(_ health: ClusterHealth, of cluster: String, at now: Moment) -> Moment? {
        guard health.status != .ok else {
            if entries.removeValue(forKey: cluster) != nil { hasChanged = true }
            return nil
        }
        let known = entries[cluster].flatMap {
            $0.identity == health.identity && (0...TroubleMemory.lifeMilliseconds).contains(now.since($0.seenAt.bounded).milliseconds) ? $0 : nil
        }
        if let known, now.since(known.seenAt) < TroubleMemory.saveInterval { return known.since.bounded }
        (entries[cluster], hasChanged) = (Entry(identity: health.identity, since: known?.since.bounded ?? now, seenAt: now), true)
        return entries[cluster]?.since
    }

    /// If the file cannot be written, the next run only reports a later start.
    mutating func save() {
        guard hasChanged, let data = try? JSONEncoder().encode(entries) else { return }
        hasChanged = false
        try? Paths.makePrivateDirectory(path.parentFolder)
        try? AtomicFile.write(data, to: path)
    }
}
