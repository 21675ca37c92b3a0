import Base
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// A screen at work. Between two actions only its `State` remains. It changes that, reads the world, and asks the console around it for all else.
///
/// A new screen is a folder beside the others and an entry in its module's list, such as `keyScreens`.
package protocol Screen: ConsoleUser, ActionHost {
    associatedtype State: Sendable

    static var id: ViewID { get }
    /// The parts that can have the keyboard, in the order of Tab. The first has it when the screen is entered.
    static var panels: [Panel] { get }
    /// Its most important list, which it begins with where there is room for one panel.
    static var mainPanel: Panel { get }
    /// Where its keys mean something. Earlier contexts take precedence.
    static var contexts: [Context] { get }
    /// Its actions.
    static var entries: [CatalogueEntry] { get }
    /// Its lists, by their panels. Movement, the mouse and the filter work without any code of the screen (`ScreenLists.swift`).
    static var lists: [Panel: PanelList<Self>] { get }
    static var initial: State { get }
    /// True for events that are the screen's own. It gets them also while another screen is shown.
    static func hears(_ event: DataEvent) -> Bool
    /// Wants `advance` also while another screen is shown.
    static var runsUnseen: Bool { get }
    /// Its headline always has two rows, so that its panels never move.
    static var keepsSecondLine: Bool { get }

    init(state: State, world: World, others: ScreenStates, console: Console)
    var state: State { get set }
    /// To look at what other screens show.
    var others: ScreenStates { get }

    /// Called after the person moved in the list of a panel.
    mutating func moved(in panel: Panel)
    /// Called after each key of the filter of a panel's list. Lists that `settle` makes anew need nothing here.
    mutating func filtered(_ panel: Panel)
    /// The facts of a list's rows that its filter may ask about. nil: `/` searches a text there.
    func filterFacts(of panel: Panel) -> Filter.Facts?
    /// The start of a key in a field of the screen, which Tab completes.
    var typedPath: String? { get }
    mutating func perform(_ verb: Verb)
    /// Why its list cannot be filtered now.
    var filterObstacle: Obstacle? { get }
    /// The key that an action applies to. An action that waits is given up if this changes.
    func subject(of verb: Verb) -> Key?
    /// The list whose selected row an action takes. The action is refused while that row is not marked on the screen.
    func selectionPanel(of verb: Verb) -> Panel?
    var keyboard: KeyboardUse { get }
    /// The contexts that the next key is looked up in. Earlier ones take precedence.
    var activeContexts: [Context] { get }
    /// A key while something other than a filter is typed into; false: it is one for the list.
    mutating func type(_ key: KeyPress) -> Bool
    /// False: nothing takes text now.
    mutating func paste(_ text: String) -> Bool
    /// The wheel, over a panel that is not a list.
    /// - Parameter panel: nil: the pointer is outside of all panels.
    mutating func scroll(_ panel: Panel?, by rows: Int)
    /// Esc steps back before it removes a filter.
    var keepsFilter: Bool { get }
    /// One step back inside the screen; false when there is none.
    mutating func stepBack() -> Bool

    mutating func enter()
    mutating func leave()
    mutating func hear(_ event: DataEvent)
    /// A recording begins again, or the store has another history. The screen drops the data that it has received.
    mutating func forget()
    /// What time alone brings about.
    mutating func advance()
    /// Before each frame and key, and after an answer: keeps selections inside their lists, and loads what is visible.
    mutating func settle()
    /// When time will bring something about; nil: nothing waits.
    var due: Moment? { get }
    /// It plays something at the user's pace, and wants `animate` regularly, also while a recording is paused.
    var isAnimated: Bool { get }
    mutating func animate()

    /// Where its panels are. Those that have no room are empty or missing. The focus does not change these places.
    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)]
    /// The panels that share one place. nil: each has its own.
    func panelTabs(_ body: Rect) -> PanelTabs?
    /// False for a panel that is absent because it has nothing to show. Tab skips it.
    func canFocus(_ panel: Panel) -> Bool
    /// The part of a panel that its list gets, with titles and filter. The screen draws the rest.
    func listPart(of panel: Panel, _ inside: Rect) -> Rect
    func draw(_ canvas: inout Canvas, _ body: Rect)
    /// The line above the panels. It is about the cluster or its clients.
    var sentence: Sentence { get }
    /// The hint for a key that does something else at the moment than the catalogue says.
    /// An empty text takes the key out of the footer.
    func hint(of verb: Verb) -> String?
}

