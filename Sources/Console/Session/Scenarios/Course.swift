import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSystem
import Synchronization

/// The lessons in the order of their names, and the learner's place in them.
package struct Course: Sendable {
    private let library = ScenarioLibrary(of: "lesson")
    private let progress = CourseProgress()

    package init() {}

    /// `10-failover` follows `9-kubernetes`. Names without a number come last.
    package func names() -> [String] {
        func number(_ name: String) -> Int { Int(name.prefix(while: \.isNumber)) ?? .max }
        return library.names().sorted { (number($0), $0) < (number($1), $1) }
    }

    func name(after name: String) -> String? { names().drop { $0 != name }.dropFirst().first }

    package func summaries() -> [LessonSummary] {
        let places = (try? progress.places()) ?? [:]
        return names().map { name in
            do throws(ScenarioFailure) {
                let lesson = try library.scenario(name)
                let text = places[name].map { $0.isDone ? "done" : "step \(min($0.step, lesson.pages.count)) of \(lesson.pages.count)" } ?? "not begun"
                return LessonSummary(name: name, title: lesson.title, progress: text)
            } catch { return LessonSummary(name: name, title: name, progress: error.description) }
        }
    }

    /// - Parameter reference: a name, the number or the words of a name such as `2-elections`, or a path. nil: the first lesson that is not done.
    /// - Returns: the lesson, and the index of the page at which the learner has left it.
    package func lesson(_ reference: String?) throws(ScenarioFailure) -> (lesson: Scenario, page: Int) {
        let names = names(), places = (try? progress.places()) ?? [:]
        let wanted = reference ?? names.first { places[$0]?.isDone != true } ?? names.first ?? ""
        let similar = names.filter { $0.split(separator: "-", maxSplits: 1).contains(wanted[...]) }
        let lesson = try library.scenario(names.contains(wanted) || similar.count != 1 ? wanted : similar[0])
        let step = places[lesson.name]?.step ?? 1
        return (lesson, (1...lesson.pages.count).contains(step) ? step - 1 : 0)
    }
}

/// Saves the page that the learner has reached, without making the lesson wait for the disk.
final class ProgressKeeper: Sendable {
    /// One for all lessons, since they share the file.
    private static let queue = DispatchQueue(label: "course")

    private let lesson: String
    private let mailbox: Mailbox
    private let saved = Mutex(0)

    init(lesson: String, _ mailbox: Mailbox) { (self.lesson, self.mailbox) = (lesson, mailbox) }

    func reached(_ page: LessonPage) {
        guard saved.withLock({ exchange(&$0, with: page.number) }) != page.number else { return }
        Self.queue.async { [lesson, mailbox] in
            do throws(CommandFailure) {
                // A lesson that is done begins with its first page again.
                try CourseProgress().change(lesson) { ($0.step, $0.isDone) = page.number == page.count ? (1, true) : (page.number, $0.isDone) }
            } catch { mailbox.post(.notice("progress is not kept: \(error.description)", isBad: true)) }
        }
    }
}
