import Base
import QuarterdeckWire

/// The way of one read, or of the writes that a leader proposed together. All times are microseconds.
/// `observer.proto` defines each of them. Recordings store the names.
package struct ObservedWay: Hashable, Codable, Sendable {
    package struct Answer: Hashable, Codable, Sendable {
        package var member: MemberID
        package var after: Int64
    }

    package var at: Int64
    package var isRead: Bool
    package var firstRevision: Int64 = 0
    package var lastRevision: Int64 = 0
    package var queue: Int64 = 0
    /// 0: not before it was applied.
    package var logWrite: Int64 = 0
    package var answers: [Answer] = []
    package var consensus: Int64
    package var work: Int64

    package var length: Int64 { queue + consensus + work }
}

extension ObservedWay {
    init(_ way: PBObservedWay) {
        self.init(
            at: way.wallMicroseconds, isRead: way.isRead, firstRevision: way.firstRevision,
            lastRevision: way.lastRevision, queue: way.queue, logWrite: way.logWrite,
            answers: way.answers.map { Answer(member: MemberID($0.member), after: $0.after) },
            consensus: way.consensus, work: way.work)
    }
}
