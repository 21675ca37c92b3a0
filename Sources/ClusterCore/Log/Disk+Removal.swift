import Base

extension Disk {
    /// Makes the removal of a segment durable. Only then may its blocks be freed through a descriptor that is still open.
    ///
    /// Otherwise a power cut could keep the truncation and undo the removal, and recovery would refuse the log as damaged.
    /// - Throws: as after any failed sync, the node must stop.
    package func syncRemoval(ofSegment path: String) throws(DiskError) {
        if planted(.shrinksSegmentsThatMayReturn) { return }
        try syncDirectory(path.lastIndex(of: "/").map { String(path[..<$0]) } ?? ".")
    }
}
