/// A lesson is a scenario in which the learner acts or predicts.
extension Scenario {
    package struct Task: Hashable, Sendable {
        package var text: String
        /// The task is done when all of them hold, whichever way was taken.
        package var until: [Condition]
        /// Does the task for a learner who skips it, and for the tests.
        package var solution: [Step]
    }

    package struct Question: Hashable, Sendable {
        package enum Choices: Hashable, Sendable { case texts([String]), nodes(Selector) }

        package var text: String
        package var choices: Choices
    }

    package struct Note: Hashable, Sendable {
        package var name: String
        package var text: String
    }

    /// A node that is a cluster of its own, beside the playground.
    package struct Spare: Hashable, Sendable {
        /// The name of a snapshot in the lesson's folder, from which its data are restored.
        package var snapshot: String?
        /// It serves TLS, with a certificate that it makes.
        package var hasTLS = false
    }

    package var isLesson: Bool {
        steps.contains {
            switch $0.action {
            case .task, .ask: true
            default: false
            }
        }
    }

    /// The steps as the learner counts them: each `say` begins a page.
    package var pages: [[Step]] {
        steps.reduce(into: []) { pages, step in
            if step.say != nil || pages.isEmpty { pages.append([step]) } else { pages[pages.count - 1].append(step) }
        }
    }
}

extension Scenario.Step {
    /// It changes nothing, so that it can be undone without a new cluster.
    var isPassive: Bool {
        switch action {
        case .say, .ask, .reveal, .expect, .wait, .pause, .hold, .simulate: true
        default: false
        }
    }
}
