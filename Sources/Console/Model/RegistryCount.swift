import Base

/// The space that the objects of a Kubernetes API server take in etcd, by kind, as far as they have been counted.
public struct RegistryCount: Hashable, Sendable {
    public struct Namespace: Hashable, Sendable {
        public var name: String
        public var objects = 0
        public var bytes: Int64 = 0

        public init(name: String) { self.name = name }
    }

    public struct Kind: Hashable, Sendable {
        /// As kubectl names it: `deployments.apps`.
        public var resource: String
        /// The common prefix of the keys of its objects.
        public var directory: Key
        /// Largest first. Empty for kinds without namespaces.
        public var namespaces: [Namespace] = []
        public var objects = 0
        public var bytes: Int64 = 0
        /// Number of objects that were created in the newest `freshRevisions`, and still exist.
        public var freshObjects = 0
        public var freshBytes: Int64 = 0

        public init(resource: String, directory: Key) {
            self.resource = resource
            self.directory = directory
        }
    }

    public struct Object: Hashable, Sendable {
        public var key: Key
        public var bytes: Int

        public init(key: Key, bytes: Int) {
            self.key = key
            self.bytes = bytes
        }
    }

    /// The number of writes to the whole cluster that count as recent. All kinds use the same number, so that they can be compared.
    public static let freshRevisions: Int64 = 10_000

    /// Largest first.
    public var kinds: [Kind] = []
    /// Largest first.
    public var largest: [Object] = []
    public var counted: Int64 = 0
    /// Number of keys below the prefix when the count began.
    public var total: Int64 = 0
    public var isFinished = false
    /// The reason why the count ended early. The other properties are then empty.
    public var failure: String?

    public init() {}
}

/// A count reads all values, page by page. A new count cancels the running one.
public enum RegistryCommand: Hashable, Sendable {
    /// Answers: `.registry`, any number, the last with `isFinished` or a failure.
    case count(prefix: Key)
    case stop
}

/// The output of a user's decoder for a value.
public struct DecodedValue: Hashable, Sendable {
    public var key: Key
    public var modRevision: Revision
    /// The output as it was printed. nil: `failure` has the reason.
    public var text: [UInt8]?
    public var failure: String?

    public init(key: Key, modRevision: Revision, text: [UInt8]?, failure: String? = nil) {
        self.key = key
        self.modRevision = modRevision
        self.text = text
        self.failure = failure
    }
}
