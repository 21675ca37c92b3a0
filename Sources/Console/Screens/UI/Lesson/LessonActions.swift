import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension Model {
    /// The actions of a lesson, and those of a playground without one.
    static let lessonEntries: [CatalogueEntry] = [
        action(
            Verb.lesson(.next), "next-page", "Next step", "Continue the lesson or scenario. A task is done for you.",
            keys: [.control("n")], in: .lesson, rank: 1, menu: 101, obstacle: \.nextStepObstacle),
        action(
            Verb.lesson(.back), "step-back", "Previous step",
            "Undo this step of the lesson, and return to the one before.", keys: [.control("g")], in: .lesson, rank: 1,
            menu: 101, obstacle: \.previousStepObstacle),
        action(
            Verb.lesson(.again), "repeat-step", "Repeat step", "Undo this step of the lesson, and begin it again.",
            keys: [.control("r")], in: .lesson, rank: 1, menu: 101, obstacle: \.repeatObstacle),
        action(
            Verb.lesson(.text), "lesson-text", "Show lesson text", "Show the text of this step, or more of it.",
            keys: [.control("t")], in: .lesson, rank: 1, menu: 101, obstacle: \.lessonObstacle),
        action(
            Verb.lesson(.learn), "learn", "Lessons", "Take a course on etcd and Raft, on a cluster of its own.",
            phrases: "tutorial, learn raft, course, how raft works, getting started, tour, teach raft",
            keys: [.control("n")], in: .course, rank: 1, menu: 118, obstacle: \.courseObstacle),
        action(
            Verb.lesson(.experiments), "experiment", "Three experiments",
            "Take the lesson on a split vote, a refused vote and a lost write.",
            phrases: "guided experiment, split vote, short log, vanishing write", keys: [], in: .course,
            obstacle: \.courseObstacle),
        action(
            Verb.shop, "sample-shop", "Toggle sample shop",
            "Start or stop five sample programs that use the playground.", keys: ["Z"], in: .course, menu: 117,
            group: .traffic,
            changes: .cluster, obstacle: \.shopObstacle,
            states: .toggle(
                \.wantsShop, "it is",
                on: ("on", "shop, start shop, shop traffic, demo app, sample app, sample data, demo data, example app"),
                off: ("off", "stop shop, stop shop traffic"), isTitleNeutral: true)),
    ]

    private var lessonObstacle: Obstacle? { world.lesson == nil ? "no lesson or scenario is open" : nil }

    private var nextStepObstacle: Obstacle? {
        guard let page = world.lesson else { return lessonObstacle }
        return [.held, .task, .question].contains(page.status) ? nil : "this step is not finished yet"
    }

    private var repeatObstacle: Obstacle? {
        guard let page = world.lesson else { return lessonObstacle }
        return page.isLesson ? nil : "a scenario runs on your own cluster, so its steps cannot be undone"
    }

    private var previousStepObstacle: Obstacle? {
        repeatObstacle ?? (world.lesson?.number == 1 ? "this is the first step: ^r begins it again" : nil)
    }

    private var courseObstacle: Obstacle? {
        guard cluster.kind == .playground, cluster.isGuest != true, replay == nil else {
            return "the course needs a cluster of its own: run quarterdeck learn"
        }
        return world.lesson != nil ? "a lesson or scenario is open" : readOnlyObstacle
    }
}
