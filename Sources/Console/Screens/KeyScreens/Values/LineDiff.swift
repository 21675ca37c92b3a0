import Base
import QuarterdeckModel
import QuarterdeckValues

/// Differences between texts by lines. Lines are compared as they are stored and shown as `ValueText` draws them.
package enum LineDiff {
    package enum Line: Hashable, Sendable {
        case same(String)
        case removed(String)
        case added(String)

        var isSame: Bool { if case .same = self { true } else { false } }
    }

    static func rawLines(_ bytes: [UInt8]) -> [String] {
        bytes.split(separator: 0x0a, omittingEmptySubsequences: false).map { String(validating: $0, as: UTF8.self) ?? Format.text($0, limit: .max) }
    }

    static func diff(_ old: [String], _ new: [String]) -> [Line] {
        var result: [Line] = []
        var done = 0
        for part in SequenceMatch.differences(old, new) {
            result += old[done..<part.old.lowerBound].map(Line.same)
            result += old[part.old].map(Line.removed) + new[part.new].map(Line.added)
            done = part.old.upperBound
        }
        return result + old[done...].map(Line.same)
    }
}
