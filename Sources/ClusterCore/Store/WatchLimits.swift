/// The hub's bounds.
public struct WatchLimits: Hashable, Sendable {
    /// Responses of one stream that are emitted and not yet delivered. An event makes one for each watcher of its key,
    /// and a stream with a thousand of them must not fall behind with each event.
    public var outstandingResponses = 16_384
    /// Bytes of the same. One response may go beyond it.
    public var outstandingBytes = 4 << 20
    /// Distinct revisions in one response of a catching-up watcher. (etcd watchBatchMaxRevs)
    public var revisionsPerResponse = 1_000
    /// Watchers that share one walk through history. (etcd maxWatchersPerSync)
    public var watchersPerPass = 512
    /// Deliveries (event x watcher) in one walk or one revision, so that neither takes long.
    public var deliveriesPerPass = 65_536
    /// The memory of all watchers. A new one is refused beyond it.
    package var watcherBytes = Int.max
    /// A revision with more events than this is not published. Its watchers read it from history.
    package var eventsPerRevision = 8_192
    /// A revision whose events take more memory than this is encoded in steps, once for all watchers of its range.
    package var largeRevisionBytes = 4 << 20
    /// The largest response to one revision. A watcher that needs a larger one is cancelled with that reason.
    package var maxRevisionBytes = Int(Int32.max)
    public init() {}
}
