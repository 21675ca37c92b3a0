import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

struct QuorumOutlook {
    var before: QuorumFacts
    var after: QuorumFacts
    /// `Afterwards`, `While it is away`.
    var time: String

    /// The change would stop the cluster, or may do so. The person has to type a name.
    var isDangerous: Bool { !after.holds }

    init(_ world: World, _ time: String = "Afterwards", _ change: (inout Quorum) -> Void) {
        let quorum = world.verdict.quorum
        (before, after, self.time) = (quorum.facts, quorum.after(change).facts, time)
    }

    var lines: [[Span]] {
        if after.holds { return QuestionText.wrapped("\(time): \(after.sentence).", after.working == after.needed ? .warn : .text) }
        if before.isLed == false, !before.lacksOnlyLeader {
            return QuestionText.wrapped("The cluster has no quorum, and a change of the members needs one. Recover it first.", .bad)
        }
        if after.lacksOnlyLeader { return QuestionText.wrapped("The cluster does not have a leader now: wait for the election.", .bad) }
        if after.isOpen { return QuestionText.wrapped("\(time): \(after.sentence). If they do not work, this stops the cluster.", .bad) }
        guard before.holds else {
            return QuestionText.wrapped(
                "The cluster does not have a quorum now, and will not have one \(time.lowercased()): \(after.working) of \(after.voters), \(after.needed) needed.", .bad)
        }
        return [[Span("THIS STOPS THE CLUSTER.", .bad, .bold)]]
            + QuestionText.wrapped(
                "\(time) \(after.working) of \(after.voters) voters \(after.working == 1 ? "works" : "work") and \(after.needed) are needed: every write and every linearizable read waits, and no member can be added or removed to mend it.",
                .bad)
    }
}

extension QuestionText {
    /// The width of a question at its narrowest.
    package static func wrapped(_ text: String, _ slot: Slot = .text) -> [[Span]] { Format.wrapped(text, 66).map { [Span($0, slot)] } }

    package static func line(_ act: MemberAct) -> [[Span]] { act.etcdctl.map { wrapped($0, .dim) } ?? [] }
}

extension MembersScreen {
    /// The message of the server, with its meaning.
    static func explained(_ message: String) -> String {
        if message.contains("permission denied") { return "\(message): this needs the root role" }
        if message.contains("user name is empty") { return "\(message): log in as root (--user)" }
        return MembershipRefusal.explained(message)
    }

    mutating func askRemoval(of member: MemberState) {
        let name = shownName(member)
        let question = RemoveMember(member: member.id, name: name)
        overlay = Confirmation(question, proof: mode == .ask || question.outlook(world).isDangerous ? name : nil)
    }

    /// - Parameter members: in the order of their removal.
    mutating func askRemoval(of members: [MemberState]) {
        guard members.count > 1 else { return members.forEach { askRemoval(of: $0) } }
        let names = members.map(shownName).joined(separator: " ")
        let outlook = QuorumOutlook(world) { quorum in members.forEach { quorum.remove($0.id) } }
        let procedure = Procedure(title: "Remove \(names)", members.map { .remove($0.id) }, members: cluster.members)
        let question = BeginProcedure(procedure: procedure, outlook: outlook, removes: "Each of them")
        overlay = Confirmation(question, proof: mode == .ask || outlook.isDangerous ? names : nil)
    }

    mutating func askDefragmentation(of member: MemberState) {
        let question = DefragmentMember(member: member.id, name: member.name, endpoint: member.endpoint)
        let voters = cluster.members.count { $0.role != .learner }
        // A single member is always away during its defragmentation.
        overlay = Confirmation(question, proof: !question.keepsServing(world) && question.outlook(world).isDangerous && voters > 2 ? member.name : nil)
    }
}

struct StepRequest: Request {
    var act: MemberAct

    var verb: String { act.title }
    func command(_ id: RequestID) -> Command { .cluster(.members(MemberCommand(id, act))) }
    func done(_ answer: Answer, in model: inout Model) { MembersScreen.act(in: &model) { $0.stepEnded(act, .success(answer.detail)) } }
    func failed(_ message: String, in model: inout Model) {
        MembersScreen.act(in: &model) { $0.stepEnded(act, .failure(Procedure.Refused(reason: MembersScreen.explained(message)))) }
    }
    func unknown(_ message: String, in model: inout Model) { failed("may or may not have happened: \(message)", in: &model) }
}

