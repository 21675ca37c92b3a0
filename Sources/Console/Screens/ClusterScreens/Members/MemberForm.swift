import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Adds a member, alone or in place of another one.
struct MemberForm: FormContent {
    /// Removed first: a dead voter counts for the quorum until then.
    let replaced: MemberState?
    var name, urls: FormField
    var kind = FormField.choice(
        "joins as",
        [
            .init("learner", "gets the data first, and counts for the quorum once it is promoted"), .init("voter", "counts for the quorum at once, long before it has the data"),
        ])

    var title: String { replaced.map { "Replace \($0.name)" } ?? "Add a member" }
    var action: String { replaced == nil ? "adds it" : "continues" }
    var fields: [FieldPath] { [\.name, \.urls, \.kind] }
    let patience: Int64? = 0

    init(_ screen: MembersScreen, replacing replaced: MemberState?) {
        self.replaced = replaced
        let hint = "comma-separated; the member listens there (--listen-peer-urls)"
        if let replaced {
            name = .text("name", screen.shownName(replaced), hint: "--name of the member")
            urls = .text("peer URLs", (replaced.peerURLs ?? []).joined(separator: ","), hint: hint)
        } else if let former = screen.cluster.formerMembers.first {
            name = .text("name", former.name, hint: "--name of the member", isProposed: true)
            urls = .text("peer URLs", former.peerURLs.joined(separator: ","), hint: hint)
        } else {
            name = .text("name", Self.nextName(screen.cluster), hint: "--name of the member", isProposed: true)
            urls = .text("peer URLs", Self.nextURL(screen.cluster), hint: hint)
        }
    }

    /// n1, n2, n3: n4.
    private static func nextName(_ cluster: ClusterState) -> String {
        let names = Set(cluster.members.map(\.name))
        guard let last = cluster.members.filter(\.hasStarted).map(\.name).max(), let digits = last.lastIndex(where: { !$0.isASCII || !$0.isNumber }) else { return "" }
        let head = last[...digits]
        guard let number = Int(last[last.index(after: digits)...]) else { return "" }
        return (number + 1...number + 100).lazy.map { "\(head)\($0)" }.first { !names.contains($0) } ?? ""
    }

    /// On one machine the next port, else what all URLs begin with.
    private static func nextURL(_ cluster: ClusterState) -> String {
        let known = cluster.members.flatMap { $0.peerURLs ?? [] }.compactMap { MemberURL($0) }.sorted { $0.port < $1.port }
        guard let last = known.last else { return "http://" }
        guard known.allSatisfy(\.isLocal) else { return last.isTLS ? "https://" : "http://" }
        let step = known.count > 1 ? last.port - known[known.count - 2].port : 10
        let port = last.port + max(2, step)
        return MemberURL(isTLS: last.isTLS, host: last.host, port: port <= 65_535 ? port : last.port + 2).text
    }

    private var isLearner: Bool { kind.choice == 0 }

    private func member(_ cluster: ClusterState) throws(Refusal) -> NewMember {
        let text = name.text
        if text.isEmpty { throw name.refusal("a name is missing") }
        if text.contains(where: { $0 == "," || $0 == "=" || $0.isWhitespace }) || text.hasPrefix("-") {
            throw name.refusal("a name has no blank, comma or =, and does not begin with -")
        }
        if cluster.members.contains(where: { $0.id != replaced?.id && $0.name == text }) { throw name.refusal("\(text) is a member already") }
        return NewMember(name: text, peerURLs: try urls.peerURLs(in: cluster, of: replaced?.id), isLearner: isLearner)
    }

    /// The quorum with the new member, before it runs.
    private func outlook(_ world: World) -> QuorumOutlook {
        QuorumOutlook(world, "Until the new member starts") { quorum in
            if let replaced { quorum.remove(replaced.id) }
            if !isLearner { quorum.add(MemberID(.max)) }
        }
    }

    func notes(_ model: Model) -> [[Span]] {
        let advice = replaced.map {
            $0.isUp
                ? "Its data are discarded, so save a snapshot of \($0.name) first (b)."
                : "If its data are intact, start \($0.name) again instead. Otherwise it is removed first: a down voter still counts toward the quorum."
        }
        let line = (try? member(model.cluster)).map { QuestionText.line(.add($0)) } ?? []
        return (advice.map { [[Span($0, .text)]] } ?? []) + outlook(model.world).lines + line
    }

