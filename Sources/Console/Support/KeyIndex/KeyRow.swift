import Base

package struct KeyRow: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case directory(isExpanded: Bool, keyCount: Int64?)
        case key(KeySummary)
        /// The children of `directory` in this range have not been read.
        case gap(KeyBounds, directory: Key)
    }

    /// The key, the directory's prefix with its separator, or the start of the gap.
    package var path: Key
    package var depth: Int
    package var kind: Kind

    package init(path: Key, depth: Int, kind: Kind) { (self.path, self.depth, self.kind) = (path, depth, kind) }

    package var isGap: Bool { if case .gap = kind { true } else { false } }
    package var isDirectory: Bool { if case .directory = kind { true } else { false } }
    package var isOpen: Bool { if case .directory(true, _) = kind { true } else { false } }
    package var summary: KeySummary? { if case .key(let summary) = kind { summary } else { nil } }
    package var keyCount: Int64? { if case .directory(_, let count) = kind { count } else { nil } }

    /// The keys that it stands for.
    package var bounds: KeyBounds {
        switch kind {
        case .directory: KeyBounds(prefix: path)
        case .key: KeyBounds(key: path)
        case .gap(let bounds, _): bounds
        }
    }
}