/// An act with a receipt, and an undo step if it can be undone.
private struct MemberRequest: Request {
    var act: MemberAct
    var receipt: String
    var undo: MemberUndo?

    var verb: String { act.title }
    func command(_ id: RequestID) -> Command { .cluster(.members(MemberCommand(id, act))) }

    func done(_ answer: Answer, in model: inout Model) {
        model.say([receipt, answer.detail, answer.took].compactMap(\.self).joined(separator: " · "))
        if let undo { MembersScreen.act(in: &model) { $0.remember(undo) } }
    }

    func failed(_ message: String, in model: inout Model) { model.say("\(verb) failed: \(MembersScreen.explained(message))", .bad) }
}

struct RemoveMember: Question {
    var member: MemberID
    var name: String

    func outlook(_ world: World) -> QuorumOutlook { QuorumOutlook(world) { $0.remove(member) } }

    func text(_ model: Model) -> QuestionText {
        let leads = model.verdict.leader == member
        var lines = outlook(model.world).lines
        if let found = model.verdict[member], found.works, !found.isReached {
            lines += QuestionText.wrapped("It works\(found.report.map { ": \($0)" } ?? ""). It does not respond \(found.vantage).", .warn)
        }
        if let endpoint = model.cluster.members.first(where: { $0.id == member && $0.hasStarted })?.endpoint {
            lines += QuestionText.wrapped("Clients that know only \(endpoint) lose the cluster.")
        }
        if model.cluster.successor(of: member, at: model.now, faults: model.faults.map(\.fault)) != nil {
            lines += QuestionText.wrapped("It leads: another voter takes over first.", .warn)
        } else if leads {
            let text = "It leads, and cannot hand over from here: writes wait for an election."
            lines += QuestionText.wrapped(text, .warn)
        }
        let end = model.ownsNodes ? "It stops, and its data are deleted." : "It stops, and cannot rejoin with its data."
        lines += QuestionText.wrapped("\(end) No undo: A adds a new member.")
        return QuestionText("Remove \(name) from the cluster?", lines + QuestionText.line(.remove(member)))
    }

    func confirmed(in model: inout Model) { model.send(MemberRequest(act: .remove(member), receipt: "\(name) removed")) }
}

struct PromoteMember: Question {
    var member: MemberID
    var name: String

    func text(_ model: Model) -> QuestionText {
        let works = model.verdict[member]?.works ?? false, outlook = QuorumOutlook(model.world) { $0.promote(member, works: works) }
        return QuestionText(
            "Promote \(name) to voter?",
            outlook.lines + QuestionText.wrapped("No undo: a voter can only be removed.")
                + QuestionText.line(.promote(member)))
    }

    func confirmed(in model: inout Model) { model.send(MemberRequest(act: .promote(member), receipt: "\(name) votes")) }
}

struct DefragmentMember: Question {
    var member: MemberID
    var name: String
    var endpoint: String

    func outlook(_ world: World) -> QuorumOutlook { QuorumOutlook(world, "While it is away") { $0.stop(member) } }

    /// Quarterdeck's engine serves reads and writes during a defragmentation.
    func keepsServing(_ world: World) -> Bool { world.cluster.members.first { $0.id == member }?.isQuotaOnUsedBytes == true }

    func text(_ model: Model) -> QuestionText {
        let state = model.cluster.members.first { $0.id == member }
        var lines: [[Span]] = []
        if let size = state?.dbSizeBytes, let holes = state?.holesBytes {
            lines += QuestionText.wrapped("Its file has \(Format.bytes(Int(size))); \(Format.bytes(Int(holes))) of that can be freed.")
        }
        if keepsServing(model.world) {
            lines += QuestionText.wrapped("It keeps serving. Its disk needs room for a copy of the data in use.")
        } else {
            lines += QuestionText.wrapped("It blocks all requests while it is defragmented: seconds for each gigabyte.")
            lines += outlook(model.world).lines
        }
        lines += QuestionText.line(.defragment(member, endpoint: endpoint))
        return QuestionText("Defragment \(name)?", lines)
    }

