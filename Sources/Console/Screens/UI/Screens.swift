import QuarterdeckClusterScreens
import QuarterdeckFailoverScreens
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The screens of all modules, in the order of their keys.
enum Screens {
    static let byModule = keyScreens + clusterScreens + failoverScreens
    static let all = byModule.sorted { $0.id.rawValue < $1.id.rawValue }

    private static let byID = Dictionary(uniqueKeysWithValues: all.map { ($0.id, $0) })

    static func screen(_ id: ViewID) -> any Screen.Type {
        guard let screen = byID[id] else { preconditionFailure("Screens.all has no screen for \(id)") }
        return screen
    }
}

private struct ConsoleFrame: Frame {
    func screen(_ id: ViewID) -> any Screen.Type { Screens.screen(id) }
    func perform(_ entry: CatalogueEntry, in model: inout Model) { model.perform(entry) }
    func help(over model: Model, behind overlay: any Overlay) -> any Overlay { GlossaryPage(over: model, behind: overlay) }
}

extension Model {
    /// - Parameter cluster: the facts before the first answer: name, kind, and the names of a playground's members.
    public init(
        size: Size, now: Moment, cluster: ClusterState, theme: Theme = .quarterdeckDark, glyphs: GlyphSet = .unicode,
        isReadOnly: Bool = false, separator: UInt8? = UInt8(ascii: "/")
    ) {
        let world = World(size: size, now: now, glyphs: glyphs, isReadOnly: isReadOnly, cluster: cluster)
        self.init(world: world, theme: theme, frame: ConsoleFrame())
        screens[KeysScreen.self] = KeysState(separator: separator)
    }

    /// The first commands of a session: the app carries them out when the first frame is on the screen.
    public mutating func start() -> [Command] {
        guard cluster.file != nil else { return [.cluster(.refresh)] }
        enter(.keys)
        settle()
        return console.takeCommands()
    }

    /// The console with another cluster. It drops the data of the old one and keeps the person's settings.
    public func moved(to cluster: ClusterState, at now: Moment) -> Model {
        var next = Model(
            size: world.terminalSize, now: now, cluster: cluster, theme: theme, glyphs: glyphs, isReadOnly: isReadOnly)
        next.themeNames = themeNames
        next.timeZone = timeZone
        next.world.ctlCommand = ctlCommand
        next.world.programCommand = world.programCommand
        next.paletteHistory = paletteHistory
        next.screens[ClustersScreen.self].clusters = screens[ClustersScreen.self].clusters
        return next
    }
}
