import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// The page about faults that followed each other in a playground: what was done, what each program suffered, which
/// keys changed, and how to repeat it.
struct FaultPage {
    /// A later fault begins a page of its own.
    private static let pauseTime: TimeSpan = .seconds(60)
    private static let accountLimit: Int = 20
    /// The programs that get a line of their own, for each fault.
    private static let programLimit: Int = 12

    /// Oldest first. Never empty.
    private(set) var accounts: [HarmAccount]

    /// - Parameter accounts: oldest first.
    static func all(in accounts: [HarmAccount]) -> [FaultPage] {
        var pages: [FaultPage] = []
        for account in accounts {
            if let last = pages.last, account.start.since(last.span.upperBound) <= pauseTime,
                last.accounts.count < accountLimit
            {
                pages[pages.count - 1].accounts.append(account)
            } else if !account.acts.isEmpty {
                pages.append(FaultPage(accounts: [account]))
            }
        }
        return pages
    }

    var span: TimeRange { accounts.map(\.span).reduce(accounts[0].span) { $0.joined(with: $1) } }
    var title: String { accounts.prefix(3).map(\.title).joined(separator: "; ") + (accounts.count > 3 ? "; …" : "") }

    /// - Parameter engine: that of the playground's nodes.
    func report(titled title: String, engine: String?, zone: ZoneRules) -> Report {
        let keys: [String] = accounts.flatMap { account in
            (account.keys ?? []).map { accounts.count > 1 ? "\(account.title): \($0)" : $0 }
        }
        let repetition = Repetition(accounts, engine: engine)
        return Report(
            title: title, summary: summary,
            sections: [
                .init("What was done", deeds(zone)), .init("What clients felt", accounts.flatMap(lines)),
                .init("Keys that changed", keys), .init("Repeat it", repetition.remarks, code: repetition.command),
            ])
    }

    private var summary: String {
        let all: [(account: HarmAccount, harm: ProgramHarm)] = accounts.flatMap { account in
            account.programs.map { (account, $0) }
        }
        let rest: String = accounts.allSatisfy(\.isFinal) ? "" : " The harm may not be over yet."
        guard let (account, worst) = all.max(by: { $0.harm.severity < $1.harm.severity }) else {
            return "\(title): no program was calling the cluster.\(rest)"
        }
        let count: Int = Set(all.map(\.harm.program)).count
        let harmed: Int = Set(all.filter { $0.harm.outcome >= .harmed }.map(\.harm.program)).count
        let share: String = count > 1 && harmed > 0 ? " \(harmed) of \(count) programs had errors or stalls." : ""
        return "\(account.title): \(worst.fact)\(share)\(rest)"
    }

    private func deeds(_ zone: ZoneRules) -> [String] {
        let notes: [HarmAccount.Note] = accounts.flatMap { account in
            account.elections
                + account.acts.map { act in
                    let length: String =
                        act.until.map { $0 > act.since ? ", for \(Format.span($0.since(act.since)))" : "" }
                        ?? ", and not healed"
                    let author: String = act.by.isEmpty || act.by == "you" ? "" : ", by \(act.by)"
                    return HarmAccount.Note(at: act.since, text: act.text + length + author + ".")
                }
        }
        return notes.sorted { $0.at < $1.at }.map { "\(Format.clock($0.at, zone: zone)): \($0.text)" }
    }

    private func lines(of account: HarmAccount) -> [String] {
        Self.lines(of: account.programs).map { accounts.count > 1 ? "\(account.title): \($0)" : $0 }
    }

    /// A line for each program that suffered, with its failed calls and the reason. The others share one.
    static func lines(of programs: [ProgramHarm]) -> [String] {
        let harmed: [ProgramHarm] = programs.filter(\.isHarmed)
        var lines: [String] = harmed.prefix(programLimit).map { harm in
            let calls: [String] = harm.failures.map { failure in
                let isRead: Bool = failure.call.hasPrefix("get ")
                let fate: String = isRead ? "its library may have sent it again" : failure.fate
                let remark: String = fate == "failed" ? "" : " (\(fate.replacing("failed, ", with: "but ")))"
                return "Its \(failure.call) got \"\(failure.error)\"\(remark)."
            }
            return ([harm.fact] + [harm.reason].compactMap(\.self) + calls).joined(separator: " ")
        }
        if harmed.count > programLimit { lines.append("\(harmed.count - programLimit) more programs suffered less.") }
        let groups: [(ProgramHarm.Outcome, String)] = [
            (.unharmed, "No call waited or failed at a node"), (.unknown, "Not known, since no call was answered"),
        ]
        for (outcome, text) in groups {
            let names: [String] = programs.filter { !$0.isHarmed && $0.outcome == outcome }.map(\.program)
            let more: [String] = names.count > programLimit ? ["\(names.count - programLimit) more"] : []
            if !names.isEmpty { lines.append("\(text): \(Format.list(names.prefix(programLimit) + more)).") }
        }
        return lines
    }
}
