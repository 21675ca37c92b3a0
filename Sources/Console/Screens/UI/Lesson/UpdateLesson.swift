import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension Context {
    /// While a lesson or scenario has a page on the screen.
    static let lesson = Context(mode: "lesson")
    /// In a playground without one.
    static let course = Context(mode: "course")
}

extension Model {
    static let choiceKeys: [Character] = ["a", "b", "c", "d", "e", "f", "g"]

    /// A lesson's keys work in every view, also in the editor. Returns false if the key is for the view.
    mutating func handleInLesson(_ key: KeyPress) -> Bool {
        guard let page = world.lesson else { return false }
        let isEditing = contexts.contains(.editor)
        // ^R is the editor's redo.
        if let entry = Catalogue.entry(for: key, in: [.lesson]), !isEditing || entry.verb != .lesson(.again) {
            perform(entry)
            return true
        }
        if page.status == .question, !isEditing, let index = Model.choiceKeys.firstIndex(where: { KeyPress($0) == key }), index < page.question?.choices.count ?? 0 {
            ask(.lesson(.answer(index)))
            return true
        }
        guard world.lessonColumns == 0, !console.sheet.isFolded, key != KeyPress("?") else { return false }
        // Any key folds a page that covers the view. Below the view, only an Esc that ends no typing does.
        if world.lessonRows > 0 {
            guard key.code == .escape, !isEditing else { return false }
            if shownScreen.type(key, in: &self) { return true }
        }
        show(LessonSheet(isFolded: true))
        return key.code == .escape
    }

    /// They also work in a form or question, which closes if the step ends. A search in the menu keeps ^N for moving.
    /// - Parameter top: the overlay, which the caller has taken out of the model.
    mutating func handleInLesson(_ key: KeyPress, over top: any Overlay) -> Bool {
        guard world.lesson != nil, (top as? Menu)?.isTyping != true, !top.isWaiting,
            let entry = Catalogue.entry(for: key, in: [.lesson])
        else { return false }
        if !top.isPage, entry.verb == .lesson(.text) || entry.obstacle(in: self) != nil { overlay = top }
        perform(entry)
        return true
    }

    mutating func perform(_ verb: LessonVerb) {
        switch verb {
        case .next:
            // The solution takes the place of an edit that the learner has begun.
            if world.lesson?.status == .task { KeysScreen.act(in: &self) { $0.state.editor = nil } }
            show(LessonSheet())
            ask(.lesson(.next))
        case .back, .again:
            say("undoing the step", .dim)
            ask(.lesson(verb == .back ? .back : .again))
        case .text: showMoreOfLesson()
        case .learn:
            let size = Span("Eleven lessons of five to ten minutes, each on a new cluster.", .text)
            let lines = [[size], [Span(Quit.playgroundEnd(cluster, with: "This playground ends."), .text)]]
            overlay = Confirmation("Start the course?", lines) { $0.ask(.lesson(.open(nil))) }
        case .experiments:
            let lines = [[Span(Quit.playgroundEnd(cluster, with: "This playground ends."), .text)]]
            overlay = Confirmation("Start the lesson?", lines) { $0.ask(.lesson(.open("11-experiments"))) }
        }
    }

    var lessonItems: [MenuItem] {
        world.lessons.map { lesson in
            MenuItem(title: "lesson \(lesson.name)", detail: "\(lesson.title) · \(lesson.progress)", completion: "lesson \(lesson.name)", changes: true) {
                $0.ask(.lesson(.open(lesson.name)))
            }
        }
    }

    mutating func receive(_ page: LessonPage?) {
        let old = world.lesson, isNew = page?.number != old?.number
        world.lesson = page
        if isNew || page?.question != old?.question || page?.problem != old?.problem { console.sheet = LessonSheet() }
        // The view does not move up and down while a page is being written.
        resize(to: world.terminalSize, leastLessonRows: isNew ? 0 : world.lessonRows)
        // The session behind a recording gets the page, too.
        guard !world.hasPresent else { return page?.replay == nil ? ask(.leavePast) : () }
        if let view = page?.view, isNew || view != old?.view { show(view) }
        // The lesson and the learner change users and leases from outside, and these two views poll only every few seconds.
        if let page, isNew || page.status != old?.status, [.held, .task, .question].contains(page.status) {
            AccessScreen.act(in: &self) { $0.perform(.refresh) }
            LeasesScreen.act(in: &self) { $0.perform(.refresh) }
        }
        if let replay = page?.replay, replay != old?.replay { ask(.openRecording(path: replay.path, at: replay.at.earlier(by: .milliseconds(1)))) }
    }

    private mutating func show(_ view: LessonPage.View) {
        guard let id = ViewID.allCases.first(where: { $0.title.lowercased() == view.name }), enter(id) else { return }
        if let key = view.key, id == .keys {
            KeysScreen.act(in: &self) { $0.show(key) }
        } else if let key = view.key {
            WatchScreen.act(in: &self) { $0.openWatch(.prefix(key), from: nil) }
        }
        if isSmall, let name = view.panel.flatMap({ LessonPage.View.panels[view.name]?[$0] }) { panel = Panel(name) }
    }
}
