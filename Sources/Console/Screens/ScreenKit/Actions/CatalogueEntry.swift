import QuarterdeckWidgets

/// One action, with all facts about it. The keys, the footer, the menu and the manual's table read it.
package struct CatalogueEntry: Sendable {
    package enum Change: Sendable {
        case nothing
        /// The cluster's data or nodes. Read-only mode refuses the action.
        case cluster
        /// The selected node, program or row, without a form or a question. The menu asks if that is not in sight.
        case selection
    }

    package var verb: Verb
    /// Its name in the menu, such as `kill-node`, which never changes.
    package var name: String
    /// Several views may offer one action under their own names. This is the name that they share.
    package var commonName: String
    package var title: String
    package var explanation: String
    /// Other ways to ask for it. One that is typed in full runs the action without a question, so each must mean it.
    package var phrases: [String]
    package var context: Context
    package var keys: [KeyPress]
    /// One or two words for the footer. Blanks at its end keep room for a longer hint of the screen.
    package var hint: String?
    /// The hint of a narrow screen.
    package var shortHint: String?
    /// Its places in the footer and in the menu. The smallest comes first.
    package var rank: Int
    package var menuRank: Int
    package var group: ActionGroup
    package var change: Change
    /// The states of a toggle or a cycle that phrases can ask for.
    package var states: [ActionState]
    /// Several presses may be needed to reach a state.
    package var isCycle: Bool
    /// The state that the user has asked for. nil: the next one, as for its key.
    package var wanted: ActionState?
    fileprivate var check: @Sendable (ActionScope) -> Obstacle?

    package var changes: Bool { change != .nothing }
    /// The menu has it only for typed words: it repeats a key without the selection, or belongs to no view.
    package var isOnlyTyped: Bool { keys.isEmpty && (verb != verb.nodeAct || context.screen == nil) }
    package var isUndo: Bool { commonName == "undo" }

    package var isMove: Bool {
        [.up, .down, .left, .right, .top, .bottom, .halfUp, .halfDown, .pageUp, .pageDown].contains(verb)
    }

    /// nil: it can be done now.
    package func obstacle(in scope: ActionScope) -> Obstacle? {
        if let obstacle = (changes ? scope.model.readOnlyObstacle : nil) ?? check(scope) { return obstacle }
        guard let wanted, wanted.holds(scope) else { return nil }
        return Obstacle(wanted.fact.contains(" not ") ? wanted.fact : "\(wanted.fact) already")
    }

    package func obstacle(in model: Model) -> Obstacle? { obstacle(in: ActionScope(model)) }

    static func split(_ lists: [String]) -> [String] {
        lists.flatMap { $0.split(separator: ",") }.map { String($0.drop { $0 == " " }) }
    }
}

extension ActionHost {
    package typealias Check = @Sendable (Self) -> Obstacle?

    /// Declares an action. Its key is a capital letter if it changes the cluster.
    /// - Parameters:
    ///   - alias: this view's own name for an action that other views have, too.
    ///   - phrases: separated by commas. Those that ask for a state belong to `states`.
    ///   - group: nil: it follows from the context and from `changes`.
    package static func action(
        _ verb: some ActionVerb, _ name: String, alias: String? = nil, _ title: String, _ explanation: String,
        phrases: String..., keys: [KeyPress], in context: Context = .everywhere, hint: String? = nil,
        shortHint: String? = nil, rank: Int = 50, menu: Int = 99, group: ActionGroup? = nil,
        changes: CatalogueEntry.Change = .nothing,
        obstacle: @escaping Check = { _ in nil }, states: ActionStates<Self> = ActionStates()
    ) -> CatalogueEntry {
        let verb = verb.asVerb
        let list = states.list(titles: [title, name])
        return CatalogueEntry(
            verb: verb, name: alias ?? name, commonName: name, title: title, explanation: explanation,
            phrases: CatalogueEntry.split(phrases) + list.flatMap(\.phrases), context: context, keys: keys, hint: hint,
            shortHint: shortHint ?? hint, rank: rank, menuRank: menu,
            group: group ?? ActionGroup(context: context, change: changes), change: changes, states: list,
            isCycle: states.isCycle,
            check: { scope in
                read(in: scope) { host in
                    // The data that the action waits for may remove the obstacle.
                    obstacle(host).flatMap { $0.kind == .passing && host.awaited(by: verb) != nil ? nil : $0 }
                }
            })
    }
}

extension [CatalogueEntry] {
    /// The action of a key. Earlier contexts take precedence.
    package func entry(for key: KeyPress, in contexts: [Context]) -> CatalogueEntry? {
        for context in contexts {
            if let entry = first(where: { $0.context == context && $0.keys.contains(key) }) { return entry }
        }
        return nil
    }
}
