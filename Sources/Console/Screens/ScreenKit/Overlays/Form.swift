import QuarterdeckModel
import QuarterdeckWidgets

/// The fields of a form, and what is done with them. Keys, answers and drawing are the same for every form (`Form`).
///
///     struct RenewalForm: FormContent {
///         let title = "Renew a lease", action = "renews it"
///         var time = FormField.figure("for", "30s", .duration(1_000...3_600_000))
///         var fields: [FieldPath] { [\.time] }
///         func submit(in model: inout Model) throws(Refusal) { model.send(Renewal(milliseconds: try time.number())) }
///     }
package protocol FormContent: Sendable {
    typealias FieldPath = WritableKeyPath<Self, FormField>

    var title: String { get }
    /// What Enter does: `adds it`.
    var action: String { get }
    /// All fields, from top to bottom.
    var fields: [FieldPath] { get }
    /// Fields without a meaning for the present choices. They are grey, and the keyboard skips them.
    var unused: [FieldPath] { get }
    /// The effect that the present values will have.
    func notes(_ model: Model) -> [[Span]]
    /// The keys that the fields select. Their summary is the first note.
    func typedKeys(in model: Model) -> TypedKeys?
    /// Sends what the fields ask for, or says which field is wrong. The form stays open until every request that this sends has succeeded.
    func submit(in model: inout Model) throws(Refusal)
    /// `y` submits instead of Enter: the form opens by Enter, which is easily pressed once more, and its act cannot be undone.
    var needsYes: Bool { get }
    /// Milliseconds until the form closes without an answer, since the screen below shows the progress. nil: it waits.
    var patience: Int64? { get }
}

extension FormContent {
    package var unused: [FieldPath] { [] }
    package func notes(_ model: Model) -> [[Span]] { [] }
    package func typedKeys(in model: Model) -> TypedKeys? { nil }
    package var needsYes: Bool { false }
    package var patience: Int64? { nil }

    package var values: [FormField] { fields.map { self[keyPath: $0] } }

    /// Places of the fields that can have the keyboard.
    var usable: [Int] {
        let unused = unused
        return fields.enumerated().filter { !unused.contains($0.element) }.map(\.offset)
    }

    package subscript(place: Int) -> FormField {
        get { self[keyPath: fields[place]] }
        set {
            let path = fields[place]
            self[keyPath: path] = newValue
        }
    }
}

/// An overlay that a form can open. If the user declines, the form returns with its text.
package protocol FormSequel: Overlay {
    var form: (any Overlay)? { get set }
}

package struct Refusal: Error {
    package var reason: String
    /// The label of the field with the mistake; nil: the form as a whole.
    package var field: String?
    /// The byte of the text that is wrong.
    package var offset: Int?

    package init(_ reason: String, in field: String? = nil, at offset: Int? = nil) { (self.reason, self.field, self.offset) = (reason, field, offset) }
}

