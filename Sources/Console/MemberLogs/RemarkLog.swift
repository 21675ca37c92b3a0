import Base
import QuarterdeckModel

/// Finds the lines of etcd's log that may show why a leader was lost. `LoggedCause` chooses among them.
enum RemarkLog {
    static let keywords = [
        "slow fdatasync", "sync duration of", "heartbeat on time", "signal", "removed member", "permanently removed",
        "stepped down", "higher term", "restarting ", "fatal", "panic", "C | ", "transfer finished",
        SupervisorLine.keyword, "\"stopping\"", noSpace[0], noSpace[1],
    ]
    private static let noSpace = ["no space", "database space exceeded"]
    /// Shorter delays are frequent on a busy machine, and no follower's timer runs out in them.
    private static let leastStallMicroseconds: Int64 = 500_000

    /// - Parameters:
    ///   - line: as the Log view shows it.
    ///   - message, fields: as etcd wrote them, with the IDs of members.
    ///   - writer: the member whose log it is, for a message that does not name it.
    ///   - isDated: false if `origin` has the time of an earlier line.
    static func entry(
        in line: LogLine, message: String, fields: LogFields = [], writer: MemberID,
        origin: RaftEvent.Origin, isDated: Bool = true
    ) -> LogEntry? {
        func value(_ key: String) -> Substring? { fields[key]?[...] }
        func word(after label: String) -> Substring? {
            message.firstRange(of: label).map { message[$0.upperBound...].prefix { !" ,)".contains($0) } }
        }
        func stall(_ text: Substring?) -> Int64? {
            let length = text.flatMap { TimeSpan(goDuration: String($0)) }?.microseconds
            return length.flatMap { $0 >= leastStallMicroseconds ? $0 : nil }
        }
        let named = value("local-member-id") ?? word(after: "restarting member ")
        let first = message.prefix { $0 != " " }
        let own = ConsensusLog.member(named ?? (first.count > 8 ? first : nil)) ?? writer
        var subject: MemberID? = own
        var text = line.text
        let kind: LogRemark.Kind?
        if let fatal = FatalLine(line) {
            kind = fatal.isSupervisors ? .ended : fatal.cause == .removed ? .removed : .fatal
            text = fatal.text
        } else if message.hasPrefix("slow fdatasync") || message.hasPrefix("sync duration of") {
            kind = stall(value("took") ?? word(after: "duration of ")).map { .slowDisk(microseconds: $0) }
        } else if message.contains("send out heartbeat on time") {
            let length = stall(value("exceeded-duration") ?? word(after: "timeout for "))
            kind = length.map { .lateHeartbeats(microseconds: $0) }
        } else if message.hasPrefix("removed member") {
            kind = .removed
            subject = ConsensusLog.member(value("removed-remote-peer-id") ?? word(after: "removed member "))
        } else if message == "serving" {
            kind = value("new") == "false" ? .restart : nil
        } else if noSpace.contains(where: text.contains) {
            kind = .noSpace
        } else {
            kind = self.kind(of: message, sign: LogSign(line))
        }
        guard let kind, let subject, own != .none else { return nil }
        var origin = origin
        origin.witness = subject == own ? nil : own
        let remark = LogRemark(kind, text: text, at: isDated ? origin.writtenAt : nil)
        return LogEntry(.remark(remark), about: subject, origin: origin)
    }

    private static func kind(of message: String, sign: LogSign?) -> LogRemark.Kind? {
        if sign == .stopSignal { return .stopSignal }
        if sign == .handOver || message == "leadership transfer finished" { return .handOver }
        if message.contains("stepped down to follower since quorum") { return .lostQuorum }
        if message.contains("message with higher term from") { return .higherTerm }
        return message.hasPrefix("restarting local member") || message.hasPrefix("restarting member ") ? .restart : nil
    }
}
