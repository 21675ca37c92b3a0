import QuarterdeckModel
import QuarterdeckWidgets

/// A command with an answer. Each kind is a type that has the command, the receipt and the steps that follow.
package protocol Request: Sendable {
    /// Names it while it is under way, and in its failure: `put`.
    var verb: String { get }
    /// The entry of the undo history that this request takes back.
    var reverts: RequestID? { get }
    func command(_ id: RequestID) -> Command
    func done(_ answer: Answer, in model: inout Model)
    /// Handles every outcome. The default calls `done`, `failed` or `unknown`.
    func ended(_ result: CommandResult, wasUnanswered: Bool, in model: inout Model)
    func failed(_ message: String, in model: inout Model)
    /// No answer yet. The write may still be carried out, and one of the other functions is called later.
    func unanswered(_ reason: String, in model: inout Model)
    /// It cannot be found out whether the write was carried out.
    func unknown(_ message: String, in model: inout Model)
}

extension Request {
    package var reverts: RequestID? { nil }

    package func ended(_ result: CommandResult, wasUnanswered: Bool, in model: inout Model) {
        switch result.outcome {
        case .done(let revision, let detail):
            done(Answer(result: result, revision: revision, detail: detail, isFound: wasUnanswered), in: &model)
        case .unknown(let message): unknown(message, in: &model)
        case .failed, .conflict, .noSpaceForGuard: failed(result.outcome.refusal ?? "", in: &model)
        }
    }

    package func failed(_ message: String, in model: inout Model) { model.say("\(verb) failed: \(message)", .bad) }
    package func unanswered(_ reason: String, in model: inout Model) {}
    package func unknown(_ message: String, in model: inout Model) { model.say("\(verb): may or may not have happened: \(message)", .bad) }
}

/// The answer to a request that succeeded.
package struct Answer: Sendable {
    package var result: CommandResult
    package var revision: Revision?
    package var detail: String?
    /// The answer was lost, and the cluster shows that it was carried out.
    var isFound = false

    package init(result: CommandResult, revision: Revision?, detail: String?, isFound: Bool = false) {
        (self.result, self.revision, self.detail, self.isFound) = (result, revision, detail, isFound)
    }

    /// `1.9ms`
    package var took: String { isFound ? "after all" : Format.milliseconds(result.durationMicroseconds) + " ms" }
    /// ` 1.9ms rev 48,213`, for the end of a receipt.
    package var receipt: String { " \(took)" + (revision.map { " rev \(Format.count($0))" } ?? "") }
}

package struct PendingRequest: Sendable {
    package var id: RequestID
    package var request: any Request
    package var since: Moment
    /// The screen that was shown.
    package var screen: ViewID
    /// The command, if it changes keys, leases, users or roles.
    package var dataCommand: ClusterCommand?
    /// The runtime is finding out whether it was carried out.
    package var isUnanswered = false
    /// The number of keys that a write of several transactions has changed so far.
    package var keyCount = 0

    package func text(at now: Moment) -> (text: String, slot: Slot) {
        let age = Format.age(now.since(since))
        if keyCount > 0, !isUnanswered { return ("\(request.verb)… \(Format.count(keyCount)) keys so far", .dim) }
        return isUnanswered ? ("\(request.verb): no answer yet, it may still happen · looking for \(age)", .warn) : ("\(request.verb)… \(age)", .dim)
    }
}

/// A request that only leaves a receipt.
package struct Errand: Request {
    package var verb: String
    package var make: @Sendable (RequestID) -> Command
    package var receipt: @Sendable (Answer) -> (text: String, slot: Slot)

    /// - Parameter receipt: shown unless the runtime returns a detail.
    package init(_ verb: String, receipt: String, _ slot: Slot = .ok, _ make: @escaping @Sendable (RequestID) -> ClusterCommand) {
        self.init(verb, make) { ($0.detail ?? receipt, slot) }
    }

    package init(_ verb: String, _ make: @escaping @Sendable (RequestID) -> ClusterCommand, receipt: @escaping @Sendable (Answer) -> (text: String, slot: Slot)) {
        self.verb = verb
        self.make = { .cluster(make($0)) }
        self.receipt = receipt
    }

    package init(_ verb: String, receipt: String, _ slot: Slot = .ok, console make: @escaping @Sendable (RequestID) -> ConsoleCommand) {
        self.verb = verb
        self.make = { .console(make($0)) }
        self.receipt = { ($0.detail ?? receipt, slot) }
    }

    package func command(_ id: RequestID) -> Command { make(id) }

    package func done(_ answer: Answer, in model: inout Model) {
        let (text, slot) = receipt(answer)
        model.say(text, slot)
    }

    /// - Parameter what: names the text in the receipt.
    package static func copy(_ text: String, named what: String? = nil) -> Errand {
        Errand("copy", receipt: "copied \(what ?? text)", .dim, console: { .copyToClipboard($0, text) })
    }

    package static func export(_ what: String, to path: String, _ content: [UInt8]) -> Errand {
        Errand("export", receipt: "exported \(what)", console: { .export($0, path: path, content: content) })
    }
}

extension Model {
    package mutating func receive(_ result: CommandResult) {
        guard let index = console.pending.firstIndex(where: { $0.id == result.request }) else { return }
        let pending = console.pending.remove(at: index), request = pending.request
        console.undo.ended(pending, with: result)
        let isOfForm = (overlay as? Form)?.isWaiting(for: result.request) == true
        if isOfForm { console.toast = nil }
        // First, so that an overlay that the answer opens stays.
        if var top = overlay { overlay = top.hear(result) ? top : nil }
        request.ended(result, wasUnanswered: pending.isUnanswered, in: &self)
        // The request explains a refusal better than the server.
        if isOfForm, result.outcome.refusal != nil, var form = overlay as? Form, let reason = console.toast?.text {
            let start = "\(request.verb) failed: "
            form.refuse(reason.hasPrefix(start) ? String(reason.dropFirst(start.count)) : reason)
            overlay = form
        }
        followUp()
    }

    package mutating func receive(progress id: RequestID, keyCount: Int) {
        guard let index = console.pending.firstIndex(where: { $0.id == id }) else { return }
        console.pending[index].keyCount = keyCount
        console.pending[index].isUnanswered = false
    }

    package mutating func receive(unanswered id: RequestID, _ reason: String) {
        guard let index = console.pending.firstIndex(where: { $0.id == id }) else { return }
        console.pending[index].isUnanswered = true
        // An older message would hide it.
        console.toast = nil
        console.pending[index].request.unanswered(reason, in: &self)
    }
}
