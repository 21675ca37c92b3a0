import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// The position in a replay of an election. Steps are microseconds or seconds apart, and each gets the time to be read.
package struct StepPlayer: Hashable, Sendable {
    package let step: Int
    /// The ticks of `Model.animationMilliseconds` since it has reached the step.
    package let ticks: Int

    package init(step: Int = 0, ticks: Int = 0) {
        self.step = step
        self.ticks = ticks
    }

    /// The time at which a step is complete. For a step of several nodes it is that of the last one, unless the next
    /// step comes first.
    package static func end(of step: Int, in steps: [Election.Step]) -> Moment {
        let limit = step + 1 < steps.count ? steps[step + 1].at.justBefore : .distantFuture
        return max(steps[step].at, min(steps[step].lastAt ?? .distantPast, limit))
    }

    /// The time that the picture shows. `steps` must have its step.
    package func moment(in steps: [Election.Step]) -> Moment {
        let first = steps[step].at
        let last = Self.end(of: step, in: steps)
        // A request for votes travels, and then the responses do.
        let rest = restTicks(in: steps)
        guard ticks > rest, step + 1 < steps.count else {
            return first.later(by: last.since(first) * Int64(min(ticks, rest)) / Int64(rest))
        }
        let crossing = crossingTicks(in: steps)
        return last.later(by: gap(in: steps) * Int64(min(ticks - rest, crossing)) / Int64(crossing))
    }

    /// The position one tick later. nil: the last step has had its time.
    package func next(in steps: [Election.Step]) -> StepPlayer? {
        guard step < steps.count else { return nil }
        let isLast = step + 1 == steps.count
        guard ticks >= restTicks(in: steps) + (isLast ? Self.longTicks : crossingTicks(in: steps)) else {
            return StepPlayer(step: step, ticks: ticks + 1)
        }
        return isLast ? nil : StepPlayer(step: step + 1)
    }

    /// The time for the timers to run in a long gap, and for the result to be read.
    private static let longTicks = 50

    private func restTicks(in steps: [Election.Step]) -> Int { steps[step].lastAt == nil ? 18 : 36 }

    private func crossingTicks(in steps: [Election.Step]) -> Int {
        gap(in: steps) >= .milliseconds(100) ? Self.longTicks : 10
    }

    private func gap(in steps: [Election.Step]) -> TimeSpan {
        max(.zero, steps[step + 1].at.justBefore.since(Self.end(of: step, in: steps)))
    }
}
