import Log

extension MemoryDisk {
    /// Removes a segment as a real node does (`SegmentRemoval`): first its name, then its blocks. A segment that stays is removed at the next start.
    /// - Throws: a sync has failed.
    func removeSegmentInSteps(_ path: String) throws(DiskError) {
        let file = try? open(path, .existing)
        defer { file?.close() }
        guard (try? remove(path)) != nil, let file else { return }
        try syncRemoval(ofSegment: path)
        if let size = try? file.size { try? file.truncate(to: size / 8) }
    }
}

extension Simulation {
    func removeSegments(_ paths: [String], of node: SimulatedNode) {
        do {
            for path in paths { if dials.shrinksSegments { try node.disk.removeSegmentInSteps(path) } else { try? node.disk.remove(path) } }
        } catch {
            statistics.diskFailures += 1
            stop(node, .failed("\(error)"))
            nemesis.ended(node, self)
        }
    }
}
