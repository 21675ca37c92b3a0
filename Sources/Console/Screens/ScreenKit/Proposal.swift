import QuarterdeckModel
import QuarterdeckWidgets

extension ConsoleUser {
    /// Sends the request of a key or a form. In ASK mode, a question comes first.
    /// - Returns: nil if nothing was sent yet.
    @discardableResult
    package mutating func propose(_ request: some Request & Question) -> RequestID? {
        guard mode == .ask else { return send(request) }
        overlay = Confirmation(request)
        return nil
    }
}

extension Request {
    /// The etcdctl line that does the same, for the end of a question.
    package var sameByHand: [Span] { command(RequestID(number: 0)).change?.etcdctl(nil).map { [Span($0, .faint)] } ?? [] }
}

extension Question where Self: Request {
    package func confirmed(in model: inout Model) { model.send(self) }
}
