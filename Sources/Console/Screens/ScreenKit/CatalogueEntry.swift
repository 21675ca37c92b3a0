import QuarterdeckWidgets

package enum Verb: Hashable, Sendable {
    case view(ViewID)
    case up, down, left, right, top, bottom, halfUp, halfDown, pageUp, pageDown
    case nextPanel, previousPanel, open, back, goBack, lastView
    case reverse, copyRow
    case filter, palette, help, enlarge, shrink
    case refresh, redraw, suspend, saveScreen, quit
    /// On the selected node, from every screen that lists nodes.
    case kill, restart, pause, isolate, lead, copyEndpoint
    case workload, workloadSettings, healAll
    case shop
    case replay(ReplayVerb)
    case lesson(LessonVerb)
    case own(OwnVerb)
}

package enum ReplayVerb: Hashable, Sendable {
    case playPause, back, forward, backMinute, forwardMinute, slower, faster, previousEvent, nextEvent, previousElection, nextElection, time, present
}

package enum LessonVerb: Hashable, Sendable { case next, back, again, text, learn }

/// The actions of one screen, as an enumeration in its folder.
package protocol ScreenVerb: Hashable, Sendable {}

package struct OwnVerb: Hashable, Sendable {
    package let verb: any ScreenVerb
    package init(_ verb: some ScreenVerb) { self.verb = verb }
    package static func == (a: OwnVerb, b: OwnVerb) -> Bool { AnyHashable(a.verb) == AnyHashable(b.verb) }
    package func hash(into hasher: inout Hasher) { hasher.combine(AnyHashable(verb)) }
}

extension ScreenVerb {
    /// The row of the catalogue for this action.
    package static func row(_ verb: Self, _ name: String, _ context: Context, _ key: KeyPress, _ hint: String?, _ help: String, rank: Int = 50) -> CatalogueEntry {
        CatalogueEntry(.own(OwnVerb(verb)), name, context, key, hint, help, rank: rank)
    }
}

package struct CatalogueEntry: Sendable {
    package var verb: Verb
    /// The name in configuration and palette: `kill-node`.
    package var name: String
    package var context: Context
    package var keys: [KeyPress]
    /// One or two words for the hints line; nil: not hinted.
    package var hint: String?
    /// Explains the action in help and palette.
    package var help: String
    /// Hints with small numbers stay longest.
    package var rank: Int
    /// Changes the cluster's data or nodes: off in read-only mode.
    package var changes: Bool
    package var section: HelpSection

    package init(
        verb: Verb, name: String, context: Context, keys: [KeyPress], hint: String? = nil, help: String, rank: Int,
        changes: Bool, section: HelpSection
    ) {
        self.verb = verb
        self.name = name
        self.context = context
        self.keys = keys
        self.hint = hint
        self.help = help
        self.rank = rank
        self.changes = changes
        self.section = section
    }
}

extension CatalogueEntry {
    /// A row of a screen. A capital letter changes the cluster, except for G and N, which move. So does ^S in the editor.
    package init(_ verb: Verb, _ name: String, _ context: Context, _ key: KeyPress, _ hint: String?, _ help: String, rank: Int = 50) {
        let isCapital = if case .character(let character) = key.code { character.isUppercase && !"GN".contains(character) } else { false }, changes = isCapital || key == .control("s")
        self.init(verb: verb, name: name, context: context, keys: [key], hint: hint, help: help, rank: rank, changes: changes, section: changes ? .cluster : .look)
    }
}

extension CatalogueEntry {
    package static func copyRow(in context: Context) -> CatalogueEntry {
        CatalogueEntry(.copyRow, "copy-row", context, "y", nil, "copy the selected row as text")
    }
}

package enum HelpSection: String, CaseIterable, Hashable, Sendable {
    case cluster = "CAPITALS CHANGE THE CLUSTER", look = "LOOK", move = "MOVE", chrome = "CONSOLE"
}

