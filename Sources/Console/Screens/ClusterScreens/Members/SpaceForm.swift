import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Chooses how many revisions a compaction keeps.
struct SpaceForm: FormContent {
    private static let kept: [Int64] = [0, 1_000, 10_000, 100_000]

    /// Also defragments every member after the compaction, and disarms NOSPACE.
    let alsoFreesFiles: Bool
    private let newest: Int64
    var keep = FormField.choice(
        "keep",
        SpaceForm.kept.map {
            FormField.Option($0 == 0 ? "only current values" : Format.count($0), $0 == 0 ? "the newest value of each key" : "also the last \(Format.count($0)) revisions")
        })
    var oldest: FormField

    var title: String { alsoFreesFiles ? "Free space" : "Compact" }
    let action = "starts"
    var fields: [FieldPath] { [\.keep, \.oldest] }
    var unused: [FieldPath] { oldest.text.isEmpty ? [] : [\.keep] }
    let needsYes = true
    let patience: Int64? = 0

    init(_ cluster: ClusterState, alsoFreesFiles: Bool) {
        self.alsoFreesFiles = alsoFreesFiles
        newest = cluster.revision?.rawValue ?? 0
        oldest = .figure("from revision", "", .number(1...(newest < 1 ? 1 << 53 : Int(newest))), ifEmpty: "as chosen above")
    }

    private func revision() throws(Refusal) -> Revision {
        if let typed = try oldest.figure() { return Revision(Int64(typed)) }
        if newest < 1 { throw oldest.refusal("the newest revision is not known: type one") }
        let revision = newest - Self.kept[keep.choice]
        if revision < 1 { throw keep.refusal("there are no revisions before 1") }
        return Revision(revision)
    }

    func procedure(_ cluster: ClusterState, _ verdict: ClusterVerdict) throws(Refusal) -> Procedure {
        var jobs: [Procedure.Job] = [.compact(try revision())]
        if alsoFreesFiles {
            // First of all, since no member is defragmented while another one is away.
            jobs = Self.missing(verdict).map { .recover($0.id) } + jobs
            let leader = cluster.leader?.id
            let members = cluster.members.filter(\.hasStarted).map(\.id)
            jobs += (members.filter { $0 != leader } + members.filter { $0 == leader }).map { .defragment($0) }
            if cluster.alarms.contains(where: { $0.kind == "NOSPACE" }) { jobs.append(.disarm("NOSPACE")) }
        }
        return Procedure(title: title, jobs, members: cluster.members)
    }

    private static func missing(_ verdict: ClusterVerdict) -> [MemberVerdict] { verdict.members.filter(\.isMissing) }

    private static func names(_ members: [MemberVerdict], _ one: String, _ several: String) -> String {
        "\(members.map(\.name).joined(separator: ", ")) \(members.count == 1 ? one : several)"
    }

    func notes(_ model: Model) -> [[Span]] {
        guard let revision = try? revision(), let procedure = try? procedure(model.cluster, model.verdict)
        else { return [] }
        let loss =
            "Lost for good: values that were overwritten or deleted before rev \(Format.count(revision)). Current values stay. Watches at older revisions must restart."
        var lines: [[Span]] = [[Span(loss, .text)], []]
        let missing = alsoFreesFiles ? Self.missing(model.verdict) : []
        if !missing.isEmpty {
            lines = [[Span("\(Self.names(missing, "is", "are")) unavailable. Nothing is deleted until all members are up. S skips the wait.", .warn, .bold)], []] + lines
        }
        for (index, step) in procedure.steps.enumerated() {
            var note = ""
            if case .defragment(let id) = step.job {
                let member = model.cluster.members.first { $0.id == id }
                note = [
                    member?.dbSizeBytes.map { Format.bytes(Int($0)) },
                    member?.role == .leader ? "leader goes last" : nil,
                ].compactMap(\.self).joined(separator: ", ")
            }
            lines.append([Span("\(index + 1)  ", .dim), Span(procedure.text(step), .text), Span(note.isEmpty ? "" : "  \(note)", .dim)])
        }
        if alsoFreesFiles {
            let away = "Defragmenting blocks a member for seconds per gigabyte. It runs on one member at a time, and only while all others are up."
            let keepsServing = model.cluster.members.contains { $0.isQuotaOnUsedBytes == true }
            let rule = keepsServing ? "A member keeps serving while it is defragmented." : away
            lines.append([Span(rule, .dim)])
            let unreached = model.verdict.members.filter { $0.works && !$0.isReached || $0.isUnseen }
            if !unreached.isEmpty {
                lines.append([Span("\(Self.names(unreached, "cannot", "cannot")) be reached from here: defragment there by hand, then skip the step.", .warn)])
            }
        }
        return lines
    }

    func submit(in model: inout Model) throws(Refusal) {
        let procedure = try procedure(model.cluster, model.verdict)
        MembersScreen.act(in: &model) { $0.begin(procedure) }
    }
}
