import Base
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct CatalogueTests {
    /// What keys mean in each panel of each screen, with the way to it.
    static let places: [(key: KeyPress, panel: Panel, stack: [Context])] = Screens.all.flatMap { screen in
        screen.panels.map { panel in
            (KeyPress(Character(screen.id.keyLabel)), panel,
             screen.contexts.filter { $0.panels.isEmpty || $0.panels.contains(panel) } + [.everywhere, .course])
        }
    }

    static let stacks = places.map(\.stack) + [[.editor]] + places.map { $0.stack.dropLast() + [.lesson] }

    @Test(arguments: stacks)
    func noKeyMeansTwoThings(stack: [Context]) {
        var owners: [KeyPress: String] = [:]
        for entry in Catalogue.entries(in: stack) {
            for key in entry.keys {
                // F keys and letters may be shadowed nowhere: a hint must always be true.
                #expect(owners[key] == nil, "\(key.label) is \(owners[key] ?? "") and \(entry.name) in \(stack)")
                owners[key] = entry.name
            }
        }
    }

    /// `G` and `N` are vi's, and only move.
    @Test func capitalsChangeTheClusterAndNothingElseDoes() {
        for entry in Catalogue.entries {
            for key in entry.keys {
                guard case .character(let character) = key.code else { continue }
                if character.isUppercase, key.modifiers.isEmpty, character != "G", character != "N" { #expect(entry.changes, "\(entry.name) on \(character)") }
                if entry.changes { #expect(character.isUppercase || entry.verb == .own(OwnVerb(EditorVerb.save)), "\(entry.name) changes the cluster on \(key.label)") }
            }
        }
    }

    @Test func aVerbHasTheSameKeyEverywhere() {
        var keys: [String: [KeyPress]] = [:]
        for entry in Catalogue.entries {
            if let known = keys[entry.name] { #expect(known == entry.keys, "\(entry.name)") }
            keys[entry.name] = entry.keys
        }
    }

    @Test func everyActionIsInTheMenuOfItsPlace() {
        func check(_ session: Session, _ stack: [Context]) {
            #expect(session.model.contexts == stack)
            let names = session.model.localItems.map(\.completion)
            for entry in Catalogue.entries(in: stack) where entry.context != .everywhere {
                if entry.isOnlyTyped { continue }
                #expect(names.contains(entry.name), "\(entry.name) is not in the menu of \(stack)")
            }
        }
        for place in Self.places {
            let size = Size(columns: 120, rows: 36)
            // Only a selected key has a history.
            var session = place.panel == .history ? Scene.play(.keys, size) : Session(size)
            session.press(place.key)
            for _ in 0..<10 where session.model.panel != place.panel { session.press(.tab) }
            check(session, place.stack)
        }
        var editing = Session(Size(columns: 120, rows: 36))
        editing.press(KeyPress("2"))
        KeysScreen.act(in: &editing.model) { $0.openEditor(EditorState(key: Key("k"), base: nil)) }
        check(editing, [.editor])
    }

    @Test func aGreyedKeySaysWhy() {
        var session = Session(kind: .attached)
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("K"))
        #expect(session.screen.contains("only nodes that this console started can be stopped or isolated"))
        session.press(KeyPress("2"), KeyPress("U"))
        #expect(session.screen.contains("nothing to undo"))
        session.press(KeyPress("§"))
        #expect(session.screen.contains("§ does nothing here · ? shows all keys"))
    }

    @Test func theMenuFindsByWordsAndRunsWhatItShows() {
        var session = Session()
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress(":"))
        session.type("n2 kill")
        #expect(session.model.menuItems("n2 kill").first?.title == "kill n2")
        session.press(.enter)
        #expect(session.commands.contains { if case .addFault(_, .kill(0xfd42_2379_fda5_0e48), _) = $0 { true } else { false } })
        session.press(.control("p"))
        session.type("theme")
        session.press(.enter)
        #expect(session.consoleCommands.last == .useTheme("quarterdeck-dark"))
        session.press(KeyPress(":"))
        session.type("watch /app/")
        session.press(.enter)
        #expect(session.model.screen == .watch && session.model.watch.selected?.target == .prefix(Key("/app/")))
        #expect(session.model.menuItems("zzzzqq").isEmpty)
    }

    @Test func escNeverDropsTypedTextWithoutAsking() {
        var session = Session()
        session.press(KeyPress("2"))
        session.wait()
        session.press(KeyPress("A"))
        session.type("new\n")
        #expect(session.model.keys.editor?.key == Key("/new") || session.model.keys.editor?.key == Key("new"))
        session.type("text")
        session.press(.escape)
        #expect(session.model.keys.editor != nil)
        #expect(session.screen.contains("Discard this edit?"))
        session.press(.escape)
        #expect(session.model.keys.editor?.text.text == "text")
        session.press(KeyPress(.escape), KeyPress("y"))
        #expect(session.model.keys.editor == nil)
    }

    @Test func thePaletteLeadsToASplitVoteOnThreeNodes() {
        var session = Scene.play(.electionsReplaced, Size(columns: 120, rows: 36))
        session.tell(.scenarios([ScenarioSummary(name: "split-vote", title: "A split vote", description: "")]))
        session.type("1:split vote\n")
        #expect(session.screen.contains("Start the lesson?"), "\(session.screen)")
        session.type("y")
        #expect(session.commands.last == .lesson(.open("11-experiments")))
    }
}
