import QuarterdeckMemberLogs
import QuarterdeckModel

/// The newest fatal line of each log. A line may arrive before its member is listed, or is seen to be down.
struct FatalLines: Sendable {
    private enum Origin: Hashable, Sendable {
        case node(MemberID)
        case source(String)
    }

    /// A process may still respond for this long after its fatal line.
    private static let exitDelay = TimeSpan.seconds(5)
    /// One crash logs several fatal lines within this time.
    private static let crashLength = TimeSpan.seconds(1)

    private var entries: [Origin: (line: FatalLine, writtenAt: Moment, receivedAt: Moment)] = [:]

    subscript(member: MemberState) -> FatalLine? { (entries[.node(member.id)] ?? entries[.source(member.name)])?.line }

    mutating func add(_ line: LogLine, at now: Moment) {
        let origin = line.source.map { Origin.source($0) } ?? Origin.node(line.node)
        if FatalLine.isCleared(by: line) { entries[origin] = nil }
        guard let fatal = FatalLine(line) else { return }
        // The first line of a crash is nearest to its cause.
        if let first = entries[origin], fatal.cause == nil, line.at.since(first.writtenAt) < Self.crashLength {
            return
        }
        entries[origin] = (fatal, line.at, now)
    }

    /// Drops the line of a member that runs.
    /// - Parameter member: its state before it was seen to run.
    mutating func clear(_ member: MemberState, at now: Moment) {
        for origin in [Origin.node(member.id), Origin.source(member.name)] {
            guard let entry = entries[origin] else { continue }
            if !member.isUp || now.since(entry.receivedAt) > Self.exitDelay { entries[origin] = nil }
        }
    }
}
