import QuarterdeckModel
import QuarterdeckMonitoring

/// What there is to do to make a cluster what its file says: a pure function of the file and of what was seen.
///
/// `next` has all the rules: it looks at a cluster and names one step. The plan is what comes of it when every step is assumed to go well. So what is printed
/// before is what is done after; and since each step is decided anew from what is seen, an `apply` that was killed goes on where things stand.
package struct Planner: Sendable {
    package struct Options: Hashable, Sendable {
        /// Members that begin anew, without their data.
        package var replaced: Set<String> = []
        /// Writes may wait while a member restarts without which there is no quorum.
        package var allowsOutage = false

        package init() {}
    }

    package let blueprint: Blueprint
    package let options: Options

    package init(_ blueprint: Blueprint, _ options: Options = Options()) {
        self.blueprint = blueprint
        self.options = options
    }

    /// Far more than the largest file asks for.
    private static let stepLimit = 10_000

    package func plan(_ findings: Findings) -> ApplyPlan {
        var world = World(findings: findings, replaced: options.replaced)
        var plan = ApplyPlan()
        while true {
            switch next(world) {
            case nil: return plan
            case .obstacle(let reason):
                plan.obstacle = reason
                return plan
            case .step(let step):
                precondition(plan.steps.count < Planner.stepLimit, "a plan without an end: \(plan.steps.suffix(3))")
                plan.steps.append(step)
                foresee(step, &world)
            }
        }
    }

    // MARK: Rules

    /// What was seen, and then what is expected.
    private struct World {
        var findings: Findings
        var replaced: Set<String>

        func place(_ member: Blueprint.Member) -> Findings.Place { findings.places[member.name] ?? Findings.Place() }
        func listed(_ member: Blueprint.Member) -> Findings.Listed? { findings.cluster?.member(at: member.peerURLs) }
    }

    private enum Verdict {
        case step(PlannedStep)
        case obstacle(String)

        static func step(_ step: ApplyStep, because reason: String? = nil, cost: String? = nil, versions: [String: String] = [:]) -> Verdict {
            .step(PlannedStep(step, because: reason, cost: cost, versions: versions))
        }
    }

    /// nil: the cluster is as the file says.
    private func next(_ world: World) -> Verdict? {
        if let reason = contradiction(world) { return .obstacle(reason) }
        // Some of a new cluster may be there already, and wait for the others.
        guard let cluster = world.findings.cluster, cluster.leader != nil || world.findings.record.phase != .founding else { return awaken(world) }
        guard cluster.quorum.holds, let leader = cluster.leader else { return recover(world, cluster) }
        return mend(world, cluster, leader) ?? reshape(world, cluster, leader) ?? roll(world, cluster, leader) ?? arrange(world)
    }

    /// What no step could mend.
    private func contradiction(_ world: World) -> String? {
        let record = world.findings.record
        if let known = record.cluster, let cluster = world.findings.cluster, Format.hex(cluster.id) != known {
            return "another cluster answers at these addresses: \(Format.hex(cluster.id)), and not \(known)"
        }
        if record.phase == .new, let stranger = world.findings.cluster?.members.first(where: { !isDescribed($0) }) {
            let name = stranger.name.isEmpty ? Format.hex(stranger.id) : stranger.name
            return "another cluster answers at these addresses, with a member \(name) at \(stranger.peerURLs.joined(separator: ",")). "
                + "Choose another base-port, or describe all its members to take it over"
        }
        for member in blueprint.members {
            let place = world.place(member), name = member.name
            if case .unknown(let reason) = place.process { return "how \(name) is cannot be told: \(reason)" }
            if let problem = place.problem { return "\(name): \(problem)" }
            if let wanted = member.version, let found = place.version, member.program.kind == .etcd, found != wanted {
                return "\(member.program.path) is \(found), and the file says \(wanted)"
            }
            if member.program.kind == .etcd, let release = place.version.flatMap({ Release(reported: $0) }),
                let objection = ReleaseFlags.objection(to: member.flags, in: release)
            {
                return "\(name): \(objection)"
            }
            if case .of(let kind) = place.data, kind != member.program.kind {
                return "the data of \(name) are \(kind.rawValue)'s, and \(member.program.kind.rawValue) cannot open them: save a snapshot, and begin a new cluster from it"
            }
            if let before = record.members.first(where: { $0.name == name }), before.dataDirectory != member.dataDirectory || before.host != member.host {
                let place = (before.host.map { "\($0):" } ?? "") + before.dataDirectory
                return "the data of \(name) are in \(place): put that back into the file, or give the member in the new place another name"
            }
        }
        return nil
    }

    /// A cluster that apply did not make is taken over only as it is: nobody should lose members for a port that two files have.
    private func isDescribed(_ listed: Findings.Listed) -> Bool {
        blueprint.members.contains { Set($0.peerURLs) == Set(listed.peerURLs) && (listed.name.isEmpty || listed.name == $0.name) }
    }

    /// Nobody answers: a new cluster, or one that stands still.
    private func awaken(_ world: World) -> Verdict {
        let members = blueprint.members
        let isBare = members.allSatisfy { member in !world.place(member).runs && [.none, .unknown].contains(world.place(member).data) }
        if world.findings.record.phase == .founding || world.findings.record.phase == .new && isBare {
            let empty = members.first { !world.place($0).runs && world.place($0).data == .none }
            let foreign = members.first { !world.place($0).runs && world.place($0).data == .unknown }
            if blueprint.snapshot != nil, let foreign {
                return .obstacle(
                    "apply does not manage the data of \(foreign.name), so it cannot restore the snapshot there: "
                        + "restore it yourself, and remove snapshot from the file")
            }
            if blueprint.snapshot != nil, let empty {
                if let problem = world.findings.snapshotProblem { return .obstacle(problem) }
                return .step(.restore(empty.name))
            }
            return start(members, world) { .found($0) }
        }
        let whole = members.filter { world.place($0).runs || world.place($0).hasData }
        let facts = QuorumFacts(voters: members.count, working: whole.count)
        guard facts.holds else {
            return .obstacle(
                "only \(whole.count) of \(members.count) members have their data, and \(facts.needed) are needed: restore from a snapshot (--delete --delete-data, and snapshot in the file)"
            )
        }
        let stopped = whole.filter { !world.place($0).runs }
        return stopped.isEmpty
            ? start(whole, world, because: "they run, and do not answer yet")
            : start(stopped, world, because: stopped.count == 1 ? "it does not run" : "they do not run")
    }

    /// Somebody answers, and nobody leads.
    private func recover(_ world: World, _ cluster: Findings.Cluster) -> Verdict {
        let own = blueprint.members.filter { world.listed($0) != nil && (world.place($0).runs || world.place($0).hasData) }
        let stopped = own.filter { world.listed($0)?.works == false && !world.place($0).runs && world.listed($0)?.answer == nil }
        if !stopped.isEmpty { return start(stopped, world, because: "without \(stopped.count == 1 ? "it" : "them") there is no quorum") }
        let possible = cluster.voters.count { voter in voter.answer != nil || own.contains { Set($0.peerURLs) == Set(voter.peerURLs) } }
        let facts = QuorumFacts(voters: cluster.voters.count, working: possible)
        guard facts.holds else { return .obstacle("\(facts.sentence). The Members view of the console has the ways back") }
        return start(own, world, because: "there is no leader yet")
    }

    /// Members that should work, and do not.
    private func mend(_ world: World, _ cluster: Findings.Cluster, _ leader: Findings.Listed) -> Verdict? {
        let own = blueprint.members.compactMap { member in world.listed(member).map { (member: member, listed: $0, place: world.place(member)) } }
        let stopped = own.filter { $0.listed.hasStarted && !$0.listed.works && !$0.place.runs && $0.place.hasData && !world.replaced.contains($0.member.name) }
        if !stopped.isEmpty { return start(stopped.map(\.member), world, because: stopped.count == 1 ? "it does not run" : "they do not run") }
        if let silent = own.first(where: { $0.listed.hasStarted && !$0.listed.works && $0.place.runs && !world.replaced.contains($0.member.name) }) {
            return start([silent.member], world, because: "it runs, and does not answer yet")
        }
        // What was begun is brought to its end before anything else changes the members.
        if let new = own.first(where: { !$0.listed.hasStarted }) {
            return start([new.member], world, isNew: true, because: "it was added, and has not started") { .join($0[0]) }
        }
        if let learner = own.first(where: { $0.listed.isLearner && $0.listed.works }) {
            return .step(.promote(learner.member.name), cost: "when it has caught up. It cannot be made a learner again")
        }
        for (member, listed, place) in own where world.replaced.contains(member.name) && (place.runs || place.hasData) {
            // Its data are given up: without a quorum of the others nobody could take it in again.
            let after = cluster.verdict.quorum.after { $0.stop(listed.id) }.facts
            guard after.holds else {
                return .obstacle("\(member.name) cannot be replaced now: without it \(after.working) of \(after.voters) voters work, and \(after.needed) are needed")
            }
            if listed.id == leader.id, let heir = heir(of: leader, cluster) { return handOver(to: heir) }
            return .step(.setAside(member.name), because: "it is to be replaced", cost: meanwhile(without: listed, cluster))
        }
        if let lost = own.first(where: { !$0.listed.works && !$0.place.runs && $0.place.data == .none }) {
            return .step(.remove(lost.listed.id, name: lost.member.name), because: "its data are gone", cost: "it comes back as a new member")
        }
        return nil
    }

    /// Members that come, go, or are somewhere else.
    private func reshape(_ world: World, _ cluster: Findings.Cluster, _ leader: Findings.Listed) -> Verdict? {
        let missing = blueprint.members.filter { world.listed($0) == nil }
        let extra = cluster.members.filter { listed in !blueprint.members.contains { Set($0.peerURLs) == Set(listed.peerURLs) } }
        for listed in extra {
            if let member = missing.first(where: { $0.name == listed.name }), world.place(member).runs || world.place(member).hasData {
                if let reason = objection(toLosing: listed, cluster, "moving \(member.name)") { return .obstacle(reason) }
                if listed.id == leader.id, let heir = heir(of: leader, cluster) { return handOver(to: heir) }
                return .step(
                    .move(member.name), because: "\(listed.peerURLs.joined(separator: ",")) → \(member.peerURLs.joined(separator: ","))", cost: meanwhile(without: listed, cluster))
            }
            // A dead one counts for the quorum until it is gone.
            if !listed.works { return .step(removal(of: listed), because: "it does not answer, and the file has it no more", cost: Planner.removalCost) }
        }
        if let new = missing.first {
            if world.place(new).runs || world.place(new).hasData && world.place(new).data != .unknown {
                return .step(.setAside(new.name), because: "they are of an earlier membership, with which it cannot join")
            }
            return .step(.add(new.name), cost: "it gets all data from the leader, and does not vote yet")
        }
        if let listed = extra.first {
            let after = cluster.verdict.quorum.after { $0.remove(listed.id) }.facts
            guard after.holds else { return .obstacle("without \(listed.name) there would be \(after.sentence)") }
            if listed.id == leader.id, let heir = heir(of: leader, cluster) { return handOver(to: heir) }
            return .step(removal(of: listed), because: "the file has it no more", cost: Planner.removalCost)
        }
        let former = world.findings.record.members.first { member in blueprint.member(member.name) == nil && world.listed(member) == nil && world.place(member).runs }
        return former.map { .step(.stop($0.name), because: "it is no member any more") }
    }

    /// Members that run with other flags or another program: one after the other, and the leader last.
    private func roll(_ world: World, _ cluster: Findings.Cluster, _ leader: Findings.Listed) -> Verdict? {
        let course: ReleaseCourse
        do throws(ReleasePath.Refusal) { course = try self.course(world, cluster) } catch { return .obstacle(error.description) }
        if let target = cluster.downgradeTarget, let lowest = blueprint.members.compactMap({ wantedRelease($0, world) }).min(), lowest.minor > target.minor {
            return .step(.stay, because: "the cluster was going back to \(target.minor.text), and the file says \(lowest.text)")
        }
        var due: [(member: Blueprint.Member, listed: Findings.Listed, reason: String)] = []
        /// While others go first, a member keeps its release.
        func release(of member: Blueprint.Member, _ listed: Findings.Listed) -> String? {
            guard member.program.kind == .etcd else { return nil }
            return course.next[member.name] ?? (course.pending.contains(member.name) ? listed.answer?.version : world.place(member).version)
        }
        for member in blueprint.members {
            guard let listed = world.listed(member) else { continue }
            let place = world.place(member), next = course.next[member.name]
            guard case .running(let flags) = place.process else {
                if next != nil { return .obstacle("\(member.name) runs, and apply did not start it: stop it where it was started, and apply starts it as the file says") }
                continue
            }
            let reasons = [
                next.map { "\(listed.answer?.version ?? "") → \($0)" }, flags.flatMap(member.running(release(of: member, listed)).difference),
                place.isReplaced && !course.pending.contains(member.name) ? "its program was replaced" : nil,
            ].compactMap(\.self)
            if !reasons.isEmpty { due.append((member, listed, reasons.joined(separator: ", "))) }
        }
        guard let (member, listed, reason) = due.first(where: { $0.listed.id != leader.id }) ?? due.first else { return nil }
        if let reason = objection(toLosing: listed, cluster, "restarting \(member.name)") { return .obstacle(reason) }
        let version = release(of: member, listed)
        if let from = listed.answer.flatMap({ Release(reported: $0.version) }), let to = version.map({ Release($0) }), from.minor != to.minor,
            let step = prepare(from, to, world, cluster)
        {
            return step
        }
        if listed.id == leader.id, let heir = heir(of: leader, cluster) { return handOver(to: heir) }
        // Once for all of them.
        let isFirst = !cluster.members.contains { $0.answer?.version == version }
        return .step(
            .restart(member.name), because: reason + (isFirst ? course.reason.map { ". \($0)" } ?? "" : ""), cost: meanwhile(without: listed, cluster),
            versions: version.map { [member.name: $0] } ?? [:])
    }

    private func arrange(_ world: World) -> Verdict? {
        let named: ApplyRecord.Accounts? = world.findings.record.accounts
        guard !blueprint.access.isEmpty || named != nil else { return nil }
        // Of a cluster that has still to start nothing is known yet. It is looked at again then.
        guard let access = world.findings.access else { return world.findings.accessProblem.map { .obstacle("users and roles cannot be read: \($0)") } }
        guard let change = AccessChange.next(blueprint.access, access, named: named) else { return nil }
        let doubts = blueprint.access.doubt(about: change).map { [$0] } ?? []
        if let refusal = Safeguard().refusal(of: WriteEffect(removed: 1, of: "right"), doubts, flag: nil) { return .obstacle(refusal) }
        return .step(.access(change), cost: change.cost)
    }

    // MARK: Quorum

    private static let removalCost = "it cannot be undone. Its data stay where they are"

    /// Why a member must not be away now; nil: it may.
    private func objection(toLosing member: Findings.Listed, _ cluster: Findings.Cluster, _ act: String) -> String? {
        guard !options.allowsOutage, member.works, !member.isLearner else { return nil }
        let after = cluster.verdict.quorum.after { $0.stop(member.id) }.facts
        let failures = cluster.checks?.failures ?? []
        // It could not connect again, or it may be the one that has the right data.
        if let failure = failures.first(where: { [.peerCertificates, .revisions, .hashes].contains($0.topic) }) {
            return "\(act) is not safe: \(failure.text). --outage allows it all the same"
        }
        guard !after.holds else { return nil }
        if let failure = failures.first(where: { [.links, .reads, .progress].contains($0.topic) }) {
            return "\(act) would stop the writes until it is back: \(failure.text). --outage allows that"
        }
        return
            "\(act) would leave \(after.working) of \(after.voters) voters, and \(after.needed) \(after.needed == 1 ? "is" : "are") needed: writes would wait until it is back. --outage allows that"
    }

    private func meanwhile(without member: Findings.Listed, _ cluster: Findings.Cluster) -> String? {
        guard !member.isLearner else { return nil }
        let after = cluster.verdict.quorum.after { $0.stop(member.id) }.facts
        return after.holds ? "meanwhile \(after.brief)" : "writes wait until it is back"
    }

    /// Who leads next: one that stays, and that has been dealt with already. nil: nobody else can.
    private func heir(of leader: Findings.Listed, _ cluster: Findings.Cluster) -> Blueprint.Member? {
        let able = blueprint.members.filter { member in
            cluster.member(at: member.peerURLs).map { $0.id != leader.id && !$0.isLearner && $0.works } ?? false && !options.replaced.contains(member.name)
        }
        return able.max { a, b in (cluster.member(at: a.peerURLs)?.answer?.applied ?? 0) < (cluster.member(at: b.peerURLs)?.answer?.applied ?? 0) }
    }

    private func handOver(to heir: Blueprint.Member) -> Verdict {
        .step(.handOver(to: heir.name), because: "the leader is next", cost: "writes wait for a moment while it takes over")
    }
    private func removal(of listed: Findings.Listed) -> ApplyStep { .remove(listed.id, name: listed.name.isEmpty ? Format.hex(listed.id) : listed.name) }

    // MARK: Releases of etcd

    /// Our own members report the version of etcd that they are compatible with, which says nothing about their program.
    private func wantedRelease(_ member: Blueprint.Member, _ world: World) -> Release? {
        member.program.kind == .etcd ? world.place(member).version.flatMap { Release(reported: $0) } : nil
    }

    private func course(_ world: World, _ cluster: Findings.Cluster) throws(ReleasePath.Refusal) -> ReleaseCourse {
        var members: [ReleaseCourse.Member] = [], others: [(name: String, release: Release)] = [], unread: [String] = []
        for listed in cluster.members where listed.hasStarted {
            let own = blueprint.members.first { Set($0.peerURLs) == Set(listed.peerURLs) }
            if own?.program.kind == .quarterdeck { continue }
            let name = own?.name ?? (listed.name.isEmpty ? Format.hex(listed.id) : listed.name)
            guard let running = listed.answer.flatMap({ Release(reported: $0.version) }) else {
                unread.append(name)
                continue
            }
            guard let own, let wanted = wantedRelease(own, world) else {
                others.append((name, running))
                continue
            }
            members.append(
                ReleaseCourse.Member(
                    name: name, running: running, wanted: wanted, installed: world.place(own).installed, path: own.programs ?? own.program.path,
                    hasOtherReleases: own.programs != nil))
        }
        let isChange = members.contains { $0.running != $0.wanted } || members.isEmpty && blueprint.members.contains { wantedRelease($0, world) != nil }
        if let name = unread.first, isChange {
            throw ReleasePath.Refusal(description: "\(name) does not say which release of etcd it runs, and before that is known no release is changed")
        }
        return try ReleaseCourse(members, others: others)
    }

    /// The next step before the first member changes to another minor release. nil: nothing is left.
    private func prepare(_ from: Release, _ to: Release, _ world: World, _ cluster: Findings.Cluster) -> Verdict? {
        if let silent = cluster.members.first(where: { $0.hasStarted && !$0.works }) {
            return .obstacle("\(silent.name) does not work, and the change to etcd \(to.minor.text) needs a healthy cluster: start it, or remove it")
        }
        if MinorRelease.forbidsAuthentication(between: from, and: to) {
            guard let logins = world.findings.logins else {
                return .obstacle("no member answers whether authentication is on. It must be off while members change from etcd \(from.minor.text) to \(to.minor.text)")
            }
            if logins.areNeeded {
                if blueprint.access.isOn == false, let step = arrange(world) { return step }
                return .obstacle(
                    "authentication is on, and etcd \(from.minor.text) and \(to.minor.text) store changes to it in different forms. "
                        + "Apply auth: off with \(from.text) first, then the new version, then auth: on")
            }
            if to < from, logins.hasUsers { return .obstacle("etcd \(to.minor.text) cannot read the users that \(from.minor.text) has stored: delete all users first") }
        }
        let isBegun = cluster.members.contains { $0.answer.flatMap { Release(reported: $0.version) }?.minor == to.minor }
        if !isBegun, !world.findings.saved.contains(to.minor.text) {
            return .step(.save(before: to.minor.text), cost: "to restore the cluster if the \(to > from ? "upgrade" : "downgrade") fails")
        }
        // While one member still runs the older release, the cluster works as that does, and the others may go back to it at once.
        if to < from, !isBegun, MinorRelease.needsDowngradeJob(from: from), cluster.downgradeTarget != to.minor || cluster.members.contains(where: { !$0.isStored(for: to.minor) })
        {
            return .step(
                .goBack(to: to.minor.text), because: "etcdctl downgrade enable \(to.minor.text)",
                cost: "features that are new in \(from.minor.text) stop working. The downgrade can be cancelled while one member runs \(from.minor.text)")
        }
        return nil
    }

    /// A step that starts members. Each gets the release that its data are of, if that is another minor release than the file's.
    private func start(
        _ members: [Blueprint.Member], _ world: World, isNew: Bool = false, because reason: String? = nil, _ step: ([String]) -> ApplyStep = { .start($0) }
    ) -> Verdict {
        var versions: [String: String] = [:]
        let oldest = world.findings.cluster?.members.compactMap { $0.answer.flatMap { Release(reported: $0.version) } }.min()
        for member in members {
            guard let wanted = wantedRelease(member, world) else { continue }
            let before = isNew ? nil : world.findings.record.versions?[member.name].flatMap { Release(reported: $0) }
            let place = world.place(member)
            do throws(ReleasePath.Refusal) {
                versions[member.name] = try ReleaseCourse.start(
                    member.name, after: place.runs ? nil : before ?? oldest, wanted: wanted, installed: place.installed, path: member.program.path)
            } catch { return .obstacle(error.description) }
        }
        return .step(step(members.map(\.name)), because: reason, versions: versions)
    }

    // MARK: What is expected of a step

    private func foresee(_ planned: PlannedStep, _ world: inout World) {
        func run(_ name: String) {
            guard let member = blueprint.member(name)?.running(planned.versions[name]) else { return }
            world.findings.places[name, default: Findings.Place()].process = .running(flags: member.lastingFlags)
            world.findings.places[name]?.data = .of(member.program.kind)
            world.findings.places[name]?.isReplaced = false
        }
        func change(_ name: String, _ body: (inout Findings.Listed) -> Void) {
            guard let member = blueprint.member(name), let index = world.findings.cluster?.members.firstIndex(where: { Set($0.peerURLs) == Set(member.peerURLs) }) else { return }
            body(&world.findings.cluster!.members[index])
        }
        func answer(_ name: String) {
            let leader = world.findings.cluster?.leader?.id
            let version = planned.versions[name] ?? world.findings.places[name]?.version ?? ""
            change(name) { listed in
                listed.clientURLs = blueprint.member(name)?.clientURLs ?? []
                let before = listed.answer
                listed.answer = Findings.Answer(version: version, leader: leader ?? listed.id)
                listed.answer?.storage = before?.storage ?? ""
                listed.answer?.downgradeTarget = before?.downgradeTarget ?? ""
            }
        }
        switch planned.step {
        case .restore(let name):
            world.findings.record.phase = .founding
            world.findings.places[name, default: Findings.Place()].data = (blueprint.member(name)?.program.kind).map { .of($0) } ?? .unknown
        case .found(let names), .start(let names):
            for name in names { run(name) }
            if world.findings.cluster == nil {
                let members = blueprint.members.enumerated().map { index, member in
                    Findings.Listed(id: MemberID(UInt64(index + 1)), name: member.name, peerURLs: member.peerURLs, clientURLs: member.clientURLs)
                }
                world.findings.cluster = Findings.Cluster(id: 0, members: members)
                world.findings.record.cluster = nil
                // Those that ran before answer, too.
                for member in blueprint.members where world.place(member).runs { answer(member.name) }
            }
            // One after the other: the first of them leads where nobody did.
            for name in names { answer(name) }
            if let leader = world.findings.cluster?.leader?.id {
                for index in world.findings.cluster!.members.indices { world.findings.cluster!.members[index].answer?.leader = leader }
            }
            if world.findings.record.phase != .founded, world.findings.access == nil { world.findings.access = AccessFindings() }
            world.findings.record.phase = .founded
        case .add(let name):
            guard let member = blueprint.member(name) else { return }
            let id = MemberID((world.findings.cluster?.members.map(\.id.rawValue).max() ?? 0) &+ 1)
            world.findings.cluster?.members.append(Findings.Listed(id: id, name: "", peerURLs: member.peerURLs, clientURLs: [], isLearner: true))
        case .join(let name):
            run(name)
            answer(name)
            change(name) { $0.name = name }
        case .promote(let name): change(name) { $0.isLearner = false }
        case .move(let name):
            guard let member = blueprint.member(name), let index = world.findings.cluster?.members.firstIndex(where: { $0.name == name }) else { return }
            world.findings.cluster?.members[index].peerURLs = member.peerURLs
        case .setAside(let name):
            world.replaced.remove(name)
            world.findings.places[name]?.process = .stopped
            world.findings.places[name]?.data = .none
            change(name) { $0.answer = nil }
        case .remove(let id, let name):
            world.findings.cluster?.members.removeAll { $0.id == id }
            // Whoever is out ends.
            if blueprint.member(name) == nil { world.findings.places[name]?.process = .stopped }
        case .handOver(let name):
            guard let heir = blueprint.member(name).flatMap({ world.findings.cluster?.member(at: $0.peerURLs) }) else { return }
            for index in world.findings.cluster!.members.indices { world.findings.cluster!.members[index].answer?.leader = heir.id }
        case .restart(let name):
            run(name)
            answer(name)
            endDowngrade(&world)
        case .save(let release): world.findings.saved.insert(release)
        case .goBack(let release):
            for index in world.findings.cluster!.members.indices {
                world.findings.cluster!.members[index].answer?.storage = release
                world.findings.cluster!.members[index].answer?.downgradeTarget = release
            }
        case .stay: for index in world.findings.cluster!.members.indices { world.findings.cluster!.members[index].answer?.downgradeTarget = "" }
        case .stop(let name): world.findings.places[name]?.process = .stopped
        case .access(let change):
            change.foresee(&world.findings.access!)
        }
    }

    /// etcd ends a downgrade by itself once all members run its target.
    private func endDowngrade(_ world: inout World) {
        guard let cluster = world.findings.cluster, let target = cluster.downgradeTarget else { return }
        guard cluster.members.allSatisfy({ $0.answer.map { Release($0.version).minor == target.minor } ?? true }) else { return }
        for index in cluster.members.indices { world.findings.cluster!.members[index].answer?.downgradeTarget = "" }
    }
}
