import QuarterdeckModel

/// The release of etcd that each member runs next on the way to the one of its file.
///
/// The members go together: those that are furthest behind move first, so that the cluster never has more than two minor releases.
struct ReleaseCourse {
    struct Member {
        var name: String
        var running: Release
        var wanted: Release
        /// The releases whose programs are on its machine.
        var installed: Set<String>
        /// The path of the program, for messages.
        var path: String
        var hasOtherReleases: Bool
    }

    /// By member. Members that keep their release are not in it.
    private(set) var next: [String: String] = [:]
    /// Why the way leads through the next release. nil: it is the file's.
    private(set) var reason: String?
    /// Members whose release differs from the file's.
    private(set) var pending: Set<String> = []

    /// - Parameters:
    ///   - members: those that the file describes.
    ///   - others: the releases of the other members of the cluster.
    init(_ members: [Member], others: [(name: String, release: Release)]) throws(ReleasePath.Refusal) {
        let changing = members.filter { $0.running != $0.wanted }
        guard !changing.isEmpty else { return }
        let all = others + members.map { (name: $0.name, release: $0.running) }
        let minors = Set(all.map(\.release.minor)).sorted()
        if let first = minors.first, let last = minors.last, first.minors(to: last).map({ $0 > 1 }) ?? true {
            throw ReleasePath.Refusal(
                description: "the members run etcd \(spoken(minors.map(\.text))), and only two minor releases that follow each other work together. Bring them together by hand")
        }
        pending = Set(changing.map(\.name))
        var stops: [(member: Member, stop: ReleasePath.Stop)] = []
        for member in changing {
            // As long as one member runs the older release, the cluster works as that does, and the others may go back to it. ("Mixed versions" in the guides)
            let mayReturn = member.wanted < member.running && member.wanted.minor == minors.first
            let way = try mayReturn ? [ReleasePath.Stop(least: member.wanted, isGoal: true)] : ReleasePath(from: member.running, to: member.wanted).stops
            stops.append((member, way[0]))
        }
        let rising = stops.filter { $0.member.wanted > $0.member.running }
        // Upwards the lowest goes first, downwards the highest.
        let group = rising.isEmpty ? stops.max { $0.stop.least.minor < $1.stop.least.minor } : rising.min { $0.stop.least < $1.stop.least }
        guard let stop = group?.stop else { return }
        reason = stop.reason
        let movers = (rising.isEmpty ? stops : rising).filter { $0.stop.least.minor == stop.least.minor && $0.stop.isGoal == stop.isGoal }
        if !rising.isEmpty { try ReleaseCourse.check(movers, all) }
        for (member, stop) in movers { next[member.name] = try ReleaseCourse.program(for: stop, of: member, movers.map(\.member)) }
    }

    /// No member runs the next minor release before all others are ready to work with it.
    private static func check(_ movers: [(member: Member, stop: ReleasePath.Stop)], _ all: [(name: String, release: Release)]) throws(ReleasePath.Refusal) {
        for (member, stop) in movers where stop.least.minor > member.running.minor {
            for other in all {
                guard other.release.minor < stop.least.minor, let rules = MinorRelease.of(other.release), let least = rules.leastToLeave, other.release < least else { continue }
                throw ReleasePath.Refusal(
                    description: "\(other.name) runs etcd \(other.release.text), and has to run \(least.text) or later before \(member.name) may run \(stop.least.minor.text): "
                        + (rules.reason ?? ""))
            }
        }
    }

    /// The newest release that all of them have ready.
    private static func program(for stop: ReleasePath.Stop, of member: Member, _ movers: [Member]) throws(ReleasePath.Refusal) -> String {
        if stop.isGoal { return member.wanted.text }
        func ready(_ member: Member) -> Set<String> { member.installed.filter { text in Release(reported: text).map(stop.accepts) ?? false } }
        let common = movers.map(ready).reduce(ready(member)) { $0.intersection($1) }
        if let newest = common.max(by: { Release($0) < Release($1) }) { return newest }
        let example = MinorRelease.of(stop.least).map { max($0.newestRelease, stop.least).text } ?? stop.least.text
        let missing = movers.filter { ready($0).isEmpty }.map(\.name)
        let reason =
            "the way from etcd \(member.running.text) to \(member.wanted.text) leads through \(stop.least.text)"
            + (stop.least.parts.count > 2 ? " or later" : "") + (stop.reason.map { " (\($0))" } ?? "")
        guard member.hasOtherReleases else {
            throw ReleasePath.Refusal(
                description: "\(reason). Put that release at \(member.path) and apply first, "
                    + "or write a path with {version} into the file, such as program: /opt/etcd-{version}/etcd")
        }
        let place = Placeholders.fill(member.path, ["version": example])
        throw ReleasePath.Refusal(description: "\(reason). Install it, for example as \(place)" + (missing.isEmpty ? ", the same one for all members" : " for \(spoken(missing))"))
    }

    // MARK: Members that do not run

    /// The release with which a member starts that ran another one before. It is brought to the file's release afterwards, as all others are.
    /// - Parameters:
    ///   - before: the release of its data, or of the cluster that it joins. nil: unknown.
    static func start(_ name: String, after before: Release?, wanted: Release, installed: Set<String>, path: String) throws(ReleasePath.Refusal) -> String {
        guard let before, before.minor != wanted.minor else { return wanted.text }
        if installed.contains(before.text) { return before.text }
        let others = installed.filter { text in Release(reported: text).map { $0.minor == before.minor && $0 >= before } ?? false }
        if let other = others.max(by: { Release($0) < Release($1) }) { return other }
        // etcd opens the data of the minor release before it.
        if before < wanted, try ReleasePath(from: before, to: wanted).stops.count == 1 { return wanted.text }
        throw ReleasePath.Refusal(
            description: "\(name) has to start with etcd \(before.minor.text), as it ran before, and \(path) is \(wanted.text). Put \(before.text) back first")
    }
}