    func confirmed(in model: inout Model) {
        let procedure = Procedure(title: "Defragment \(name)", [.defragment(member)], members: model.cluster.members)
        MembersScreen.act(in: &model) { $0.begin(procedure) }
    }
}

struct DisarmAlarms: Question {
    func text(_ model: Model) -> QuestionText {
        let kinds = Set(model.cluster.alarms.map(\.kind)).sorted()
        var lines: [[Span]] = []
        if kinds.contains("NOSPACE") {
            lines += QuestionText.wrapped(
                "Writes are accepted again. If the database is still at its quota, the alarm returns.")
        }
        if kinds.contains("CORRUPT") {
            lines += QuestionText.wrapped(
                "Writes are accepted again, even by a member whose data may be wrong: replace that first.", .warn)
        }
        return QuestionText(
            "Disarm the alarm \(kinds.joined(separator: " and "))?", lines + QuestionText.line(.disarm(kind: "")))
    }

    func confirmed(in model: inout Model) {
        for kind in Set(model.cluster.alarms.map(\.kind)).sorted() { model.send(MemberRequest(act: .disarm(kind: kind), receipt: "\(kind) is off")) }
    }
}

struct MoveLeader: Question, Request {
    var member: MemberID
    var name: String
    var before: MemberState?

    let verb = "transfer leadership"
    func command(_ id: RequestID) -> Command { .cluster(.transferLeadership(id, to: member)) }

    func done(_ answer: Answer, in model: inout Model) {
        model.say("\(answer.detail ?? "\(name) leads") · \(answer.took)")
        if let before { MembersScreen.act(in: &model) { $0.remember(.led(before: before.id, name: before.name)) } }
    }

    func failed(_ message: String, in model: inout Model) { model.say("\(verb) failed: \(MembersScreen.explained(message))", .bad) }

    func text(_ model: Model) -> QuestionText {
        let lines = QuestionText.wrapped("Writes wait for a moment while it takes over. The quorum stays as it is.") + [[Span("etcdctl move-leader \(Format.hex(member))", .dim)]]
        return QuestionText("Transfer leadership to \(name)?", note: [Span("U undoes", .dim)], lines)
    }
}

/// Changes the URLs at which the other members reach this one.
struct PeerURLForm: FormContent {
    var member: MemberState
    let action = "changes them"
    var urls: FormField

    var title: String { "Peer URLs of \(member.name)" }
    var fields: [FieldPath] { [\.urls] }

    init(_ member: MemberState) {
        self.member = member
        urls = .text(
            "peer URLs", (member.peerURLs ?? []).joined(separator: ","),
            hint: "comma-separated; the member itself must listen there (--listen-peer-urls)")
    }

    func submit(in model: inout Model) throws(Refusal) {
        let new = try urls.peerURLs(in: model.cluster, of: member.id)
        if Set(new) == Set(member.peerURLs ?? []) { throw urls.refusal("these are its URLs now") }
        model.overlay = Confirmation(ChangePeerURLs(member: member, urls: new))
    }
}

extension FormField {
    /// Refuses what the servers would refuse too, and what they should. (etcd accepts a text that is not a URL, and its members stop.)
    func peerURLs(in cluster: ClusterState, of own: MemberID?) throws(Refusal) -> [String] {
        let urls = text.split(whereSeparator: { $0 == "," || $0 == " " }).map(String.init)
        if urls.isEmpty { throw refusal("a URL is missing, such as http://10.0.0.1:2380") }
        for url in urls {
            let isSocket = ["unix://", "unixs://"].contains { url.hasPrefix($0) && url.count > $0.count }
            if !isSocket, MemberURL(url) == nil { throw refusal("\(url): not like http://10.0.0.1:2380") }
            if let other = cluster.members.first(where: { $0.id != own && $0.peerURLs?.contains(url) == true }) { throw refusal("\(url) is \(other.name)'s") }
        }
        if Set(urls).count < urls.count { throw refusal("the same URL twice") }
        return urls
    }
}

