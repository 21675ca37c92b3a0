/// The pattern of a search.
public struct KeyPattern: Hashable, Sendable {
    public enum Kind: Hashable, Sendable {
        /// Only `filter` applies, and the keys are in the order of their names.
        case unranked
        /// The letters of each of `words` in their order, as in fzf. Keys that contain `bytes` match best.
        case words
        /// The keys with the largest values. `bytes` is their prefix.
        case largest
    }

    public var bytes: [UInt8]
    public var kind: Kind
    /// Search the values instead of the names.
    public var isInValues: Bool
    public var words: [[UInt8]] = []
    /// Further conditions, in the language of the lists' filters.
    public var filter = ""
    /// The last keys, or those with the lowest rank, come first.
    public var isReversed = false

    public init(_ bytes: [UInt8], kind: Kind = .unranked, isInValues: Bool = false) {
        self.bytes = bytes
        self.kind = kind
        self.isInValues = isInValues
    }
}
