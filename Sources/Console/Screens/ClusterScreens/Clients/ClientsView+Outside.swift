import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

// The view on a cluster without a ledger.
extension ClientsScreen {
    var outsideSentence: Sentence {
        let reason =
            clients.absence?.isRefused == true
            ? "Only root may read client statistics" : clients.absence?.reason ?? ""
        let way =
            clients.absence?.isRefused == true
            ? "Log in as root in Access (8) to see the programs."
            : "Programs, their calls and their watches cannot be known here. playground --engine etcd shows them."
        return Sentence(
            .neutral, "\(reason). These facts come from keys and logs.", "\(reason).",
            next: Sentence.Line(tone: .neutral, texts: [way, "Programs and their calls cannot be known here."]))
    }

    func outsideLines(width: Int) -> [[Span]] {
        let sections = ClientText.sections(of: clients.outside) + [slowSection]
        return Array(
            sections.flatMap { section in
                [[], [Span(section.title, .title, .bold)]]
                    + section.lines.flatMap { [Span($0, .text)].wrapped(max(10, width - 2)).map { [Span("  ")] + $0 } }
            }.dropFirst())
    }

    private var slowSection: ClientText.Section {
        let slow = state.slowCallers
        var lines = slow.callers.sorted { $0.count > $1.count }.map { caller in
            let last = Format.age(now.since(caller.lastAt))
            return
                "\(ClientText.safe(caller.host))  \(Format.count(caller.count)) × \(ClientText.safe(caller.method)), "
                + "up to \(Format.span(milliseconds: caller.slowestMilliseconds)), the last \(last) ago"
        }
        if slow.unlistedCount > 0 { lines.append("and \(Format.count(slow.unlistedCount)) of other callers") }
        if lines.isEmpty {
            lines = [
                slow.hasLog
                    ? "The logs name none. etcd 3.5 and later log calls of more than 300 ms."
                    : "No member's log is read. Add one in Log (0), or with --logs."
            ]
        }
        return ClientText.Section(title: "Callers of slow requests", lines: lines)
    }
}
