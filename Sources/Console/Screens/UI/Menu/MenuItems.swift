import QuarterdeckClusterScreens
import QuarterdeckFailoverScreens
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

typealias MenuGroup = (group: ActionGroup, items: [MenuItem])

/// The rows of the menu.
extension Model {
    /// The other actions of all views are found by typing.
    private static let basicVerbs: [Verb] = [.filter, .healAll, .nextPanel, .enlarge, .refresh, .goBack]

    /// The actions for the selected thing, the most used first.
    var localItems: [MenuItem] { localRows.map(\.item) }

    /// The same actions under their headings. The group of the most used action comes first.
    var localGroups: [MenuGroup] {
        let rows = localRows
        // A heading for one action is not worth its row.
        let regrouped = rows.map { row -> (item: MenuItem, group: ActionGroup) in
            let isAlone = rows.count { $0.group == row.group } == 1 && row.group != rows[0].group
            return (row.item, isAlone ? .general : row.group)
        }
        let last: [ActionGroup] = [.general, .unavailable]
        var order: [ActionGroup] = []
        for group in regrouped.map(\.group) where !order.contains(group) && !last.contains(group) {
            order.append(group)
        }
        let groups = (order + last).map { group -> MenuGroup in
            (group, regrouped.filter { $0.group == group }.map(\.item))
        }
        return groups.filter { !$0.items.isEmpty }
    }

    private var localRows: [(item: MenuItem, group: ActionGroup)] {
        let scope = ActionScope(self)
        let keyless = Catalogue.entries(in: contexts).filter { $0.keys.isEmpty && !$0.isOnlyTyped }
        var entries = (activeEntries + keyless).filter {
            $0.context != .everywhere || Self.basicVerbs.contains($0.verb)
        }
        .sorted { $0.menuRank < $1.menuRank }
        if let search = entries.firstIndex(where: { $0.verb == .filter }) {
            let entry = entries.remove(at: search)
            if entry.obstacle(in: scope) == nil { entries.insert(entry, at: min(1, entries.count)) }
        }
        let rows = entries.map { entry -> (item: MenuItem, group: ActionGroup) in
            let item = item(for: entry, in: scope)
            return (item, item.obstacle?.kind == .lasting ? .unavailable : entry.group)
        }
        return rows.filter { $0.group != .unavailable } + rows.filter { $0.group == .unavailable }
    }

    var viewItems: [MenuItem] {
        let scope = ActionScope(self)
        let views = contexts.contains(.everywhere) ? ViewID.allCases.filter { $0 != screen } : []
        return views.compactMap { Catalogue.entry(for: $0) }.map { item(for: $0, in: scope) }
    }

    func item(for entry: CatalogueEntry, in scope: ActionScope) -> MenuItem {
        let view = entry.context.screen.flatMap { $0 == screen ? nil : $0 }
        let obstacle = view.flatMap(obstacle(toSeeing:)) ?? entry.obstacle(in: scope)
        var item = MenuItem(
            title: entry.title, detail: entry.explanation, key: entry.keys.first?.label(glyphs) ?? "",
            completion: entry.name, obstacle: obstacle, changes: entry.changes, explainsItself: true
        ) { model in
            if !model.contexts.contains(entry.context) {
                if let view = entry.context.screen, !model.enter(view) { return }
                if let panel = entry.context.panels.first { model.panel = panel }
                model.settle()
            }
            model.perform(entry)
        }
        item.view = view
        if entry.isUndo, let last = console.undo.last {
            item.detail = "Undo: " + last.action(nameColumns: 50)
        }
        return item
    }

    /// Enter copies the command line.
    static func item(for job: ShellJob) -> MenuItem {
        MenuItem(title: job.title, detail: "In a shell: \(job.line)", key: "shell", completion: job.name) {
            $0.send(.copy(job.line))
        }
    }

    /// The rows that are not in the catalogue, because they depend on the session or have no key.
    var sessionItems: [MenuItem] {
        generalItems + faultItems + settingItems + orderItems + clusterItems + lessonItems + electionItems
    }

    func nodeItems(of member: MemberState) -> [MenuItem] {
        let verbs: [(Verb, String, [String])] = [
            (.kill, "kill", []), (.restart, "restart", ["reboot"]), (.pause, "pause", ["freeze"]),
            (.isolate, "isolate", ["disconnect", "partition"]),
            (.lead, "lead", ["make leader", "move leader", "transfer leader"]),
            (.pause, "resume", ["unpause", "unfreeze"]), (.isolate, "reconnect", ["rejoin"]),
        ]
        var selecting = self
        guard selecting.choose(member.id) else { return [] }
        let scope = ActionScope(selecting)
        return verbs.compactMap { verb, word, others in
            guard var entry = Catalogue.entries.first(where: { $0.verb == verb }) else { return nil }
            entry.wanted = ["resume", "reconnect"].contains(word) ? entry.states.last : entry.states.first
            let title = "\(word) \(member.name)"
            let detail = entry.explanation.replacing(
                #/the selected node(, or else the leader,|, or else [a-z ]+)?/#, with: member.name)
            var item = MenuItem(
                title: title, detail: detail,
                key: entry.keys[0].label, completion: title, obstacle: entry.obstacle(in: scope), changes: true
            ) { model in
                if model.enter(.overview) { model.perform(verb, on: member) }
            }
            item.phrases = (others + [word + " node"]).map { "\($0) \(member.name)" }
            return item
        }
    }

    private var generalItems: [MenuItem] {
        var search = searchItem("")
        search.phrases = ["search values", "search prefix", "filter keys", "search regex"]
        var glossary = MenuItem(title: "Glossary", detail: "Explain the words on this screen.", completion: "glossary")
        {
            $0.overlay = GlossaryPage(over: $0)
        }
        glossary.phrases = ["explain", "legend", "symbols", "definitions"]
        return [search, glossary]
    }

    private var settingItems: [MenuItem] {
        let themes = themeNames.map { name -> MenuItem in
            let detail = name == theme.name ? "This colour theme is in use." : "Switch to this colour theme."
            var item = MenuItem(title: "theme \(name)", detail: detail, completion: "theme \(name)") {
                $0.ask(.useTheme(name))
            }
            let shade = name.split(separator: "-").last ?? ""
            item.phrases = ["theme", "change theme", "colour scheme", "colorscheme", "skin", "\(shade) mode"]
            return item
        }
        let separators = ["/", ".", ":"].map { label -> MenuItem in
            let title = "separator \(label)"
            return MenuItem(title: title, detail: "Split key names into directories at this sign.", completion: title) {
                $0.enter(.keys)
                KeysScreen.act(in: &$0) { $0.use(separator: label.utf8.first) }
            }
        }
        return themes + separators
    }
}
