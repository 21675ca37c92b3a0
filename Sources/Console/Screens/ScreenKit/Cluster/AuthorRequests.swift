import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The revisions whose authors were asked for. An event can arrive before the ledger has the answer to its write, so a
/// revision is asked for more than once.
struct AuthorRequests: Sendable {
    private static let tryLimit = 3
    private static let pauseLength: TimeSpan = .milliseconds(300)

    private var tries: [Revision: Int] = [:]
    private var askedAt: Moment?

    /// Returns the revisions to ask for now.
    mutating func take(_ missing: [Revision], at now: Moment) -> [Revision] {
        let wanted = missing.filter { tries[$0, default: 0] < Self.tryLimit }
        guard !wanted.isEmpty, askedAt.map({ now.since($0) >= Self.pauseLength }) ?? true else { return [] }
        if tries.count > 1_024 { tries = [:] }
        for revision in wanted { tries[revision, default: 0] += 1 }
        askedAt = now
        return wanted
    }
}

extension ConsoleUser {
    /// Asks for the authors that are not known yet. They arrive in `clients.authors`.
    package mutating func findAuthors(of revisions: [Revision]) {
        guard clients.hasLedger || cluster.keptDirectory != nil, replay == nil else { return }
        let missing = Set(revisions).filter { clients.authors[$0] == nil }.sorted()
        let wanted = console.authorRequests.take(missing, at: now)
        if !wanted.isEmpty { ask(.clients(.findAuthors(wanted))) }
    }
}

extension ClusterReader {
    /// The program that wrote a revision, and its user if there is room.
    package func authorCell(_ revision: Revision) -> TableCell {
        guard let author = clients.authors[revision] else { return .empty }
        let name = clients.name(of: author)
        let whole = [Span(name, .text), Span(author.user.isEmpty ? "" : " as " + ClientText.safe(author.user), .dim)]
        return .fitted { whole.cellWidth <= $0 ? whole : [Span(Format.fitted(name, $0), .text)] }
    }

    /// nil: its author is not known.
    package func timeOfWrite(_ revision: Revision) -> Moment? {
        clients.authors[revision].map { Moment(microseconds: $0.at) }
    }
}
