import QuarterdeckModel

/// A scripted experiment on a cluster, read from a file: actions, waits for conditions, and expectations.
package struct Scenario: Hashable, Sendable {
    /// The file's name without its extension.
    package var name: String
    package var title: String
    package var description: String
    /// The minimum number of nodes. If the nodes are started for the scenario, the exact number.
    package var nodes: Int
    package var options = NodeOptions()
    package var steps: [Step]

    /// Options with which the nodes must be started. nil: any.
    package struct NodeOptions: Hashable, Sendable {
        package var snapshotCount: Int?
        package var catchUpEntries: Int?
        package var heartbeatMilliseconds: Int?
        package var electionMilliseconds: Int?
        package var quotaBytes: Int64?
    }

    package struct Step: Hashable, Sendable {
        /// The caption during this step. nil: the caption stays as it is.
        package var say: String?
        package var action: Action
        /// The line in the file.
        package var line: Int
        /// The console goes there when the step begins.
        package var view: LessonPage.View?
        /// Texts that the view must show when the step's page waits for the reader.
        package var shows: [String] = []
    }

    package indirect enum Action: Hashable, Sendable {
        case say
        /// Names nodes for later steps, in the order of the file.
        case pick([Pick])
        /// nil: stop the load and read back all that it wrote.
        case load(WorkloadSettings?)
        case fault(FaultPattern, milliseconds: Int64?)
        case heal(FaultHealing)
        case restart(Selector)
        case lead(Selector)
        case members(MemberOrder)
        case put(key: String, value: String, times: Int)
        case compact
        /// Changes the speed of the nodes' time. Slow motion is left out if it would only be for show.
        case time(TimeCommand)
        /// Lets the election timers of these nodes run out.
        case fire(Selector)
        case wait(Condition, withinMilliseconds: Int64)
        /// Waits also without an audience, so that faults last for this long.
        case hold(milliseconds: Int64)
        /// Waits only if a person is watching.
        case pause(milliseconds: Int64)
        case repeated(times: Int, steps: [Step])
        case expect([Expectation])
        case task(Task)
        case ask(Question)
        /// The answer to the latest question.
        case reveal(String)
        /// Keeps a text, with its placeholders filled in now, for later steps.
        case note([Note])
        case ctl(CtlLine)
        /// Starts the user's program, and waits for its first call. Only the command line adds this step.
        case program([String])
        /// Kills the background command of this name.
        case end(String)
        case spare(Spare)
        case simulate(SimulationWish)
    }

    package struct Pick: Hashable, Sendable {
        package var name: String
        package var nodes: Selector
    }

    package typealias Selector = NodeSelector

    package enum Condition: Hashable, Sendable {
        case leader
        /// A different leader than before the latest fault, transfer or restart.
        case anotherLeader
        case noLeader
        case leads(Selector)
        case follows(Selector)
        case down(Selector)
        case up(Selector)
        case caughtUp(Selector)
        /// Each node has asked for pre-votes since the latest action on the nodes, or since the task began.
        case campaigns(Selector)
        /// Each node was refused a vote or a pre-vote in that time.
        case refused(Selector)
        case writesSucceed
        case writesFail
        /// The number of writes that the load got acknowledged since the step began.
        case writes(Int)
        /// A node took a snapshot from the leader since the scenario began.
        case snapshotInstalled
        /// At least so many.
        case nodesDown(Int)
        /// A fault of this kind, such as `disk`, is on.
        case fault(String)
        /// The faults of this phrase are on.
        case exactFault(FaultPattern)
        case noFault
        /// The key was written at least so often. 0: it does not exist.
        case key(String, version: Int64)
        /// The command ends as the line expects.
        case ctl(CtlLine)
    }

    package enum Expectation: Hashable, Sendable {
        case lostWrites(atMost: Int)
        case consistencyClean
        case elections(ClosedRange<Int>)
        /// The first write that was sent after the latest fault, transfer, heal or restart was acknowledged within this time.
        case writesResumed(withinMilliseconds: Int64)
        /// The longest time without an acknowledged write, since the scenario began.
        case writeGap(atMostMilliseconds: Int64)
        /// The longest time without a leader, since the scenario began.
        case leaderless(atMostMilliseconds: Int64)
        /// Since the latest fault, transfer or restart.
        case leaderUnchanged(Bool)
        case termUnchanged(Bool)
        case leaderIs(Selector)
        case membersEqual(Bool)
        case running(Int)
        case writesSucceed(Bool)
        case snapshotsInstalled(atLeast: Int)
        case failedOperations(atMost: Int)
        case programsRecovered(Bool)
        /// The longest wait, silence or lag of a watch that a fault has caused.
        case programWait(atMostMilliseconds: Int64)
    }

    /// Starts a program before the first step that does more than to choose the leader.
    package mutating func add(program command: [String]) {
        let place = steps.firstIndex { if case .lead = $0.action { false } else { true } } ?? steps.count
        steps.insert(Step(say: nil, action: .program(command), line: steps.first?.line ?? 1), at: place)
    }
}
