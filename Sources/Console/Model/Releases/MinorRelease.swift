/// A minor release of etcd, and what it demands from a cluster that leaves it or comes back to it.
///
/// This table decides for `apply`, the Members view and the manual. Sources: the guides `upgrade_3_5.md` to `upgrade_3_7.md` and `downgrade_3_5.md` to
/// `downgrade_3_7.md` on etcd's website, and its posts "How to Prevent a Common Failure when Upgrading etcd v3.5 to v3.6" (March 2025), the follow-up (October
/// 2025) and "Avoiding Zombie Cluster Members When Upgrading to etcd v3.6" (December 2025).
package struct MinorRelease: Sendable {
    package let minor: Release
    /// The newest patch release that this table was checked against. Messages name it as an example.
    package let newest: String
    /// Every member must run this patch release or a later one before the first member may run the next minor release. nil: any.
    package let leastToLeave: Release?
    /// The reason for `leastToLeave`, as a clause.
    package let reason: String?
    /// The first patch release that can take over from the next minor release.
    package let leastToReturn: Release?

    package static let all = [
        MinorRelease("3.4", newest: "3.4.45", leastToReturn: "3.4.32"),
        // Until 3.5.19, the promotion of a learner reached only the v2 store, and until 3.5.25 a removed member could stay in the v3 store. 3.6 reads the v3 store.
        MinorRelease(
            "3.5", newest: "3.5.33", leastToLeave: "3.5.32",
            reason: "earlier ones leave promoted members as learners and removed members as members, and then 3.6 does not start", leastToReturn: "3.5.32"),
        MinorRelease("3.6", newest: "3.6.14", leastToLeave: "3.6.11", reason: "earlier ones may not work together with 3.7", leastToReturn: "3.6.11"),
        MinorRelease("3.7", newest: "3.7.1"),
    ]

    private init(_ minor: String, newest: String, leastToLeave: String? = nil, reason: String? = nil, leastToReturn: String? = nil) {
        self.minor = Release(minor)
        self.newest = newest
        self.leastToLeave = leastToLeave.map { Release($0) }
        self.reason = reason
        self.leastToReturn = leastToReturn.map { Release($0) }
    }

    package var newestRelease: Release { Release(newest) }

    package static func of(_ release: Release) -> MinorRelease? { all.first { $0.minor == release.minor } }

    /// The rolling change between 3.4 and 3.5 needs authentication to be off: 3.5 writes its log entries in another format. (`upgrade_3_5.md`, etcd's pull request 11943)
    package static func forbidsAuthentication(between a: Release, and b: Release) -> Bool { Set([a.minor, b.minor]) == [Release("3.4"), Release("3.5")] }

    /// 3.6 introduced `etcdctl downgrade enable`. 3.4 takes over from 3.5 with a flag of its own. (`downgrade_3_5.md`)
    package static func needsDowngradeJob(from release: Release) -> Bool { release.minor >= Release("3.6") }

    /// What to know before members change to a newer release: one sentence each.
    package static func advice(from running: [String], to newest: String) -> [String] {
        guard let goal = Release(reported: newest) else { return [] }
        var found: [String] = []
        let late = running.compactMap { Release(reported: $0) }.filter { $0.minor < goal.minor }
        if let oldest = late.min(), let rules = of(oldest), let least = rules.leastToLeave, oldest < least {
            found.append("First bring all members to \(least.text) or a later \(oldest.minor.text): \(rules.reason ?? "").")
        }
        if late.contains(where: { forbidsAuthentication(between: $0, and: goal) }) { found.append("Authentication has to be off between 3.4 and 3.5.") }
        if !late.isEmpty, needsDowngradeJob(from: goal) {
            found.append("To return afterwards: etcdctl downgrade enable \(goal.neighbour(-1).text), then replace member by member.")
        }
        return found
    }

    /// The flag with which 3.4 joins a cluster of 3.5.
    package static let returnFlag = "next-cluster-version-compatible"
}

/// The releases that a member runs in turn to get from one release to another.
package struct ReleasePath: Hashable, Sendable {
    package struct Stop: Hashable, Sendable {
        /// Any patch release of this minor release from `least` on. For the last stop, `least` is the goal itself.
        package var least: Release
        package var isGoal: Bool
        /// Why the way leads through it. nil: it is the goal.
        package var reason: String?

        package init(least: Release, isGoal: Bool, reason: String? = nil) {
            self.least = least
            self.isGoal = isGoal
            self.reason = reason
        }

        package func accepts(_ release: Release) -> Bool { isGoal ? release == least : release.minor == least.minor && release >= least }
    }

    package struct Refusal: Error, Hashable, CustomStringConvertible {
        package var description: String

        package init(description: String) { self.description = description }
    }

    package var stops: [Stop]

    /// - Throws: why there is no safe way.
    package init(from start: Release, to goal: Release) throws(Refusal) {
        stops = []
        guard start != goal else { return }
        if start.minor == goal.minor {
            stops = [Stop(least: goal, isGoal: true)]
            return
        }
        guard start.minors(to: goal) != nil else { throw Refusal(description: "etcd cannot change from \(start.text) to \(goal.text)") }
        for release in [start, goal] where MinorRelease.of(release) == nil {
            throw Refusal(description: "the rules for etcd \(release.minor.text) are not known here: read its upgrade guide, and change the members by hand")
        }
        var here = start
        while let way = here.minors(to: goal), way != 0 {
            let next = here.neighbour(way.signum())
            if way > 0 {
                let rules = MinorRelease.of(here)!
                if let least = rules.leastToLeave, here < least || here.parts.count < 3 {
                    stops.append(Stop(least: least, isGoal: false, reason: "\(next.text) needs \(least.text) or later on all members first: \(rules.reason ?? "")"))
                }
                if next == goal.minor { break }
                here = next
                // (Without a patch number it is an early release, which the next round replaces.)
                if MinorRelease.of(here)?.leastToLeave == nil { stops.append(Stop(least: here, isGoal: false, reason: "one minor release at a time")) }
            } else {
                let least = MinorRelease.of(next)!.leastToReturn ?? next
                if next == goal.minor {
                    guard goal >= least else {
                        throw Refusal(
                            description: "etcd can go back from \(here.minor.text) to \(least.text) or later, and not to \(goal.text). "
                                + "A snapshot from before the upgrade is the other way back")
                    }
                    break
                }
                stops.append(Stop(least: least, isGoal: false, reason: "one minor release at a time"))
                here = next
            }
        }
        stops.append(Stop(least: goal, isGoal: true))
    }
}
