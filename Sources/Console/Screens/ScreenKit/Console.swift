import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The state that all screens share and may change: the place of the keyboard, the overlay, the last message, the requests under way.
package struct Console: Sendable {
    package var screen: ViewID = .overview
    package var lastScreen: ViewID = .overview
    package var panel: Panel = .nodes
    var isEnlarged = false
    /// The cluster's members. The same one is selected on every screen that lists them.
    @Boxed package var members = ListPanel<MemberID>()
    /// The user has selected a member. Until then the selection follows the leader.
    package var hasChosenMember: Bool = false
    /// The member that the console itself has selected last.
    var followedMember: MemberID?
    /// The election that the shown screen is playing.
    @Boxed package var electionReplay: ElectionReplay?
    /// The page of events, newest on top.
    @Boxed package var events = ListCursor(isPage: true)
    package var member: Int {
        get { members.selection }
        set { members.cursor.select(newValue) }
    }

    package var overlay: (any Overlay)?
    @Boxed package var toast: Toast?
    @Boxed package var sheet = LessonSheet()
    package var pending: [PendingRequest] = []
    @Boxed package var undo = UndoHistory()
    /// An open form or editor may hold keys of an earlier history. Its write must read them again, and show the review.
    package var hasOldDraft = false
    /// Passwords and private keys in values are drawn. Otherwise they are covered.
    package var showsSecrets = false
    /// The user has started or stopped the sample shop.
    package var hasSwitchedShop = false
    @Boxed package var typeAhead: TypeAhead?
    var filterHistory = FilterHistory()
    /// The last Tab has listed the keys that begin with this. A second one has its other meaning.
    package var ambiguousPath: String?
    /// The names of a typed place are read at this time, unless the text changes before.
    package var typingPauseAt: Moment?
    /// Counts key presses and pastes. An answer may take the keyboard only if none came since its request.
    package var inputCount = 0
    @Boxed package var lastClick: Click?
    package var lastInputAt = Moment(milliseconds: 0)
    /// The page that is being made, and its file.
    package var pageFile: (topic: Report.Topic, path: String)?
    var authorRequests = AuthorRequests()
    var requests: Set<RequestID> { Set(pending.map(\.id)) }
    /// The commands for the runtime, in order.
    package fileprivate(set) var commands: [Command] = []
    /// Changes outside of the screen, for when it has finished.
    package fileprivate(set) var steps: [@Sendable (inout Model) -> Void] = []
    private var lastRequest: UInt64 = 0

    fileprivate mutating func newRequest() -> RequestID {
        lastRequest += 1
        return RequestID(number: lastRequest)
    }

    package mutating func takeCommands() -> [Command] {
        defer { commands = [] }
        return commands
    }

    mutating func takeStep() -> (@Sendable (inout Model) -> Void)? { steps.isEmpty ? nil : steps.removeFirst() }
}

/// How the page of a lesson or scenario is shown.
package struct LessonSheet: Hashable, Sendable {
    /// The page is one line now. A panel beside the views does not fold.
    package var isFolded = false
    /// The first row that is shown.
    package var scroll = 0

    package init(isFolded: Bool = false) { self.isFolded = isFolded }
}

/// The result of the last action, in the row above the hints.
package struct Toast: Hashable, Sendable {
    package var text: String
    package var slot: Slot
    package var at: Moment
    /// The labels of the keys that the text offers.
    package var keys: [String] = []
    /// Warnings and errors stay longer.
    package var milliseconds: Int64 { slot == .bad || slot == .warn ? 8_000 : 5_000 }
}

/// Acts on a person's behalf: it sends requests, and the runtime carries them out.
package protocol ConsoleUser: ClusterReader {
    var console: Console { get set }
}

extension ConsoleUser {
    package var screen: ViewID { console.screen }
    package var panel: Panel {
        get { console.panel }
        set { console.panel = newValue }
    }
    package var isEnlarged: Bool {
        get { console.isEnlarged }
        set { console.isEnlarged = newValue }
    }
    /// For layouts: the panel that fills the body, if one does.
    package var enlargedPanel: Panel? { isEnlarged || isSmall ? panel : nil }
    package var overlay: (any Overlay)? {
        get { console.overlay }
        set { console.overlay = newValue }
    }

    /// - Parameter keys: the labels of the keys that the text offers.
    package mutating func say(_ text: String, _ slot: Slot = .ok, keys: [String] = []) {
        console.toast = Toast(text: text, slot: slot, at: now, keys: keys)
    }

    /// Sends a command that has no receipt.
    package mutating func ask(_ command: ClusterCommand) { console.commands.append(.cluster(command)) }
    package mutating func ask(_ command: ConsoleCommand) { console.commands.append(.console(command)) }

    package mutating func newRequest() -> RequestID { console.newRequest() }

    /// Sends a request, and shows its result.
    /// - Returns: nil if it was refused, since nothing may be changed.
    @discardableResult
    package mutating func send(_ request: some Request) -> RequestID? { post(request) }

    private mutating func post(_ request: some Request) -> RequestID? {
        let id = newRequest()
        let command = request.command(id)
        if command.changesCluster, mode == .readOnly {
            say("read-only: nothing was written", .warn)
            return nil
        }
        // An older receipt would seem to be that of this write.
        if command.changesCluster { console.toast = nil }
        var pending = PendingRequest(id: id, request: request, since: now, screen: screen)
        if case .cluster(let command) = command, command.changesData { pending.dataCommand = command }
        console.pending.append(pending)
        console.commands.append(command)
        return id
    }

    /// So that errands can be written as `.copy(text)`.
    package mutating func send(_ errand: Errand) { _ = post(errand) }

    /// Runs a step that needs the whole console, once the screen has finished.
    package mutating func afterwards(_ step: @escaping @Sendable (inout Model) -> Void) { console.steps.append(step) }

    package mutating func go(to view: ViewID) { console.steps.append { $0.enter(view) } }

    package mutating func open<S: Screen>(_ screen: S.Type, _ act: @escaping @Sendable (inout S) -> Void) {
        console.steps.append { model in if model.enter(S.id) { S.act(in: &model, act) } }
    }
}
