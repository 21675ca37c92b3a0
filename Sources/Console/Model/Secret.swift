/// A password on its way from the keyboard to the cluster. Descriptions, dumps and logs show only that there is one.
public struct Secret: Hashable, Sendable, CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    public var revealed: String

    public init(_ text: String) { revealed = text }

    public var description: String { "(hidden)" }
    public var debugDescription: String { description }
    public var customMirror: Mirror { Mirror(self, children: [:]) }
}
