import QuarterdeckModel
import QuarterdeckWidgets

/// The whole state of the console. Changed only by `update`, drawn only by `view`.
public struct Model: Sendable {
    package var world: World
    package var console = Console()
    package var screens = ScreenStates()

    public package(set) var theme: Theme
    /// Names the palette offers; set by the app from the files it found.
    public var themeNames: [String] = [Theme.quarterdeckDark.name]
    /// False: streams have changed the world, and the screen has not derived its lists and figures from it yet.
    package var isSettled = true
    package var paletteHistory: [String] = []
    /// The target of a jump in a replay, until the recording is there. The next jump starts from it.
    package var replayTarget: Moment?
    /// The person has asked to leave.
    public package(set) var isQuitting = false
    /// The person has asked to keep the temporary data of the playground.
    package var keepsData = false

    package let frame: any Frame

    package init(world: World, theme: Theme, frame: any Frame) {
        self.world = world
        self.theme = theme
        self.frame = frame
        console.members.show(world.cluster.members.map(\.id))
    }

    package var timeZone: ZoneRules {
        get { world.timeZone }
        set { world.timeZone = newValue }
    }
    public var glyphs: GlyphSet { world.glyphs }
    public var size: Size { world.size }
    public var now: Moment { world.now }
    public var cluster: ClusterState { world.cluster }
    public var isReadOnly: Bool { world.isReadOnly }

    /// When the screen will change, or a command become due, without any further event; nil: nothing is waiting. The runtime sends
    /// `.tick` then. The clock of the header counts, so this is at most a second away; unfocused terminals tick as rarely.
    public var nextDeadline: Moment? {
        var due = now.later(by: .milliseconds(1_000 - ((now.milliseconds % 1_000) + 1_000) % 1_000))
        if let wanted = seenScreen.due { due = min(due, wanted) }
        if let pause = console.typingPauseAt { due = min(due, pause) }
        return max(due, now.later(by: .milliseconds(1)))
    }

    /// The real time between two `.animate` actions, which the runtime sends while `isAnimated` is true.
    package static let animationMilliseconds: Int64 = 50
    package var isAnimated: Bool { seenScreen.isAnimated }
}

extension Model: ConsoleUser {
    package var shownScreen: any Screen.Type { frame.screen(console.screen) }

    /// The same with its state, for questions that change nothing.
    package var seenScreen: any Screen { shownScreen.seen(in: self) }

    /// Shows another screen. Returns false if it cannot be shown, and nothing may be done in it.
    @discardableResult
    package mutating func enter(_ view: ViewID) -> Bool {
        guard view != console.screen else { return true }
        let next = frame.screen(view)
        if let obstacle = obstacle(toSeeing: view) {
            refuse(obstacle)
            return false
        }
        shownScreen.leave(in: &self)
        console.lastScreen = console.screen
        console.screen = view
        isEnlarged = false
        panel = isSmall ? next.mainPanel : next.panels[0]
        next.enter(in: &self)
        return true
    }

    package mutating func quit() {
        isQuitting = true
        ask(.quit)
    }

    /// Carries out the steps that screens have requested outside of themselves.
    mutating func followUp() {
        while let step = console.takeStep() { step(&self) }
    }
}

/// What screens need from the frame around them. `QuarterdeckUI` has the frame, and it imports the screens.
package protocol Frame: Sendable {
    func screen(_ id: ViewID) -> any Screen.Type
    /// Carries out an action as its key would.
    func perform(_ entry: CatalogueEntry, in model: inout Model)
    func help(over model: Model, behind overlay: any Overlay) -> any Overlay
}