    func submit(in model: inout Model) throws(Refusal) {
        let new = try member(model.cluster)
        let procedure = Procedure(adding: [new], replacing: replaced, in: model.cluster)
        let question = BeginProcedure(procedure: procedure, outlook: outlook(model.world), removes: replaced?.name)
        // A removal cannot be undone, and Enter is easily pressed.
        guard replaced != nil || question.outlook.isDangerous else { return question.confirmed(in: &model) }
        let needsName = question.outlook.isDangerous || model.mode == .ask || replaced?.isSilent == true
        model.overlay = Confirmation(question, proof: needsName ? replaced?.name ?? new.name : nil)
    }
}

extension Procedure {
    init(adding members: [NewMember], replacing replaced: MemberState?, in cluster: ClusterState) {
        var jobs: [Job] = []
        if let replaced {
            jobs.append(.remove(replaced.id))
            // The others agree, so they can accept writes while the new one starts.
            if cluster.alarms.contains(where: { $0.kind == "CORRUPT" }) { jobs.append(.disarm("CORRUPT")) }
        }
        for new in members {
            jobs += new.isOwnNode ? [.add(new)] : [.add(new), .start(new)]
            if new.isLearner { jobs.append(.promote(new)) }
        }
        let names = members.map(\.name).joined(separator: " ")
        self.init(title: replaced.map { "Replace \($0.name)" } ?? "Add \(names)", jobs, members: cluster.members)
    }

    /// The last member that its steps add.
    var newMember: NewMember? {
        steps.compactMap { step -> NewMember? in if case .add(let new) = step.job { new } else { nil } }.last
    }
}

extension ClusterReader {
    /// This console has started the nodes, and can start more.
    var ownsNodes: Bool { cluster.kind == .playground && cluster.isGuest != true }
}

extension MembersScreen {
    /// A playground names and starts its new node itself, so it only asks for a yes.
    mutating func askToAdd(replacing replaced: MemberState?) {
        guard ownsNodes else { return overlay = Form(MemberForm(self, replacing: replaced)) }
        let taken = cluster.members.filter { $0.id != replaced?.id }.map(\.name)
        let wanted = MemberOrder.nodeNames.filter { $0 == replaced?.name }
        do {
            askToAdd(nodes: try MemberOrder.newNames(wanted, besides: taken), replacing: replaced)
        } catch {
            refuse(Obstacle(error.description))
        }
    }

    /// Asks before the playground starts nodes with these names.
    mutating func askToAdd(nodes names: [String], replacing replaced: MemberState? = nil) {
        let new = names.map { NewMember(name: $0, peerURLs: [], isLearner: true) }
        let outlook = QuorumOutlook(world, "Until the new node can vote") { if let replaced { $0.remove(replaced.id) } }
        let procedure = Procedure(adding: new, replacing: replaced, in: cluster)
        let question = BeginProcedure(procedure: procedure, outlook: outlook, removes: replaced?.name)
        overlay = Confirmation(question, proof: outlook.isDangerous ? replaced?.name : nil)
    }
}

struct BeginProcedure: Question {
    var procedure: Procedure
    var outlook: QuorumOutlook
    var removes: String?

    func text(_ model: Model) -> QuestionText {
        var lines = outlook.lines
        if let removes {
            lines += QuestionText.wrapped("\(removes) is removed permanently: its data directory cannot be reused.")
        }
        for (index, step) in procedure.steps.enumerated() { lines.append([Span("\(index + 1)  ", .dim), Span(procedure.text(step), .text)]) }
        return QuestionText("\(procedure.title)?", lines)
    }

    func confirmed(in model: inout Model) { MembersScreen.act(in: &model) { $0.begin(procedure) } }
}

extension Procedure.Job {
    func text(_ name: (MemberID) -> String) -> String {
        switch self {
        case .compact(let revision): "compact to rev \(Format.count(revision))"
        case .defragment(let member): "defragment \(name(member))"
        case .disarm(let kind): "disarm \(kind)"
        case .remove(let member): "remove \(name(member))"
        case .add(let new) where new.isOwnNode: "start \(new.name) as a learner"
        case .add(let new): "add \(new.name) as a \(new.isLearner ? "learner" : "voter")"
        case .start(let new): "start \(new.name) on its machine"
        case .recover(let member): "start \(name(member)) again: the next steps need it"
        case .promote(let new): "promote \(new.name) when it has caught up"
        }
    }
}
