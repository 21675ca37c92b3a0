import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The byte at which the tree divides the keys. The user's choice is remembered for the cluster.
extension KeysScreen {
    private static let separators = Array("/:.".utf8)
    private static let sampleCount = 50

    var separatorText: String { state.separator.map { Format.text([$0]) } ?? "nothing" }

    /// Most keys have it, and hardly any has `/`.
    var offeredSeparator: UInt8? {
        let keys = state.loader.index.keys
        guard !state.isSeparatorChosen, state.showsTree, !state.isFlat, state.separator == Self.separators[0],
            keys.count > 1
        else { return nil }
        let sample = stride(from: 0, to: keys.count, by: keys.count / Self.sampleCount + 1).map { keys[$0].key.bytes }
        func count(_ byte: UInt8) -> Int { sample.count { $0.contains(byte) } }
        guard 10 * count(Self.separators[0]) <= sample.count else { return nil }
        return Self.separators.first { 2 * count($0) > sample.count }
    }

    mutating func nextSeparator() {
        let place = state.separator.flatMap(Self.separators.firstIndex) ?? -1
        use(separator: offeredSeparator ?? Self.separators[(place + 1) % Self.separators.count])
    }

    package mutating func use(separator: UInt8?) {
        divide(at: separator)
        // The next temporary playground has the same name, but other keys.
        if let separator, !cluster.isTemporary { ask(.bookmarks(.setSeparator(separator))) }
        say("tree on \(separatorText)", .dim)
    }

    mutating func divide(at separator: UInt8?) {
        (state.separator, state.isSeparatorChosen, state.isFlat) = (separator, true, false)
        if state.search?.tree != nil { state.search?.show(asTreeOn: separator) }
        replaceTree()
    }
}
