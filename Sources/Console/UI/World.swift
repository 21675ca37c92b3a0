import QuarterdeckModel

/// The facts about the terminal, the time and the cluster. `update` changes them, and screens read them.
struct World: Sendable {
    /// The part of the terminal that the views have. The panel of a lesson is to the right of it.
    var size: Size
    var lessonColumns = 0
    var now: Moment { didSet { if now != oldValue { judge() } } }
    var timeZoneOffsetSeconds = 0
    var glyphs: GlyphSet
    /// `--read-only`: no command that changes the cluster is ever emitted.
    let isReadOnly: Bool

    var cluster: ClusterState {
        didSet {
            leader = cluster.leader
            judge()
        }
    }
    /// `cluster.leader` and the verdict on the cluster. A frame reads them dozens of times.
    private(set) var leader: MemberState?
    private(set) var verdict: ClusterVerdict
    var hasClusterData = false
    var clusterHeardAt: Moment?
    /// Newest last; at most `eventLimit`.
    var events: [ClusterEvent] = []
    var rates = RateSeries()
    var workload = WorkloadSeries()
    /// Leases that are shown on a screen, in the order of their answers.
    var leases: [LeaseState] = []
    /// The newest of each node.
    var samples: [UInt64: NodeSample] = [:]
    /// Oldest first.
    var faults: [ActiveFault] = [] { didSet { judge() } }
    var faultSupport = FaultSupport()
    var isCanaryOn = false
    var canaryCheck: CanaryCheck?
    var scenarios: [ScenarioSummary] = []
    /// The one that runs, or the last that ran.
    var scenario: ScenarioProgress?
    /// When its last news came: how it ended is shown for a while.
    var scenarioHeardAt: Moment?
    /// The page of the open lesson or scenario.
    var lesson: LessonPage?
    var lessons: [LessonSummary] = []
    var recordingPath: String?
    /// The most urgent first.
    var alerts: [Alert] = []
    var replay: ReplayState?
    /// nil: no recording of this cluster is known.
    var recorded: RecordedPast?
    /// The replay was opened from the session with the cluster, which continues behind it.
    var hasPresent = false

    var elections = ElectionHistory()
    var latency = LatencyHistory()

    static let eventLimit = 500

    init(size: Size, now: Moment, glyphs: GlyphSet, isReadOnly: Bool, cluster: ClusterState) {
        self.size = size
        self.now = now
        self.glyphs = glyphs
        self.isReadOnly = isReadOnly
        self.cluster = cluster
        (leader, verdict) = (cluster.leader, cluster.verdict(at: now))
        if isReadOnly { self.cluster.mode = .readOnly }
        elections.observe(self.cluster, at: now)
    }

    private mutating func judge() { verdict = cluster.verdict(at: now, faults: faults.map(\.fault)) }
}

/// Reads the state of the cluster, and cannot change it.
protocol ClusterReader {
    var world: World { get }
}

extension ClusterReader {
    var size: Size { world.size }
    var now: Moment { world.now }
    var timeZoneOffsetSeconds: Int { world.timeZoneOffsetSeconds }
    var glyphs: GlyphSet { world.glyphs }
    var isReadOnly: Bool { world.isReadOnly }
    var cluster: ClusterState { world.cluster }
    var hasClusterData: Bool { world.hasClusterData }
    var clusterHeardAt: Moment? { world.clusterHeardAt }
    var events: [ClusterEvent] { world.events }
    var rates: RateSeries { world.rates }
    var workload: WorkloadSeries { world.workload }
    var leases: [LeaseState] { world.leases }
    var samples: [UInt64: NodeSample] { world.samples }
    var faults: [ActiveFault] { world.faults }
    var faultSupport: FaultSupport { world.faultSupport }
    var isCanaryOn: Bool { world.isCanaryOn }
    var scenarios: [ScenarioSummary] { world.scenarios }
    var scenario: ScenarioProgress? { world.scenario }
    var scenarioHeardAt: Moment? { world.scenarioHeardAt }
    var recordingPath: String? { world.recordingPath }
    var alerts: [Alert] { world.alerts }
    var replay: ReplayState? { world.replay }
    var recorded: RecordedPast? { world.recorded }
    var elections: ElectionHistory { world.elections }
    var latency: LatencyHistory { world.latency }

    /// `--read-only` and a recording win over the mode of the cluster.
    var mode: WriteMode { isReadOnly || replay != nil ? .readOnly : cluster.mode }

    var bodyRect: Rect { ScreenLayout(size).body }

    /// For file names: `184207`.
    var clockDigits: String { Format.clock(now, zone: timeZoneOffsetSeconds).split(separator: ":").joined() }

    /// Why nothing can be changed; nil: it can.
    var readOnlyReason: String? {
        guard mode == .readOnly else { return nil }
        if replay != nil { return "this is a recording: nothing can be changed in it" }
        return isReadOnly ? "read-only: capitals are off (started with --read-only)" : "this cluster is read-only"
    }

    /// A member leads, so that linearizable reads and writes are possible.
    var hasLeader: Bool { cluster.connection == .connected && world.leader != nil }

    /// The servers answer, and no member leads.
    var lacksLeader: Bool { cluster.connection == .connected && hasClusterData && world.leader == nil && cluster.file == nil }

    /// Puts are refused, and by some releases of etcd every transaction.
    var lacksSpace: Bool { cluster.alarms.contains { $0.kind == "NOSPACE" } }

    /// Why a view cannot be shown; nil: it can.
    func obstacle(toSeeing view: ViewID) -> String? {
        if !view.isImplemented { return "\(view.title) is not in this version" }
        let needsCluster = ![.keys, .registry, .log, .clusters].contains(view)
        return needsCluster && cluster.file != nil ? "a snapshot has keys only: \(view.title) is about a cluster" : nil
    }
}

extension World: ClusterReader {
    var world: World { self }
}
