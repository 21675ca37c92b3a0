import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The facts about the terminal, the time and the cluster. `update` changes them, and screens read them.
package struct World: Sendable {
    /// The part of the terminal that the views have. The panel of a lesson is to the right of it, or below it.
    package var size: Size
    package var lessonColumns = 0
    package var lessonRows: Int = 0
    package var terminalSize: Size { Size(columns: size.columns + lessonColumns, rows: size.rows + lessonRows) }
    /// The headline takes a second row from the panels.
    package var hasSecondLine = false
    package var now: Moment { didSet { if now != oldValue { judge() } } }
    package var timeZone: ZoneRules = 0
    /// The words before etcdctl's arguments in a hint. They work on this machine: `etcdctl`, or `./run ctl`.
    package var ctlCommand: String = "etcdctl"
    /// This program's name in a hint: `quarterdeck`, or `./run`.
    package var programCommand = "quarterdeck"
    package var glyphs: GlyphSet
    /// `--read-only`: no command that changes the cluster is ever emitted.
    package let isReadOnly: Bool

    package private(set) var knowledge: ClusterKnowledge
    package var cluster: ClusterState {
        get { knowledge.cluster }
        set {
            knowledge.cluster = newValue
            judgeCluster()
        }
    }
    /// Oldest first.
    package var faults: [ActiveFault] {
        get { knowledge.faults }
        set { _ = take(.faults(newValue)) }
    }
    package var elections: ElectionHistory { knowledge.elections }
    package var clients: ClientBook { knowledge.clients }
    package var harm: HarmBook { knowledge.harm }
    /// `cluster.leader` and the verdict on the cluster. A frame reads them dozens of times.
    @Boxed package private(set) var leader: MemberState?
    @Boxed package private(set) var verdict: ClusterVerdict
    package var hasClusterData = false
    package var clusterHeardAt: Moment?
    package var lag = ConsoleLag()
    /// The troubles of programs that the user has dismissed, while they last.
    package var dismissedTroubles: Set<ClientTrouble.ID> = []
    /// Newest last; at most `eventLimit`.
    package var events: [ClusterEvent] = []
    @Boxed package var rates = RateSeries()
    @Boxed package var probes = ProbeSeries()
    @Boxed package var workload = WorkloadSeries()
    /// Leases that are shown on a screen, in the order of their answers.
    package var leases: [LeaseState] = []
    /// The newest of each node.
    package var samples: [MemberID: NodeSample] = [:]
    package var faultSupport = FaultSupport()
    package var isCanaryOn = false
    @Boxed package var canaryCheck: CanaryCheck?
    /// The sample shop runs.
    package var isShopOpen = false
    package var isInSlowMotion: Bool { knowledge.elections.time.now.mode == .slow }
    package var scenarios: [ScenarioSummary] = []
    /// The one that runs, or the last that ran.
    @Boxed package var scenario: ScenarioProgress?
    /// When its last news came: how it ended is shown for a while.
    package var scenarioHeardAt: Moment?
    /// The page of the open lesson or scenario.
    @Boxed package var lesson: LessonPage?
    package var lessons: [LessonSummary] = []
    package var recordingPath: String?
    /// The most urgent first.
    package var alerts: [Alert] = []
    @Boxed package var replay: ReplayState?
    /// nil: no recording of this cluster is known.
    @Boxed package var recorded: RecordedPast?
    /// The replay was opened from the session with the cluster, which continues behind it.
    package var hasPresent = false

    @Boxed package var latency = LatencyHistory()

    package static let eventLimit = 500

    package init(size: Size, now: Moment, glyphs: GlyphSet, isReadOnly: Bool, cluster: ClusterState) {
        self.size = size
        self.now = now
        self.glyphs = glyphs
        self.isReadOnly = isReadOnly
        var cluster = cluster
        if isReadOnly { cluster.mode = .readOnly }
        knowledge = ClusterKnowledge(cluster, at: now, keepsSteps: true)
        verdict = cluster.verdict(at: now)
        _ = take(.cluster(cluster))
    }

    /// - Returns: the events that follow from it.
    package mutating func take(_ event: DataEvent) -> [ClusterEvent] {
        knowledge.apply(.published(event), at: now)
        switch event {
        case .cluster, .faults: judgeCluster()
        default: break
        }
        return knowledge.takeEvents()
    }

    /// The timelines of elections end at `now`.
    package mutating func advanceTimelines() {
        knowledge.elections.clock = now
        knowledge.reviewHarm(at: now)
    }
    package mutating func adoptElections(of past: World) { knowledge.adoptElections(of: past.knowledge, at: now) }
    package mutating func forgetAuthors() { knowledge.clients.authors = [:] }

    private mutating func judgeCluster() {
        leader = cluster.leader
        judge()
    }

    private mutating func judge() { verdict = knowledge.verdict(at: now) }
}

