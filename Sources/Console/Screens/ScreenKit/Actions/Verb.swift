/// The job of an action. A screen or the frame carries it out.
package enum Verb: Hashable, ActionVerb {
    case view(ViewID)
    case up, down, left, right, top, bottom, halfUp, halfDown, pageUp, pageDown
    case nextPanel, previousPanel, open, back, goBack, lastView
    case reverse, copyRow
    case filter, palette, help, enlarge
    case refresh, redraw, suspend, saveScreen, quit
    /// On the nodes that `targets(of:)` names, from every screen that lists nodes.
    case kill, restart, pause, isolate, lead, copyEndpoint
    /// One of these, as if the user had not selected a node.
    indirect case ignoringChoice(Verb)
    case workload, workloadSettings, healAll, slowMotion
    case shop
    /// Saves the page for a ticket.
    case savePage
    case replay(ReplayVerb)
    case lesson(LessonVerb)
    case own(OwnVerb)

    package var asVerb: Verb { self }
}

package enum ReplayVerb: Hashable, Sendable {
    case playPause, back, forward, backMinute, forwardMinute, slower, faster
    case previousEvent, nextEvent, previousElection, nextElection, time, present
}

package enum LessonVerb: Hashable, Sendable { case next, back, again, text, learn, experiments }

package protocol ActionVerb: Sendable {
    var asVerb: Verb { get }
}

/// The verbs of one screen, as an enumeration in its folder.
package protocol ScreenVerb: Hashable, ActionVerb {}

extension ScreenVerb {
    package var asVerb: Verb { .own(OwnVerb(self)) }
}

package struct OwnVerb: Hashable, Sendable {
    package let verb: any ScreenVerb
    package init(_ verb: some ScreenVerb) { self.verb = verb }
    package static func == (a: OwnVerb, b: OwnVerb) -> Bool { AnyHashable(a.verb) == AnyHashable(b.verb) }
    package func hash(into hasher: inout Hasher) { hasher.combine(AnyHashable(verb)) }
}
