@_exported import struct Base.ClusterID
@_exported import struct Base.LeaseID
@_exported import struct Base.MemberID
@_exported import struct Base.Revision
@_exported import struct Base.Term

// The console uses the engine's types for a cluster's numbers. A file stores each of them as a plain number.
extension Revision: Codable {}
extension Term: Codable {}

/// Recordings have it without a sign.
extension LeaseID: Codable {
    public init(from decoder: any Decoder) throws { self.init(rawValue: Int64(bitPattern: try UInt64(from: decoder))) }
    public func encode(to encoder: any Encoder) throws { try UInt64(bitPattern: rawValue).encode(to: encoder) }
}

// A literal 0 means none. `.none` would be ambiguous wherever the number is optional.
extension Revision: ExpressibleByIntegerLiteral {
    public init(integerLiteral value: Int64) { self.init(rawValue: value) }
}

extension Term: ExpressibleByIntegerLiteral {
    public init(integerLiteral value: UInt64) { self.init(rawValue: value) }
}

extension MemberID: ExpressibleByIntegerLiteral {
    public init(integerLiteral value: UInt64) { self.init(rawValue: value) }
}

extension LeaseID: ExpressibleByIntegerLiteral {
    public init(integerLiteral value: Int64) { self.init(rawValue: value) }
}

extension Revision {
    package static func + (revision: Revision, count: Int64) -> Revision { Revision(revision.rawValue + count) }
    package static func - (revision: Revision, count: Int64) -> Revision { Revision(revision.rawValue - count) }

    /// The number of revisions from an earlier one to this one.
    package func since(_ earlier: Revision) -> Int64 { rawValue - earlier.rawValue }
}

extension DefaultStringInterpolation {
    package mutating func appendInterpolation(_ revision: Revision) { appendInterpolation(revision.rawValue) }
    package mutating func appendInterpolation(_ term: Term) { appendInterpolation(term.rawValue) }
}

extension Format {
    package static func count(_ revision: Revision) -> String { count(revision.rawValue) }
    package static func count(_ term: Term) -> String { count(term.rawValue) }
    package static func hex(_ cluster: ClusterID) -> String { cluster.description }
    package static func hex(_ member: MemberID) -> String { member.description }
    package static func hex(_ lease: LeaseID) -> String { hex(UInt64(bitPattern: lease.rawValue)) }
}
