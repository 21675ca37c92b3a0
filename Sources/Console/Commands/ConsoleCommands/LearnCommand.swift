import ArgumentParser
import QuarterdeckCommandKit
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSession
import QuarterdeckSystem

package struct LearnCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "learn",
        abstract: "Take a course on etcd and Raft, on a live cluster.",
        discussion: """
            You act, the cluster reacts, and the console explains why. Without a lesson it continues where you \
            stopped. ^N goes to the next step, ^G goes back, and ^R repeats a step.

            Example:
              quarterdeck learn 2
            """
    )

    @Argument(help: "A lesson's number or name (see --list), or the path of a YAML file.", completion: Offers.lessons)
    var lesson: String?
    @Flag(help: "List the lessons and your progress.")
    var list = false
    @Flag(help: "Validate a lesson and run it without the console. Exit status: 1 if a step fails, 2 for a bad file.")
    var check = false
    @Option(help: ArgumentHelp("Begin with this step. (default: where you stopped)", valueName: "n"))
    var step: Int?
    @OptionGroup var stage: StageFlags
    @OptionGroup var console: ConsoleFlags

    package init() {}

    package func validate() throws {
        guard !check || lesson != nil else { throw ValidationError("--check: give a lesson's number, name or file") }
        guard !list || (lesson == nil && step == nil) else { throw ValidationError("--list takes no lesson or step") }
        guard !console.isReadOnly else { throw ValidationError("--read-only: a lesson changes its own cluster, and no other") }
        guard console.record == nil else { throw ValidationError("--record: a lesson starts new clusters, and a recording has one. Press r in Elections") }
        guard !console.plain else { throw ValidationError("--plain: a lesson needs the screen; --check LESSON prints one as text") }
        if let basePort = stage.basePort, !(1...65_474).contains(basePort) {
            throw ValidationError("--base-port \(basePort): the ports of the nodes must lie between 1 and 65535")
        }
    }

    package func run() throws {
        if list { return try show() }
        let played: Scenario, page: Int
        do { (played, page) = try Course().lesson(lesson) } catch { throw CommandFailure(description: error.description, status: ScenarioCommand.badFile) }
        let options = stage.options(for: played, engine: .embedded)
        if check { return try ScenarioCommand.play(played, options) }
        if let step, !(1...played.pages.count).contains(step) { throw CommandFailure(description: "--step \(step): the lesson has \(played.pages.count) steps", status: EX_USAGE) }
        guard isatty(STDIN_FILENO) != 0, isatty(STDOUT_FILENO) != 0 else {
            throw CommandFailure(description: "a lesson needs a terminal; learn --check \(played.name) prints it as text")
        }
        try PlaygroundCommand.open(options, console: console, scenario: played, firstPage: step.map { $0 - 1 } ?? page)
    }

    private func show() throws {
        _ = try CourseProgress().places()
        let lessons = Course().summaries(), names = lessons.map(\.name.count).max() ?? 0, titles = lessons.map(\.title.count).max() ?? 0
        func padded(_ text: String, _ width: Int) -> String { text + String(repeating: " ", count: width + 2 - text.count) }
        for lesson in lessons { Say.out(padded(lesson.name, names) + padded(lesson.title, titles) + lesson.progress) }
    }
}
