import QuarterdeckModel

/// The whole state of the console. Changed only by `update`, drawn only by `view`.
public struct Model: Sendable {
    var world: World
    var console = Console()
    var screens = ScreenStates()

    public internal(set) var theme: Theme
    /// Names the palette offers; set by the app from the files it found.
    public var themeNames: [String] = [Theme.quarterdeckDark.name]
    var isFocused = true
    var paletteHistory: [String] = []
    /// The target of a jump in a replay, until the recording is there. The next jump starts from it.
    var replayTarget: Moment?
    /// The person has asked to leave.
    public internal(set) var isQuitting = false

    /// - Parameter cluster: the facts before the first answer: name, kind and, for a playground, the names of its members.
    public init(size: Size, now: Moment, cluster: ClusterState, theme: Theme = .quarterdeckDark, glyphs: GlyphSet = .unicode, isReadOnly: Bool = false, separator: UInt8? = UInt8(ascii: "/")) {
        world = World(size: size, now: now, glyphs: glyphs, isReadOnly: isReadOnly, cluster: cluster)
        self.theme = theme
        console.members.show(cluster.members.map(\.id))
        screens[KeysScreen.self] = KeysState(separator: separator)
    }

    /// Seconds to add to UTC for the clock on the screen.
    public var timeZoneOffsetSeconds: Int {
        get { world.timeZoneOffsetSeconds }
        set { world.timeZoneOffsetSeconds = newValue }
    }
    public var glyphs: GlyphSet { world.glyphs }
    public var size: Size { world.size }
    public var now: Moment { world.now }
    public var cluster: ClusterState { world.cluster }
    public var isReadOnly: Bool { world.isReadOnly }

    /// When the screen will change, or a command become due, without any further event; nil: nothing is waiting. The runtime sends
    /// `.tick` then. The clock of the header counts, so this is at most a second away; unfocused terminals tick as rarely.
    public var nextDeadline: Moment? {
        var due = now.advanced(byMilliseconds: 1_000 - ((now.milliseconds % 1_000) + 1_000) % 1_000)
        if let wanted = shownScreen.due(in: self) { due = min(due, wanted) }
        return max(due, now.advanced(byMilliseconds: 1))
    }

    /// The first commands of a session: the app carries them out when the first frame is on the screen.
    public mutating func start() -> [Command] {
        guard cluster.file != nil else { return [.cluster(.refresh)] }
        enter(.keys)
        settle()
        return console.takeCommands()
    }
}

extension Model: ConsoleUser {
    var shownScreen: any Screen.Type { Screens.screen(console.screen) ?? OverviewScreen.self }

    /// Carries out the steps that screens have requested outside of themselves.
    mutating func followUp() {
        while let step = console.takeStep() { step(&self) }
    }
}
