import QuarterdeckModel

/// A line of a member's log that shows a cause. The words are those of etcd 3.4 and 3.5, and of Quarterdeck's nodes.
package enum LogSign: Hashable, Sendable {
    case diskFull, stopSignal, handOver, defragmentationStart, defragmentationEnd, snapshot

    package init?(_ line: LogLine) {
        guard line.request == nil, line.part != "journal" else { return nil }
        let text = line.text
        func has(_ phrases: String...) -> Bool { phrases.contains { text.contains($0) } }
        if has("o space left on device", "isk quota exceeded") {
            self = .diskFull
        } else if has("received signal", "signal, shutting down") || text == "stopping" {
            self = .stopSignal
        } else if has("starts to transfer leadership") {
            self = .handOver
        } else if text.hasPrefix("finished defragment") || text.hasPrefix("defragmented") {
            self = .defragmentationEnd
        } else if text.hasPrefix("defragmenting") || text.hasPrefix("starting to defragment") {
            self = .defragmentationStart
        } else if text.hasPrefix("receiving database snapshot") || text.hasPrefix("applying snapshot") {
            self = .snapshot
        } else {
            return nil
        }
    }
}
