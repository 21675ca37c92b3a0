import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// One rule holds for every action and move: it waits while a response could still change what it applies to.
extension KeysScreen {
    private enum Need { case nothing, selection, content }

    /// After this time, a write of this console counts as shown.
    static let ownWriteTime: TimeSpan = .seconds(2)

    /// An action waits for everything unless it is listed here, so a new one is safe.
    private func need(of verb: Verb) -> Need {
        guard case .own(let own) = verb else {
            if verb == .filter { return panel == .value ? .content : .nothing }
            return panel == .tree || verb == .nextPanel || verb == .previousPanel ? .selection : .content
        }
        if let verb = own.verb as? ReadingVerb { return verb == .uncover ? .nothing : .selection }
        return switch own.verb as? KeysVerb {
        case .oldReads, .clearMarks, .undo, .redo, .past, .older, .newer, .deleted, .separator: .nothing
        case .openAll, .load: .selection
        case .mark, .markAll, .add, .watch, .rights, .bookmarks, .flatList, .history, .export, .compare: .selection
        default: .content
        }
    }

    package func awaited(by verb: Verb) -> String? {
        let need = need(of: verb)
        guard state.editor == nil, need != .nothing else { return nil }
        if case .own(let own) = verb, (own.verb as? KeysVerb).flatMap(lossObstacle) != nil { return nil }
        // A failure is on the screen, so the user sees where a move leads.
        let hasFailed = state.loader.failure != nil || state.value.hasFailed
        if hasFailed, console.typeAhead == nil, !verb.isOwn || replay != nil { return nil }
        if let what = awaitedSelection { return what }
        if verb == .own(OwnVerb(KeysVerb.markAll)), state.isListGrowing { return "all results" }
        if panel == .tree, crossesGap(verb) { return "the keys" }
        return need == .content ? awaitedContent : nil
    }

    package func subject(of verb: Verb) -> Key? {
        if !state.marks.isEmpty, verb == .own(OwnVerb(KeysVerb.export)) { return nil }
        if state.showsTree, let target = state.reveal { return target }
        return awaitedSelection == nil ? state.selectedRow?.path : nil
    }

    private var awaitedSelection: String? {
        let write = console.pending.first { $0.request is WriteKeys }
        if let write, !hasSeen(since: write.since) { return "the write" }
        if state.pendingMarks != nil { return "the marks" }
        if let own = state.ownWrite, own.revision > state.watch.revision { return "the write" }
        let isSeen = state.search?.isRevisited == true || hasSeen(since: state.growingSince)
        if state.isListGrowing, !isSeen { return "all results" }
        if state.showsTree {
            if state.reveal != nil { return "the key" }
            if state.browser.unfolding != nil || state.isRereading || state.listedRow?.isGap == true {
                return "the keys"
            }
        }
        return state.directory.flatMap { $0.hasKeyboard && !$0.isSettled ? "the directory" : nil }
    }

    private var awaitedContent: String? {
        guard state.selectedKey != nil, state.value.content != .missing else { return nil }
        // After a write of this console, the value in the panel is the one before it.
        guard let current = state.value.current, !state.isValueOutdated else { return "the value" }
        let lacksHistory = state.history.key != current.path || state.history.isReadingOlder
        return panel == .history && lacksHistory && state.history.request != nil ? "the history" : nil
    }

    /// A gap is one row on the screen, but may stand for any number of rows.
    private func crossesGap(_ verb: Verb) -> Bool {
        var moved = state.cursor
        guard state.showsTree, state.tree.hasGaps, verb != .top, verb != .bottom, moved.move(verb) else { return false }
        let rows = min(state.selection, moved.selection)...max(state.selection, moved.selection)
        return state.tree[rows].contains(where: \.isGap)
    }
}