extension CatalogueEntry {
    /// The actions of all screens.
    package static let shared: [CatalogueEntry] = {
        var list: [CatalogueEntry] = []
        func add(_ verb: Verb, _ name: String, _ keys: [KeyPress], hint: String? = nil, _ help: String, rank: Int = 50, _ section: HelpSection) {
            list.append(CatalogueEntry(verb: verb, name: name, context: .everywhere, keys: keys, hint: hint, help: help, rank: rank, changes: false, section: section))
        }
        for view in ViewID.allCases {
            add(.view(view), "view-\(view.title.lowercased())", view.keyLabel.map { KeyPress($0) }, "go to \(view.title)", .move)
        }
        add(.down, "down", [KeyPress("j"), KeyPress(.down)], "next row", .move)
        add(.up, "up", [KeyPress("k"), KeyPress(.up)], "row above", .move)
        add(.left, "left", [KeyPress("h"), KeyPress(.left)], "close, or left", .move)
        add(.right, "right", [KeyPress("l"), KeyPress(.right)], "open, or right", .move)
        add(.top, "top", [KeyPress("g"), KeyPress(.home)], "first row", .move)
        add(.bottom, "bottom", [KeyPress("G"), KeyPress(.end)], "last row", .move)
        add(.halfDown, "half-page-down", [.control("d")], "half a page down", .move)
        add(.halfUp, "half-page-up", [.control("u")], "half a page up", .move)
        add(.pageDown, "page-down", [KeyPress(.pageDown)], "a page down", .move)
        add(.pageUp, "page-up", [KeyPress(.pageUp)], "a page up", .move)
        add(.nextPanel, "next-panel", [KeyPress(.tab)], "next panel", rank: 60, .move)
        add(.previousPanel, "previous-panel", [KeyPress(.backTab)], "previous panel", .move)
        add(.lastView, "last-view", [KeyPress("-")], "the view before", .move)
        add(.back, "back", [KeyPress(.escape)], "one step back", .move)
        add(.filter, "filter", [KeyPress("/")], hint: "filter", "filter the list", rank: 19, .look)
        add(.enlarge, "enlarge", [KeyPress("+")], hint: "enlarge", "the focused panel fills the screen", rank: 70, .look)
        add(.shrink, "shrink", [KeyPress("_")], "all panels again", .look)
        add(.palette, "command", [KeyPress(":"), .control("p")], hint: "command", "any action by name", rank: 5, .chrome)
        add(.help, "help", [KeyPress("?")], hint: "help", "what keys do and words mean", rank: 4, .chrome)
        add(.refresh, "refresh", [KeyPress(.function(5))], "ask the cluster now", .chrome)
        add(.redraw, "redraw", [.control("l")], "paint the screen again", .chrome)
        add(.saveScreen, "save-screen", [.control("s")], "save the screen as text", .chrome)
        add(.suspend, "suspend", [.control("z")], "to the shell; fg comes back", .chrome)
        add(.goBack, "quit-view", [KeyPress("q")], "back; from the Overview: quit", .chrome)
        add(.quit, "quit", [.control("c")], "quit (asks)", .chrome)
        return list
    }()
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

extension KeyPress {
    private static let signs: [Code: String] = [
        .character(" "): "space", .enter: "↵", .escape: "Esc", .tab: "Tab", .backTab: "S-Tab", .backspace: "⌫", .delete: "Del", .insert: "Ins",
        .up: "↑", .down: "↓", .left: "←", .right: "→", .home: "Home", .end: "End", .pageUp: "PgUp", .pageDown: "PgDn",
    ]
    /// For terminals that do not have the signs.
    private static let words: [Code: String] = [.enter: "Enter", .up: "Up", .down: "Down", .left: "Left", .right: "Right"]

    /// As hints and help write it: `^s`, `↵`, `Tab`, `K`.
    package var label: String {
        let sign = switch code {
        case .character(let character): KeyPress.signs[code] ?? String(character)
        case .function(let number): "F\(number)"
        default: KeyPress.signs[code] ?? ""
        }
        if modifiers == .shift { return "S-" + sign }
        return (modifiers.contains(.control) ? "^" : modifiers.contains(.alt) ? "M-" : "") + sign
    }

    package func label(_ glyphs: GlyphSet) -> String {
        glyphs == .unicode ? label : KeyPress.words[code].map { (modifiers == .shift ? "S-" : "") + $0 } ?? label
    }
}
