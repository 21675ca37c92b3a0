/// The writes to a key, or to all keys with a prefix. It never has a value.
public struct WriteCount: Hashable, Codable, Sendable {
    /// In the notation of `KeyNotation`.
    public var name: String
    public var puts: Int64 = 0
    /// Puts of keys that did not exist.
    public var created: Int64 = 0
    public var deletes: Int64 = 0
    /// Of the keys and values of all puts.
    public var bytes: Int64 = 0
    /// Of the puts that replaced a value.
    public var replacedBytes: Int64 = 0

    package init(name: String) { self.name = name }

    package var writes: Int64 { puts + deletes }

    package mutating func add(_ other: WriteCount) {
        (puts, created, deletes) = (puts + other.puts, created + other.created, deletes + other.deletes)
        (bytes, replacedBytes) = (bytes + other.bytes, replacedBytes + other.replacedBytes)
    }

    /// Applies a function to each figure.
    package func mapped(_ change: (Int64) -> Int64) -> WriteCount {
        var result = self
        (result.puts, result.created, result.deletes) = (change(puts), change(created), change(deletes))
        (result.bytes, result.replacedBytes) = (change(bytes), change(replacedBytes))
        return result
    }
}

/// The writes to a cluster during a span of time.
public struct WriteSample: Hashable, Codable, Sendable {
    /// The row for all prefixes that have none of their own.
    package static let otherPrefixes = "other prefixes"

    public var spanMilliseconds: Int64 = 0
    /// The revisions of that time.
    public var revisions: Int64 = 0
    /// Only some revisions were read, and their counts are scaled up.
    public var isEstimate = false
    /// Most writes first.
    public var prefixes: [WriteCount] = []
    public var keys: [WriteCount] = []
    /// Why writes are missing. nil: none are.
    public var failure: String?

    package init() {}

    /// Adds another span of time. Keeps at most so many prefixes and keys.
    package mutating func add(_ other: WriteSample, limit: Int) {
        func sum(_ counts: [WriteCount]) -> [WriteCount] {
            Array(
                Dictionary(counts.map { ($0.name, $0) }) { first, second in
                    var sum = first
                    sum.add(second)
                    return sum
                }.values)
        }
        (spanMilliseconds, revisions) = (spanMilliseconds + other.spanMilliseconds, revisions + other.revisions)
        (isEstimate, failure) = (isEstimate || other.isEstimate, other.failure ?? failure)
        (prefixes, keys) = (sum(prefixes + other.prefixes), sum(keys + other.keys))
        trim(to: limit)
    }

    /// Sorts the rows. Keeps those with the most writes and those with the most bytes, half of `limit` each.
    package mutating func trim(to limit: Int) {
        func split(_ counts: [WriteCount]) -> (kept: [WriteCount], rest: [WriteCount]) {
            let sorted = counts.sorted { ($1.writes, $0.name) < ($0.writes, $1.name) }
            let rest = sorted.dropFirst(limit / 2).sorted { ($1.bytes, $0.name) < ($0.bytes, $1.name) }.dropFirst(limit / 2)
            let names = Set(rest.map(\.name))
            return (sorted.filter { !names.contains($0.name) }, Array(rest))
        }
        let (kept, rest) = split(prefixes.filter { $0.name != WriteSample.otherPrefixes })
        var others = prefixes.first { $0.name == WriteSample.otherPrefixes } ?? WriteCount(name: WriteSample.otherPrefixes)
        for count in rest { others.add(count) }
        prefixes = kept + (others.writes > 0 ? [others] : [])
        keys = split(keys).kept
    }

    package var bounded: WriteSample {
        func count(_ value: Int64) -> Int64 { value.clamped(to: 0...Int64(Bounds.count.upperBound)) }
        var result = self
        (result.spanMilliseconds, result.revisions) = (count(spanMilliseconds), count(revisions))
        (result.prefixes, result.keys) = (prefixes.map { $0.mapped(count) }, keys.map { $0.mapped(count) })
        return result
    }
}

/// A linearizable read of the recorder that a member did not answer in time. Only recordings of format 2 have these.
public struct StalledRead: Hashable, Codable, Sendable {
    package static let limitMilliseconds: Int64 = 1_000

    public var node: MemberID
    public var askedAt: Moment
}