extension Screen {
    package static var mainPanel: Panel { panels[0] }
    package static var contexts: [Context] { [Context(screen: id)] }
    package static var lists: [Panel: PanelList<Self>] { [:] }
    package static func hears(_ event: DataEvent) -> Bool { false }
    package static var runsUnseen: Bool { false }
    package static var keepsSecondLine: Bool { false }
    package var activeContexts: [Context] { Self.contexts.filter { $0.panels.isEmpty || $0.panels.contains(panel) } + [.everywhere] }
    package func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] { [(Self.panels[0], body)] }
    package func panelTabs(_ body: Rect) -> PanelTabs? { nil }
    package func canFocus(_ panel: Panel) -> Bool { true }
    package func listPart(of panel: Panel, _ inside: Rect) -> Rect { inside }
    package var filterObstacle: Obstacle? { nil }
    package func subject(of verb: Verb) -> Key? { nil }
    package func selectionPanel(of verb: Verb) -> Panel? { nil }
    package var keyboard: KeyboardUse { .commands }
    package mutating func moved(in panel: Panel) {}
    package mutating func filtered(_ panel: Panel) {}
    package func filterFacts(of panel: Panel) -> Filter.Facts? { [] }
    package var typedPath: String? { nil }
    package mutating func type(_ key: KeyPress) -> Bool { false }
    package mutating func paste(_ text: String) -> Bool { false }
    package mutating func scroll(_ panel: Panel?, by rows: Int) {}
    package mutating func stepBack() -> Bool { false }
    package var keepsFilter: Bool { false }
    package mutating func enter() {}
    package mutating func leave() {}
    package mutating func hear(_ event: DataEvent) {}
    package mutating func forget() {}
    package mutating func advance() {}
    package mutating func settle() {}
    package var due: Moment? { nil }
    package var isAnimated: Bool { false }
    package mutating func animate() {}
    package var sentence: Sentence { clusterSentence }
    package func hint(of verb: Verb) -> String? { nil }

    /// Another screen with its present state, to draw a part of it.
    package func other<S: Screen>(_ screen: S.Type) -> S { S(state: others[screen], world: world, others: others, console: console) }

    /// Lets the screen act, then does what it asked for elsewhere.
    @discardableResult
    package static func act<Result>(in model: inout Model, _ body: (inout Self) -> Result) -> Result {
        // Taken out, so that the state is changed in place.
        var screen = Self(state: model.screens.take(Self.self), world: model.world, others: model.screens, console: model.console)
        let result = body(&screen)
        model.screens[Self.self] = screen.state
        model.console = screen.console
        model.followUp()
        return result
    }

    package static func seen(in model: Model) -> Self { Self(state: model.screens[Self.self], world: model.world, others: model.screens, console: model.console) }

    // Without their type, for the list of screens.
    package static func perform(_ verb: Verb, in model: inout Model) { act(in: &model) { if !$0.performInList(verb) { $0.perform(verb) } } }
    package static func type(_ key: KeyPress, in model: inout Model) -> Bool { act(in: &model) { $0.typeFilter(key) || $0.type(key) } }
    package static func paste(_ text: String, in model: inout Model) -> Bool { act(in: &model) { $0.pasteIntoFilter(text) || $0.paste(text) } }
    package static func turnWheel(at position: Position, by rows: Int, in model: inout Model) {
        act(in: &model) { $0.turnWheel(at: position, by: rows) }
    }
    package static func stepBack(in model: inout Model) -> Bool {
        act(in: &model) { !$0.keepsFilter && $0.clearFilter() || $0.stepBack() }
    }
    package static func enter(in model: inout Model) { act(in: &model) { $0.enter() } }
    package static func leave(in model: inout Model) { act(in: &model) { $0.leave() } }
    package static func hear(_ event: DataEvent, in model: inout Model) { act(in: &model) { $0.hear(event) } }
    package static func forget(in model: inout Model) { act(in: &model) { $0.forget() } }
    package static func advance(in model: inout Model) { act(in: &model) { $0.advance() } }
    package static func settle(in model: inout Model) {
        act(in: &model) { screen in
            screen.settle()
            screen.fitLists()
        }
    }
    package static func animate(in model: inout Model) { act(in: &model) { $0.animate() } }
    package static func typedPath(separator: UInt8?, in model: Model) -> String? {
        let screen = seen(in: model)
        return screen.pathInFilter(separator: separator) ?? screen.typedPath
    }
    /// The panels that Tab goes through.
    package static func focusOrder(in model: Model) -> [Panel] {
        let screen = seen(in: model)
        return panels.filter { $0 == screen.panel || screen.canFocus($0) }
    }
    package static func draw(_ model: Model, _ canvas: inout Canvas, _ body: Rect) {
        let screen = seen(in: model)
        if canvas.buttons != nil {
            for (panel, rect) in screen.places(body) where panels.contains(panel) { canvas.button(rect, .focus(panel)) }
        }
        screen.draw(&canvas, body)
    }
}

/// The states of the screens, each under its type.
package struct ScreenStates: Sendable {
    private var states: [ViewID: any Sendable] = [:]

    package subscript<S: Screen>(_ screen: S.Type) -> S.State {
        get { states[S.id] as? S.State ?? S.initial }
        set { states[S.id] = newValue }
    }

    package mutating func take<S: Screen>(_ screen: S.Type) -> S.State { states.removeValue(forKey: S.id) as? S.State ?? S.initial }
}
