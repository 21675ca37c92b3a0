import Base

/// A value in a few words, for lists and tables.
public struct ValueSummary: Hashable, Sendable {
    public enum Kind: Hashable, Sendable {
        case text, json, yaml, protobuf, binary, privateKey
        /// The earliest expiry of the certificates in the value.
        case certificate(expires: Moment)
        /// A Kubernetes object. `text` is its kind.
        case object
    }

    public var kind: Kind
    /// The beginning of the content on one line. Empty for kinds that are not shown.
    public var text: [UInt8]
    /// The same with its secrets covered. nil: `text` does not have any.
    public var coveredText: [UInt8]?
    /// The value is stored as gzip. `kind` and `text` describe its content.
    public var isCompressed = false
    public var sizeBytes: Int
    /// A hash of the whole value, to compare values that are not kept.
    public var digest: UInt64

    public init(kind: Kind, text: [UInt8], sizeBytes: Int, digest: UInt64) {
        self.kind = kind
        self.text = text
        self.sizeBytes = sizeBytes
        self.digest = digest
    }
}

/// A member of a JSON document. Arrays are not divided further.
public struct DocumentField: Hashable, Sendable {
    /// The decoded names of the objects around it, and its own.
    public var path: [String]
    public var value: ValueSummary

    public init(path: [String], value: ValueSummary) {
        self.path = path
        self.value = value
    }
}

/// A key with the summary of its value.
public struct KeyPreview: Hashable, Sendable {
    public var key: KeySummary
    public var value: ValueSummary
    /// Empty unless the value is a JSON object that is small enough for a table.
    public var fields: [DocumentField]

    public init(key: KeySummary, value: ValueSummary, fields: [DocumentField] = []) {
        self.key = key
        self.value = value
        self.fields = fields
    }
}

/// The values of a key on both sides of a comparison. nil: it does not exist there.
public struct ValuePair: Hashable, Sendable {
    /// A list compares a screenful of values at once, so larger ones are not sent.
    public static let limitBytes = 32 << 10

    public var key: Key
    public var other: [UInt8]?
    public var present: [UInt8]?
    /// Why both values are missing: a read has failed, or they are too large.
    public var remark: String?

    public init(key: Key, other: [UInt8]?, present: [UInt8]?, remark: String? = nil) {
        self.key = key
        self.other = other
        self.present = present
        self.remark = remark
    }
}

/// Reads for the values in sight. A later command of the same case cancels the running one.
public enum PreviewCommand: Hashable, Sendable {
    /// Revision 0 means now.
    case values(RequestID, [Key], revision: Revision)
    /// Reads the values below a directory, if its directories or its JSON documents are alike.
    case table(RequestID, prefix: Key, names: [Key], separator: UInt8, revision: Revision)
    case endTable
    /// Like `values`, with a revision for each key.
    case versions(RequestID, [Key: Revision])
    case pairs(RequestID, [Key], with: KeyPoint)
}

public enum PreviewNews: Hashable, Sendable {
    /// Keys that do not exist or could not be read are left out.
    case values(RequestID, [KeyPreview])
    /// Empty if the keys do not make a table.
    case table(RequestID, [KeyPreview])
    case pairs(RequestID, [ValuePair])
}
