import Base
import QuarterdeckModel
import QuarterdeckScreenKit

struct ComparisonForm: FormContent {
    let title = "Compare with", action = "compares"
    var other = FormField.text(
        "with",
        hint:
            "another directory (/config/staging/), a revision (48102, -500), a time (20m, 14:05), "
            + "a snapshot file, or another cluster by name or endpoints"
    )
    var scope: FormField
    /// The selected directory, or the one around the selected key.
    private let own: Key
    var fields: [FieldPath] { own.bytes.isEmpty ? [\.other] : [\.other, \.scope] }

    init(directory: Key, isSelected: Bool) {
        own = directory
        other.mayHoldKey = true
        let name: String = "in " + Format.fittedTail(Format.text(directory), 40)
        let hint: String = "Another directory is always compared with the selected one."
        scope = .choice("keys", [.init(name), .init("all")], isSelected ? 0 : 1, hint: hint)
    }

    /// The text may also be a file or a cluster. So without a final separator, the tree must have such a directory.
    private func directory(named text: String, _ state: KeysState) -> Key? {
        guard let separator = state.separator, text.utf8.contains(separator), !text.contains("://"),
            let path = try? Key(typed: text)
        else { return nil }
        let place = TypedPlace(path: path, separator: separator)
        return place.isPrefix || state.hasKeys(below: place.directory) ? place.directory : nil
    }

    func typedKeys(in model: Model) -> TypedKeys? {
        directory(named: other.text.trimmed, model.screens[KeysScreen.self]).map { TypedPlace.prefix($0).typedKeys }
    }

    func submit(in model: inout Model) throws(Refusal) {
        let place = other.text.trimmed
        if place.isEmpty { throw other.refusal("nothing is named") }
        if let directory = directory(named: place, model.screens[KeysScreen.self]) {
            if directory == own { throw other.refusal("this is the selected directory") }
            if directory.hasPrefix(own) || own.hasPrefix(directory) {
                throw other.refusal("one directory contains the other: select the directory to compare first")
            }
            return KeysScreen.act(in: &model) { $0.compare(own, with: directory) }
        }
        let prefix: Key = scope.choice == 0 ? own : Key([])
        var phrase: PastPhrase?
        // A file or a cluster may have a name such as 20240102.
        if PastPhrase.question(place) == nil {
            do { phrase = try PastPhrase.recognize(place, now: model.now, zone: model.timeZone) } catch {
                throw other.refusal(error.description)
            }
        }
        guard let phrase else {
            let name = place.split(separator: "/").last.map(String.init) ?? place
            return KeysScreen.act(in: &model) { $0.compare(prefix, with: .place(place), name) }
        }
        if phrase == .now { throw other.refusal("this is the current revision") }
        if case .back = phrase, model.cluster.revision == nil { throw other.refusal("the revision is not known yet") }
        if case .revision(let revision) = phrase, let reason = KeysScreen.seen(in: model).loss(of: revision) {
            throw other.refusal(reason)
        }
        KeysScreen.act(in: &model) { screen in
            screen.find(phrase, "compare") { screen, past in
                if let reason = screen.loss(of: past.revision) { return screen.say(reason, .warn) }
                screen.compare(prefix, with: .revision(past.revision), past.name)
            }
        }
    }
}