package struct Form: Overlay {
    package private(set) var content: any FormContent
    private(set) var focus = 0
    /// Why the form is still open.
    package var problem: String?
    private var visited: Set<Int> = []
    private var sent: Set<RequestID> = []
    private var closesAt: Moment?

    /// - Parameters:
    ///   - start: the field that has the keyboard first; nil: the first one.
    ///   - problem: why the form is shown again.
    package init<Content: FormContent>(_ content: Content, at start: Content.FieldPath? = nil, problem: String? = nil) {
        self.content = content
        self.problem = problem
        let usable = content.usable, place = start.flatMap { content.fields.firstIndex(of: $0) }
        go(to: usable.first { $0 == place } ?? usable.first ?? 0)
    }

    package var isWaiting: Bool { !sent.isEmpty }
    func isWaiting(for request: RequestID) -> Bool { sent.contains(request) }

    package mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        if key.code == .escape { return false }
        if isWaiting { return true }
        if content.needsYes {
            switch key {
            case KeyPress("y"), KeyPress("Y"): return submit(in: &model)
            case KeyPress("n"), KeyPress("q"): return false
            case KeyPress(.enter), .control("s"): return true
            default: break
            }
        }
        if key.code == .enter { return enter(in: &model) }
        if key == .control("s") { return submit(in: &model) }
        if content[focus].handle(key) {
            problem = nil
            return true
        }
        switch (key.code, key.modifiers) {
        case (.down, _), (.tab, _), (.character("j"), []): move(1)
        case (.up, _), (.backTab, _), (.character("k"), []): move(-1)
        case (.pageDown, _): move(10)
        case (.pageUp, _): move(-10)
        // This key does not drop typed text.
        case (.character("q"), []): return content.values.contains(where: \.isTyped)
        case (.character(let character), []) where character.isASCII && character.isNumber: typeBelow(key)
        default: break
        }
        return true
    }

    private mutating func go(to place: Int) {
        focus = place
        visited.insert(place)
        content[place].focus()
    }

    /// Gives a field the keyboard, and chooses one of its options.
    mutating func choose(_ place: Int, option: Int? = nil) {
        guard !isWaiting, content.usable.contains(place) else { return }
        if place != focus { go(to: place) }
        guard let option else { return }
        content[place].choose(option: option)
        problem = nil
    }

    private mutating func move(_ step: Int) {
        let usable = content.usable, next = (usable.firstIndex(of: focus) ?? 0) + step
        if usable.count > 1 { go(to: usable[abs(step) == 1 ? (next + usable.count) % usable.count : min(max(0, next), usable.count - 1)]) }
    }

    /// A digit that is not one of the choices belongs to the text below.
    private mutating func typeBelow(_ key: KeyPress) {
        guard let next = content.usable.first(where: { $0 > focus }), content[next].isTyped else { return }
        go(to: next)
        _ = content[next].handle(key)
        problem = nil
    }

    /// Goes to the next field that is empty and was not visited yet. After the last one it submits the form.
    private mutating func enter(in model: inout Model) -> Bool {
        guard let next = content.usable.first(where: { $0 > focus && !visited.contains($0) && content[$0].isMissing }) else { return submit(in: &model) }
        problem = nil
        go(to: next)
        return true
    }

    package func typedPath(separator: UInt8?) -> String? {
        guard !isWaiting, content.usable.contains(focus) else { return nil }
        let field = content[focus]
        return field.typed.holdsKey || field.mayHoldKey ? field.typed.textToComplete : nil
    }

    package func typedKeys(in model: Model) -> TypedKeys? { content.typedKeys(in: model) }

    package mutating func paste(_ text: String) { if !isWaiting { problem = content[focus].insert(text) } }

    /// Returns false when the form is done.
    private mutating func submit(in model: inout Model) -> Bool {
        let before = model.console.requests
        problem = nil
        do throws(Refusal) { try content.submit(in: &model) } catch {
            show(error)
            return true
        }
        if var question = model.overlay as? any FormSequel {
            // "No" returns here.
            question.form = self
            model.overlay = question
            return false
        }
        return wait(for: model.console.requests.subtracting(before), at: model.now)
    }

    /// Returns false when there is nothing to wait for.
    package mutating func wait(for requests: Set<RequestID>, at now: Moment) -> Bool {
        if content.patience == 0 { return false }
        (sent, problem, closesAt) = (requests, nil, content.patience.map { now.later(by: .milliseconds($0)) })
        return isWaiting
    }

    package func isOver(at now: Moment) -> Bool { isWaiting && closesAt.map { $0 <= now } == true }

    private mutating func show(_ refusal: Refusal) {
        let place = content.usable.first { content[$0].label == refusal.field }
        problem = (place == nil || content.usable.count == 1 ? "" : "\(refusal.field ?? ""): ") + refusal.reason
        guard let place else { return }
        go(to: place)
        if let offset = refusal.offset { content[place].moveCursor(toByte: offset) }
    }

    package mutating func hear(_ result: CommandResult) -> Bool {
        guard sent.remove(result.request) != nil else { return true }
        if let reason = result.outcome.refusal { refuse(reason) }
        return isWaiting || problem != nil
    }

    mutating func refuse(_ reason: String) {
        problem = reason
        // A wrong password has to be typed again, since its text is not visible.
        let secrets = content.usable.filter { content[$0].isSecret }
        for place in secrets { content[place].clear() }
        if let first = secrets.first { go(to: first) }
    }
}

extension CommandResult.Outcome {
    /// Why a request was not carried out; nil: it was.
    package var refusal: String? {
        switch self {
        case .done: nil
        case .conflict: "refused: another client has changed it"
        case .noSpaceForGuard: "refused: the cluster has no space left"
        case .failed(let reason): reason
        case .unknown(let reason): "it may or may not have happened: \(reason)"
        }
    }
}
