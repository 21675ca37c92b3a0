import Base
import QuarterdeckModel

/// A key on its way from one place to another.
package struct TransferRecord: Hashable, Sendable {
    package var key: [UInt8]
    package var value: [UInt8]
    /// `.none`: it had none, or nobody noted it.
    package var lease = LeaseID.none
    /// What the lease lasts after each renewal; nil: not noted, or it had ended by the time that somebody asked.
    package var leaseSeconds: Int64?
    /// Of the cluster that it comes from, as the next two; 0: not noted.
    package var createRevision: Int64 = 0
    package var modRevision: Int64 = 0
    package var version: Int64 = 0

    package init(_ key: [UInt8], _ value: [UInt8]) {
        self.key = key
        self.value = value
    }

    /// The TTL of a lease whose own is not known. Its keys were never meant to stay, and its owner can renew it.
    package static let unknownLeaseSeconds: Int64 = 60

    /// The source has the key's metadata, so a key without a lease is permanent there. A map says nothing of leases.
    var isPermanent: Bool { lease == .none && modRevision > 0 }
}

/// What a dump says before its keys.
package struct DumpHead: Hashable, Sendable {
    /// The value of `quarterdeck_dump`.
    package enum Version: Int64, Sendable {
        case whole = 1
        /// Programs without filters refuse this version. They would delete the keys that the filter left out.
        case filtered = 2
    }

    package var version = Version.whole
    package var cluster: UInt64
    /// All keys are as they were then.
    package var revision: Int64
    /// The requested ranges. They had no other keys. Empty in a filtered dump.
    package var ranges: [KeyBounds]
}

/// What a dump says behind its keys. Without it, it is not whole.
package struct DumpEnd: Hashable, Sendable {
    package var keys: Int

    package init(keys: Int = 0) { self.keys = keys }
}

/// Where keys come from, one by one.
package protocol RecordSource: AnyObject {
    /// nil: that was all.
    func next() throws(RecordFault) -> TransferRecord?
    /// What the source says of itself, as far as it was read.
    var account: SourceAccount { get }
    /// Where the last record begins, from 1; 0: the source has no lines.
    var line: Int { get }
}

/// What else a person has to know of a file.
package struct SourceAccount: Hashable, Sendable {
    /// Where it is a dump of ours.
    package var head: DumpHead?
    /// What may be wrong with the file as a whole. `Safeguard` decides what follows.
    package var doubts: [Doubt] = []
    /// What changes nothing about the keys.
    package var notes: [String] = []

    /// It is known that there were more keys.
    package var isIncomplete: Bool { doubts.contains { $0.kind == .incomplete } }

    /// The dump lacks keys of its source, so it must not remove any.
    mutating func markFiltered() {
        let doubt = Doubt(.fewerKeys, stops: .removals, "the dump has only the keys that matched a filter")
        if !doubts.contains(doubt) { doubts.append(doubt) }
    }

    /// Before 2.0, a dump continued at a newer revision after a compaction, and noted that at its end.
    mutating func markMixed() {
        doubts.append(Doubt(.mixed, stops: .writes, "the dump's keys are of several revisions, which its end names"))
    }

    /// The last line of a dump is missing.
    mutating func endsEarly(after keys: Int) {
        doubts.append(Doubt(.incomplete, stops: .writes, "the dump ends after \(Format.plural(Int64(keys), "key")), without the line that says that it is whole"))
    }

    /// - Parameter count: as the last line of a dump has it.
    mutating func compare(_ count: Int64, with found: Int) {
        if count == found { return }
        let text = "the dump had \(Format.plural(count, "key")), and \(Format.count(found)) \(found == 1 ? "is" : "are") in the file"
        if count > found { doubts.append(Doubt(.fewerKeys, stops: .removals, text)) } else { notes.append(text) }
    }
}

/// A place in a file and what is wrong there.
package struct RecordFault: Error, Hashable, CustomStringConvertible {
    /// From 1; nil: the file as a whole.
    package var line: Int?
    package var reason: String
    /// A choice of `NestedValues` would cure it.
    package var needsNesting: Bool = false

    package init(_ reason: String, line: Int? = nil) {
        self.reason = reason
        self.line = line
    }

    package var description: String { line.map { "line \($0): \(reason)" } ?? reason }

    /// `path:3: …`, as compilers write it.
    package func described(in path: String) -> String { path + (line.map { ":\($0)" } ?? "") + ": " + reason }
}
