import Client
import QuarterdeckConnections
import QuarterdeckSystem
import Synchronization

/// One look at the cluster, for everybody who asks while it goes on.
final class Round: Sendable {
    private struct State {
        var answers: [Visit] = []
        /// What all of them come to; nil: it goes on.
        var text: String?
    }

    /// Those that will answer, or not.
    let expected: [Endpoint]
    private let state = Mutex(State())
    private let ended = Latch()

    init(_ expected: [Endpoint]) { self.expected = expected }

    /// nil: it goes on.
    var text: String? { state.withLock { $0.text } }

    /// A later answer of the same endpoint replaces the earlier one.
    func receive(_ answer: Visit) {
        state.withLock { $0.answers = $0.answers.filter { $0.endpoint != answer.endpoint } + [answer] }
    }

    func end(_ text: String) {
        state.withLock { $0.text = text }
        ended.open()
    }

    /// Returns when it is over, or after this time.
    func wait(_ limit: Duration) async { await ended.wait(within: limit) }

    /// Who has not answered yet has not answered.
    var answers: [Visit] {
        let answers = state.withLock { $0.answers }
        let missing = expected.filter { endpoint in !answers.contains { $0.endpoint == endpoint } }
        return answers + missing.map { Visit($0, .failure(MemberSilence(.unanswered, "no answer in time"))) }
    }
}
