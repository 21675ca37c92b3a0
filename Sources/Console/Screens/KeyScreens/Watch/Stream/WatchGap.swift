/// Why a watch lacks events.
enum WatchGap: String, Hashable, Sendable {
    case compacted = "some were compacted and are lost"
    case skipped = "some were skipped after an outage"
    case missed = "the server left some out"
    case newHistory = "the store was replaced"
}
