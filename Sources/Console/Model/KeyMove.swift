import Base

/// A rename of keys, or a copy under another name.
public struct KeyMove: Hashable, Sendable {
    public var from: Key
    public var to: Key
    /// True: all keys that begin with `from`. False: only that key.
    public var isPrefix: Bool
    /// True: a copy, and the old keys stay.
    public var keepsOld: Bool

    public init(from: Key, to: Key, isPrefix: Bool, keepsOld: Bool) {
        self.from = from
        self.to = to
        self.isPrefix = isPrefix
        self.keepsOld = keepsOld
    }
}