private struct ChangePeerURLs: Question {
    var member: MemberState
    var urls: [String]

    func text(_ model: Model) -> QuestionText {
        var lines = QuestionText.wrapped("from  " + (member.peerURLs ?? []).joined(separator: ","), .dim) + QuestionText.wrapped("to    " + urls.joined(separator: ","))
        let without = model.verdict.quorum.after { $0.stop(member.id) }.facts
        lines += QuestionText.wrapped(
            "If nothing listens there, \(member.name) is isolated: \(without.brief).", without.holds ? .text : .bad)
        // (etcd 3.5.1 does.)
        if member.role == .learner {
            lines += QuestionText.wrapped("It is a learner: on older etcd releases, this also promotes it.", .warn)
        }
        return QuestionText("Change the peer URLs of \(member.name)?", note: [Span("U undoes", .dim)], lines + QuestionText.line(.changePeerURLs(member.id, urls)))
    }

    func confirmed(in model: inout Model) {
        let undo = member.peerURLs.map { MemberUndo.changedURLs(member.id, name: member.name, before: $0) }
        model.send(MemberRequest(act: .changePeerURLs(member.id, urls), receipt: "\(member.name) is reached at \(urls.joined(separator: ","))", undo: undo))
    }
}

struct UndoMemberChange: Question {
    var step: MemberUndo

    private func act(_ cluster: ClusterState) -> MemberAct? {
        switch step {
        case .added(let new): new.member(in: cluster).map { .remove($0.id) }
        case .changedURLs(let id, _, let before): .changePeerURLs(id, before)
        case .led: nil
        }
    }

    func text(_ model: Model) -> QuestionText {
        var lines = [[Span(step.title, .text, .bold)]]
        if case .remove(let id)? = act(model.cluster) { lines += RemoveMember(member: id, name: "").outlook(model.world).lines }
        if let act = act(model.cluster) { lines += QuestionText.line(act) }
        return QuestionText("Undo?", lines)
    }

    func confirmed(in model: inout Model) {
        MembersScreen.act(in: &model) { $0.state.undoSteps.removeAll { $0 == step } }
        if case .led(let before, let name) = step {
            model.send(.node("lead \(name)") { .transferLeadership($0, to: before) })
        } else if let act = act(model.cluster) {
            model.send(MemberRequest(act: act, receipt: "undone: \(step.title)"))
        } else {
            model.say("nothing to undo: it has been removed", .warn)
        }
    }
}

struct SaveSnapshot: Request {
    var member: MemberID
    var endpoint: String
    var path: String

    let verb = "snapshot"
    func command(_ id: RequestID) -> Command { .cluster(.members(MemberCommand(id, .saveSnapshot(of: member, endpoint: endpoint, path: path)))) }

    func done(_ answer: Answer, in model: inout Model) {
        MembersScreen.act(in: &model) { $0.state.snapshot = nil }
        model.say("snapshot \(answer.detail ?? "saved")")
    }

    func failed(_ message: String, in model: inout Model) {
        MembersScreen.act(in: &model) { $0.state.snapshot = nil }
        model.say("snapshot: \(MembersScreen.explained(message))", .bad)
    }
}

struct CompareHistories: Request {
    let verb = "comparing histories"
    func command(_ id: RequestID) -> Command { .cluster(.members(MemberCommand(id, .compareHistories))) }

    func done(_ answer: Answer, in model: inout Model) {
        let comparison = model.screens[MembersScreen.self].comparison
        let voters = Set(model.cluster.members.filter { $0.role != .learner }.map(\.id))
        if comparison?.isEqual == true {
            model.say("the members' hashes match · \(answer.took)")
        } else if let outliers = comparison?.outliers(among: voters), !outliers.isEmpty {
            model.say("\(outliers.map(model.name(of:)).joined(separator: ", ")) differs from the majority · \(answer.took)", .bad)
        } else {
            model.say("no majority has the same hash", .bad)
        }
    }

    func failed(_ message: String, in model: inout Model) { model.say("\(verb) failed: \(MembersScreen.explained(message))", .bad) }
}
