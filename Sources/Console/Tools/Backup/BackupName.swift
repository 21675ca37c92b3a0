import Base
import QuarterdeckModel

/// One history of one cluster. A cluster that was restored goes back in its revisions and on from there with other changes: that is another timeline, also
/// where its ID is the same.
package struct Timeline: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var cluster: UInt64
    /// When its first backup began.
    package var start: Moment

    package static func < (a: Timeline, b: Timeline) -> Bool { (a.start, a.cluster) < (b.start, b.cluster) }

    /// `8e9e05c52164694d-20261223T062000Z`.
    package var description: String { Hexadecimal.text(cluster, digits: 16) + "-" + TimeStamp.text(start) }

    package init(cluster: UInt64, start: Moment) {
        self.cluster = cluster
        self.start = TimeStamp.rounded(start)
    }
}

/// What a file of a backup has, by its name. Names sort by cluster, timeline, kind and revision.
package struct BackupName: Hashable, Sendable, CustomStringConvertible {
    package enum Content: Hashable, Sendable {
        /// A snapshot at this revision.
        case full(revision: Int64)
        /// Every change of these revisions.
        case delta(from: Int64, through: Int64)
    }

    package var timeline: Timeline
    package var content: Content
    /// What is in it was so by then. Rounded up to a second.
    package var at: Moment
    package var isSealed: Bool

    package init(_ timeline: Timeline, _ content: Content, at: Moment, isSealed: Bool) {
        self.timeline = timeline
        self.content = content
        self.at = TimeStamp.rounded(at)
        self.isSealed = isSealed
    }

    private static let sealedSuffix = ".sealed", fullSuffix = ".db.gz", deltaSuffix = ".delta.gz", noteSuffix = ".json"

    /// `8e9e05c52164694d-20261223T062000Z-full-000000048102-20261223T062001Z.db.gz`.
    package var description: String {
        func padded(_ number: Int64) -> String { String(repeating: "0", count: max(0, 12 - String(number).utf8.count)) + String(number) }
        let middle =
            switch content {
            case .full(let revision): "full-" + padded(revision)
            case .delta(let from, let through): "delta-" + padded(from) + "-" + padded(through)
            }
        let suffix = if case .full = content { BackupName.fullSuffix } else { BackupName.deltaSuffix }
        return "\(timeline)-\(middle)-\(TimeStamp.text(at))\(suffix)\(isSealed ? BackupName.sealedSuffix : "")"
    }

    /// The file beside a full backup that says what it has, and that it is whole.
    package var note: String { description + BackupName.noteSuffix }

    /// nil: it is none of ours.
    package init?(_ text: some StringProtocol) {
        var rest = text[...]
        isSealed = rest.hasSuffix(BackupName.sealedSuffix)
        if isSealed { rest = rest.dropLast(BackupName.sealedSuffix.count) }
        let isFull = rest.hasSuffix(BackupName.fullSuffix)
        guard isFull || rest.hasSuffix(BackupName.deltaSuffix) else { return nil }
        let parts = rest.dropLast((isFull ? BackupName.fullSuffix : BackupName.deltaSuffix).count).split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == (isFull ? 5 : 6), let cluster = TimeStamp.number(parts[0], radix: 16), let start = TimeStamp.moment(parts[1]), let at = TimeStamp.moment(parts.last!),
            parts[2] == (isFull ? "full" : "delta"), let first = Int64(parts[3]), first > 0
        else { return nil }
        timeline = Timeline(cluster: cluster, start: start)
        self.at = at
        if isFull {
            content = .full(revision: first)
        } else {
            guard let last = Int64(parts[4]), last >= first, last < 1 << 62 else { return nil }
            content = .delta(from: first, through: last)
        }
        guard first < 1 << 62, description == text else { return nil }
    }

    /// The backup that such a file speaks of; nil: it is no note.
    static func ofNote(_ text: String) -> BackupName? { text.hasSuffix(noteSuffix) ? BackupName(text.dropLast(noteSuffix.count)) : nil }
}

/// `20261223T062000Z`: a second of UTC, short enough for a name and in the order of time.
enum TimeStamp {
    static func rounded(_ moment: Moment) -> Moment { Moment(milliseconds: (moment.milliseconds + 999) / 1_000 * 1_000) }

    static func text(_ moment: Moment) -> String { String(Format.iso(moment).prefix(19).filter { $0 != "-" && $0 != ":" }) + "Z" }

    /// `2026-12-23 06:20:00 UTC`, for messages; `--at` reads it.
    static func shown(_ moment: Moment) -> String {
        let text = Format.iso(moment)
        return text.prefix(10) + " " + text.dropFirst(11).prefix(8) + " UTC"
    }

    static func moment(_ text: some StringProtocol) -> Moment? {
        let digits = text.utf8.filter { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }.map { Int64($0 - UInt8(ascii: "0")) }
        guard text.utf8.count == 16, digits.count == 14, text.hasSuffix("Z") else { return nil }
        func number(_ range: Range<Int>) -> Int64 { digits[range].reduce(0) { $0 * 10 + $1 } }
        let (hour, minute, second) = (number(8..<10), number(10..<12), number(12..<14))
        guard let day = Moment(year: number(0..<4), month: number(4..<6), day: number(6..<8)), hour < 24, minute < 60, second < 60 else { return nil }
        return day.later(by: .milliseconds((hour * 3_600 + minute * 60 + second) * 1_000))
    }

    static func number(_ text: some StringProtocol, radix: Int) -> UInt64? { text.utf8.count == 16 ? UInt64(text, radix: radix) : nil }
}
