import Base
import QuarterdeckModel

/// Counts the lines "request stats" of etcd's logs by caller. etcd 3.5 writes one for each call that takes more than
/// 300 ms, with the caller's address.
package struct SlowCallers: Sendable {
    package struct Caller: Hashable, Sendable {
        package var host: String
        package var method: String
        package var count = 0
        package var slowestMilliseconds: Int64 = 0
        package var lastAt: Moment
    }

    private static let limit = 100

    package private(set) var callers: [Caller] = []
    /// The lines of further callers.
    package private(set) var unlistedCount = 0
    /// A member's log is read.
    package private(set) var hasLog = false

    package init() {}

    package mutating func add(_ lines: [LogLine]) {
        for line in lines where line.source != nil {
            hasLog = true
            guard let remote = line.requestField("remote") else { continue }
            let host = String(remote[..<(remote.lastIndex(of: ":") ?? remote.endIndex)])
            let method = String(line.requestField("response type")?.split(separator: "/").last ?? "")
            let time: TimeSpan? = line.callTime
            add(
                Caller(
                    host: host, method: method, count: 1, slowestMilliseconds: time?.milliseconds ?? 0, lastAt: line.at)
            )
        }
    }

    private mutating func add(_ new: Caller) {
        guard let index = callers.firstIndex(where: { $0.host == new.host && $0.method == new.method }) else {
            if callers.count < Self.limit { callers.append(new) } else { unlistedCount += 1 }
            return
        }
        callers[index].count += 1
        callers[index].slowestMilliseconds = max(callers[index].slowestMilliseconds, new.slowestMilliseconds)
        callers[index].lastAt = max(callers[index].lastAt, new.lastAt)
    }
}

extension LogLine {
    /// A field of the line "request stats".
    fileprivate func requestField(_ name: String) -> Substring? {
        guard text.hasPrefix("request stats") else { return nil }
        return text.split(separator: "  ").first { $0.hasPrefix(name + "=") }?.dropFirst(name.count + 1)
    }

    /// The time of the slow call that the line reports. The reads of a console do not count.
    package var callTime: TimeSpan? {
        if let trace { return trace.isProbe || trace.kind == .other ? nil : trace.duration }
        guard let time = requestField("time spent"), !text.contains("quarterdeck/") else { return nil }
        return TimeSpan(goDuration: String(time))
    }
}
