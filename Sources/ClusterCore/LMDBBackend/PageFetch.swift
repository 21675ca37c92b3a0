import CQuarterdeckLMDB

/// Brings a whole page into the processor's cache, where records are read page by page: without it each of them waits for memory on its own. What is
/// looked up here and there gets nothing that it does not need.
struct PageFetch {
    /// Records of one page, one after the other, after which the next page is taken to be read like it.
    private static let leastRecords = 2
    private static let pageBits: UInt = 12

    private var page: UInt = 0
    private var records = 0

    var isReadingOnePage: Bool { records >= PageFetch.leastRecords }

    /// - Parameter value: found just now.
    @inline(__always)
    mutating func note(_ value: MDB_val) {
        let next = UInt(bitPattern: value.mv_data) >> PageFetch.pageBits
        if next == page { records += 1 } else { turn(to: next) }
    }

    private mutating func turn(to next: UInt) {
        let isRun = isReadingOnePage
        page = next
        records = 1
        if isRun { quarterdeck_prefetch(UnsafeRawPointer(bitPattern: next << PageFetch.pageBits), 1 << Int(PageFetch.pageBits)) }
    }
}
