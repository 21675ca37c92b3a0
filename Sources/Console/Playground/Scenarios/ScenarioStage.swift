import QuarterdeckModel

/// The cluster on which a scenario runs, with its faults, its load and its reports. Calls return when they have taken effect. They throw one line for the
/// person.
package protocol ScenarioStage: AnyObject, Sendable {
    var nodes: [HostedNode] { get }
    /// All reports since `begin`.
    var log: ScenarioLog { get }

    /// Starts to poll the nodes and to record reports, and starts the canary.
    func begin() async throws
    /// The last known view of each node. Never waits.
    func views() -> [NodeView]
    /// Asks the nodes first.
    func freshViews() async -> [NodeView]

    func add(_ fault: Fault, milliseconds: Int64?) async throws -> String
    func heal(_ fault: Fault) async throws
    /// The active faults of this scenario, oldest first. In a lesson, the learner's are among them.
    func faults() async -> [Fault]
    func restart(_ node: MemberID) async throws
    func transferLeadership(to node: MemberID) async throws
    /// - Parameter names: empty: one node, with the first free name.
    func addNodes(_ names: [String]) async throws -> String
    func removeNodes(_ nodes: [MemberID]) async throws -> String

    /// The speed of the nodes' time. nil: these nodes do not have slow motion.
    var time: ClusterTime? { get }
    func changeTime(_ command: TimeCommand) async throws

    /// nil: stops the load, and returns when everything that it wrote has been read back.
    func setLoad(_ settings: WorkloadSettings?) async throws
    /// Writes through the leader, or through any node if there is no leader.
    func put(_ key: String, _ value: String, timeoutMilliseconds: Int64) async throws
    /// Reads as `put` writes. nil: the key does not exist.
    func key(_ name: String) async throws -> KeyValue?
    /// Records the first simulated run that has this moment.
    /// - Returns: the time of the moment, and the command that makes the same recording.
    func record(_ wish: SimulationWish, to path: String) async throws -> (at: Moment, command: String)
    /// Compacts everything up to now. Returns the revision.
    func compact() async throws -> Revision
    /// Checksums of the whole history up to one revision, from every node that is up.
    func hashes() async throws -> (revision: Revision, hashes: [MemberID: UInt32])

    /// Heals the faults of this scenario, stops its load, and deletes its own keys. Always returns.
    func end() async
}

extension ScenarioStage {
    package var timeMode: ClusterTime.Mode? { time?.mode }
}
