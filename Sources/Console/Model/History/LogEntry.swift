import Base

/// A fact about the consensus in a line of a member's log.
package struct LogEntry: Hashable, Sendable {
    package enum Content: Hashable, Sendable {
        case step(ObservedEvent.Kind, Term)
        case remark(LogRemark)
    }

    /// The member that the line is about.
    package var node: MemberID
    /// By the log's own clock, until `LogMerger` puts it on the console's.
    package var at: Moment
    package var content: Content
    package var origin: RaftEvent.Origin

    package init(_ content: Content, about node: MemberID, origin: RaftEvent.Origin) {
        self.node = node
        self.content = content
        self.origin = origin
        at = origin.writtenAt.bounded
    }

    /// The member whose log has the line.
    package var writer: MemberID { origin.witness ?? node }

    package var event: RaftEvent? {
        guard case .step(let kind, let term) = content else { return nil }
        var event = RaftEvent(node: node, atMicroseconds: at.microseconds, term: term, kind: kind)
        event.origin = origin
        return event
    }

    package var remark: Remark? {
        guard case .remark(var line) = content else { return nil }
        line.writer = writer
        if line.at != nil { line.at = at }
        return Remark(node: node, at: at, line: line, hasWholeSeconds: origin.hasWholeSeconds)
    }
}

/// A line about a member that is not a step of Raft. Recordings have only those that an election quotes.
public struct Remark: Hashable, Sendable {
    package let node: MemberID
    /// A line without a time has that of the line before it.
    package let at: Moment
    package let line: LogRemark
    package var hasWholeSeconds = false

    /// A log with whole seconds gives the line the latest possible time.
    package var earliest: Moment { hasWholeSeconds ? at.earlier(by: .seconds(1)) : at }
    package var kind: LogRemark.Kind { line.kind }
}
