import QuarterdeckModel
import Synchronization

/// The person who reads a lesson or scenario: the page on the screen, and the keys that turn it.
package final class LessonReader: Sendable {
    private struct State {
        var page: LessonPage
        /// The page is not shown: its steps only prepare a later one.
        var isHidden = false
        var key: LessonControl?
        var waiter: CheckedContinuation<LessonControl?, Never>?
    }

    /// The newest lines of a page. A watch in the background prints without end.
    private static let lineLimit = 40

    private let state: Mutex<State>
    private let show: @Sendable (LessonPage) -> Void

    /// - Parameter show: called after each change, in order. It must return at once.
    package init(_ page: LessonPage, show: @escaping @Sendable (LessonPage) -> Void) {
        state = Mutex(State(page: page))
        self.show = show
        show(page)
    }

    package var page: LessonPage { state.withLock(\.page) }
    /// `page` is not the one on the screen.
    package var isPreparing: Bool { state.withLock(\.isHidden) }

    /// Takes a key. It is dropped unless the page waits for one, so that a second press does not skip a page that was not read.
    package func press(_ key: LessonControl) {
        let waiter = state.withLock { state -> CheckedContinuation<LessonControl?, Never>? in
            switch (state.page.status, key) {
            case (.question, .answer(let index)) where state.page.question?.choices.indices.contains(index) == true: break
            case (.held, .next), (.held, .back), (.question, .next), (.question, .back), (.task, .next): break
            default: return nil
            }
            state.page.status = .working(nil)
            if state.waiter == nil { state.key = key }
            return state.waiter.take()
        }
        waiter?.resume(returning: key)
    }

    func begin(page number: Int, isHidden: Bool) {
        state.withLock { state in
            let old = state.page
            state.page = LessonPage(title: old.title, isLesson: old.isLesson, count: max(old.count, number))
            (state.page.number, state.page.status) = (number, .working(nil))
            // The learner sees a problem of the preparation on the first page.
            if state.isHidden { (state.page.problem, state.page.view) = (old.problem, old.view) }
            (state.isHidden, state.key) = (isHidden, nil)
        }
    }

    func change(_ body: (inout LessonPage) -> Void) {
        state.withLock { state in
            let before = state.page
            body(&state.page)
            if state.page != before, !state.isHidden { show(state.page) }
        }
    }

    func add(_ line: LessonPage.Line) { change { $0.lines = $0.lines.suffix(Self.lineLimit - 1) + [line] } }

    /// A key that was pressed during a task.
    func takeKey() -> LessonControl? { state.withLock { $0.key.take() } }

    /// Waits for a key that turns the page.
    func hold() async throws -> LessonControl {
        _ = takeKey()
        change { $0.status = $0.question == nil ? .held : .question }
        let key = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                state.withLock { state in
                    if state.key != nil || Task.isCancelled { continuation.resume(returning: state.key.take()) } else { state.waiter = continuation }
                }
            }
        } onCancel: {
            state.withLock { $0.waiter.take() }?.resume(returning: nil)
        }
        guard let key else { throw CancellationError() }
        return key
    }
}