/// Reads the state of the cluster, and cannot change it.
package protocol ClusterReader {
    var world: World { get }
}

extension ClusterReader {
    package var size: Size { world.size }
    package var now: Moment { world.now }
    package var timeZone: ZoneRules { world.timeZone }
    package var ctlCommand: String { world.ctlCommand }
    package var isReadOnly: Bool { world.isReadOnly }
    package var cluster: ClusterState { world.cluster }
    package var hasClusterData: Bool { world.hasClusterData }
    package var clusterHeardAt: Moment? { world.clusterHeardAt }
    package var events: [ClusterEvent] { world.events }
    package var rates: RateSeries { world.rates }
    package var workload: WorkloadSeries { world.workload }
    package var leases: [LeaseState] { world.leases }
    package var samples: [MemberID: NodeSample] { world.samples }
    package var faults: [ActiveFault] { world.faults }
    package var faultSupport: FaultSupport { world.faultSupport }
    package var isCanaryOn: Bool { world.isCanaryOn }
    package var scenarios: [ScenarioSummary] { world.scenarios }
    package var scenario: ScenarioProgress? { world.scenario }
    package var scenarioHeardAt: Moment? { world.scenarioHeardAt }
    package var recordingPath: String? { world.recordingPath }
    package var alerts: [Alert] { world.alerts }
    package var replay: ReplayState? { world.replay }
    package var recorded: RecordedPast? { world.recorded }
    package var elections: ElectionHistory { world.elections }
    package var latency: LatencyHistory { world.latency }
    package var clients: ClientBook { world.clients }

    /// `--read-only` and a recording win over the mode of the cluster.
    package var mode: WriteMode { isReadOnly || replay != nil ? .readOnly : cluster.mode }

    package var screenLayout: ScreenLayout {
        ScreenLayout(size, hasSecondLine: world.hasSecondLine, isReplay: replay != nil)
    }
    package var bodyRect: Rect { screenLayout.body }

    /// For file names: `184207`.
    package var clockDigits: String { Format.clock(now, zone: timeZone).split(separator: ":").joined() }

    /// Why nothing can be changed; nil: it can.
    package var readOnlyObstacle: Obstacle? {
        guard mode == .readOnly else { return nil }
        if replay != nil { return Obstacle("this is a recording: nothing can be changed in it", .lasting) }
        let reason = isReadOnly ? "read-only: changes are disabled by --read-only" : "this cluster is read-only"
        return Obstacle(reason, .lasting)
    }

    /// A member leads, so that linearizable reads and writes are possible.
    package var hasLeader: Bool { cluster.connection == .connected && world.leader != nil }

    /// The servers answer, and no member leads.
    package var lacksLeader: Bool {
        // Members that refuse Status still show that they have a leader.
        if case .unnamed = world.verdict.leadership { return false }
        return cluster.connection == .connected && hasClusterData && world.leader == nil && cluster.file == nil
    }

    /// Puts are refused, and by some releases of etcd every transaction.
    package var lacksSpace: Bool { cluster.alarms.contains { $0.kind == "NOSPACE" } }

    /// Why a view cannot be shown; nil: it can.
    package func obstacle(toSeeing view: ViewID) -> Obstacle? {
        let needsCluster = ![.keys, .registry, .log, .clusters].contains(view)
        return needsCluster && cluster.file != nil ? "a snapshot has keys only: \(view.title) is about a cluster" : nil
    }
}

extension ClusterReader {
    package var isSmall: Bool { ScreenLayout.isSmall(size) }
    /// A small terminal shows little of the cluster, so every change is confirmed. A lesson's own panel does not count.
    package var confirmsChanges: Bool { ScreenLayout.isSmall(world.terminalSize) }
    package var isTooSmall: Bool { size.columns < ScreenLayout.minimum.columns || size.rows < ScreenLayout.minimum.rows }
}

extension World: ClusterReader {
    package var world: World { self }
}
