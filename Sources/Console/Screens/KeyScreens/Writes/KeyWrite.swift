import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

/// A write of keys on its way from a key press to the cluster. Every action that writes keys starts one.
struct KeyWrite: Sendable {
    /// The state of the console that the write ends.
    enum Origin: Hashable, Sendable {
        case action
        case editor
        /// The text of several keys.
        case text
        case marks
        case undo(RequestID)
    }

    var intent: KeyIntent
    var origin = Origin.action
    /// The name that the user must type to confirm it.
    var proof: String?
    /// The revisions at which the user chose the keys.
    var listed = ListedRevisions()
    /// A fact for the review.
    var note: String?
    /// The ways in which the keys differ from the list on the screen.
    var warnings: [String] = []
    /// For an undo: the write that it takes back.
    var undoneTitle = ""

    init(_ intent: KeyIntent, from origin: Origin = .action) {
        self.intent = intent
        self.origin = origin
    }

    init(_ edit: KeyEdit, from origin: Origin = .action) { self.init(.edits(ChangeSet("put", [edit])), from: origin) }

    var undoneEntry: RequestID? { if case .undo(let entry) = origin { entry } else { nil } }

    /// The change set without a read. nil: it needs one.
    /// - Parameter source: the keys of the intent's source, as they are on the screen.
    fileprivate func draft(from source: [KeyValue]) -> ChangeSet? {
        guard var set = try? intent.draft(from: KeyListing(source)), set.transactionCount <= 1 else { return nil }
        set.checkValues()
        set.markConflicts(since: listed)
        return set
    }

    /// Whether the review would show something that the user may not expect.
    fileprivate func hasDoubt(_ set: ChangeSet) -> Bool {
        if set.goesPastKubernetes || set.edits.contains(where: { $0.problem != nil }) { return true }
        if case .attach = intent { return false }
        return set.grant != nil || set.edits.contains(where: \.losesLease)
    }

    /// Clears the state that the write came from: it is written, or nothing is left to write.
    func end(_ request: RequestID?, in model: inout Model) {
        if let undoneEntry { model.console.undo.passOver(undoneEntry) }
        KeysScreen.act(in: &model) { screen in
            switch origin {
            // Another key may be in the editor by now.
            case .editor: if screen.state.editor?.savingRequest == request { screen.state.editor = nil }
            case .text: (screen.state.edited, screen.state.marks) = (nil, [])
            case .marks: screen.state.marks = []
            case .action, .undo: break
            }
        }
    }
}

extension ChangeSet {
    var goesPastKubernetes: Bool {
        edits.contains { edit in
            edit.key.bytes.starts(with: RegistryKey.prefix) && edit.value == nil
                || edit.seen.flatMap { StoredObject($0.value) } != nil
        }
    }
}

extension Model {
    /// Writes a small change at once. With a doubt, in ASK mode and in a small window, the review comes first.
    mutating func start(_ write: KeyWrite, seeing source: [KeyValue] = []) {
        guard mode != .ask, !confirmsChanges, !console.hasOldDraft, let set = write.draft(from: source),
            !write.hasDoubt(set)
        else {
            // An undo may be old, so its review shows the keys as they are now.
            return review(write, seeing: write.undoneEntry == nil ? source : nil)
        }
        send(set, of: write)
    }

    /// Opens the review. It has the keyboard while the keys are read.
    /// - Parameter source: with these keys, the review needs no read.
    mutating func review(_ write: KeyWrite, seeing source: [KeyValue]? = nil) {
        var write = write
        if !asksForProof { write.proof = nil }
        var review = Review(write)
        let source = console.hasOldDraft ? nil : source
        if let set = source.flatMap(write.draft) { review.show(set) } else { review.read(in: &self) }
        (overlay, console.toast) = (review, nil)
    }

    @discardableResult
    mutating func send(_ set: ChangeSet, of write: KeyWrite) -> RequestID? {
        let request = send(WriteKeys(write: write, set: set, inputCount: console.inputCount))
        if write.origin == .editor { KeysScreen.act(in: &self) { $0.state.editor?.sent(request) } }
        return request
    }
}

extension ConsoleUser {
    /// For a screen: the write starts when the screen has finished with its key press.
    mutating func write(_ write: KeyWrite) { afterwards { $0.start(write) } }

    mutating func ask(toWrite write: KeyWrite, seeing source: [KeyValue]? = nil) {
        afterwards { $0.review(write, seeing: source) }
    }
}
