import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem

/// Facts about all keys of a transfer, collected before the first one is written: whether each arrives once and in order, and whether the mapping does what it says.
package struct KeyCensus: Sendable {
    private let mapping: KeyMapping
    /// How many keys each rule matches.
    private var matches: [Int]
    /// The first key whose name a rule joins to another one, or whose slash it doubles.
    private var joined: (rule: Int, old: [UInt8], new: [UInt8])?
    private var example: [UInt8]?
    private var last: [UInt8]?
    /// Of the keys that arrive. 8 bytes each: a file may have more keys than memory has room for.
    private var hashes: [UInt64] = []
    package private(set) var keys = 0
    /// Each key that arrives follows the one before.
    package private(set) var isOrdered = true
    /// The mapping leaves nothing of a key.
    package private(set) var isEmptied = false

    package init(_ mapping: KeyMapping = KeyMapping()) {
        self.mapping = mapping
        matches = mapping.rules.map { _ in 0 }
    }

    /// - Parameter key: as it is in the source.
    package mutating func take(_ key: [UInt8]) {
        keys += 1
        let new = mapping(key)
        if new.isEmpty { isEmptied = true }
        if !mapping.isEmpty { follow(key, new) }
        if isOrdered, let last, compareBytes(last, new) >= 0 { isOrdered = false }
        last = new
        hashes.append(KeyCensus.hash(new))
    }

    private mutating func follow(_ key: [UInt8], _ new: [UInt8]) {
        if example == nil { example = key }
        var isFirst = true
        for (index, rule) in mapping.rules.enumerated() where key.starts(with: rule.from) {
            matches[index] += 1
            if isFirst, joined == nil, rule.joins(key) { joined = (index, key, new) }
            isFirst = false
        }
    }

    static func hash(_ key: [UInt8]) -> UInt64 {
        var hasher = Hasher()
        key.withUnsafeBytes { hasher.combine(bytes: $0) }
        return UInt64(bitPattern: Int64(hasher.finalize()))
    }

    /// The hashes that several of the keys have: these keys may be the same.
    package func repeatedHashes() -> Set<UInt64> {
        if isOrdered { return [] }
        let sorted = hashes.sorted()
        return Set(zip(sorted, sorted.dropFirst()).filter { $0 == $1 }.map(\.0))
    }

    /// Looks at the keys of a cluster. It reads values only if the filter needs them.
    /// - Parameter revision: `.zero`: now.
    /// - Throws: `CommandFailure` where the mapping makes one key of two.
    package static func take(
        _ ranges: [KeyBounds], filter: KeyFilter?, in client: EtcdClient, revision: Revision, _ mapping: KeyMapping
    ) async throws -> KeyCensus {
        let keysOnly = filter?.needsValues != true
        var census = KeyCensus(mapping)
        var pages = KeyPages(client, ranges, revision: revision, keysOnly: keysOnly)
        while let page = try await pages.next() { for pair in page.passing(filter) { census.take(pair.key) } }
        if census.isEmptied { throw CommandFailure(description: "--map leaves nothing of a key: etcd has no empty ones") }
        let hashes = census.repeatedHashes()
        if hashes.isEmpty { return census }
        var seen: [Key: [UInt8]] = [:]
        pages = KeyPages(client, ranges, revision: pages.revision, keysOnly: keysOnly)
        while let page = try await pages.next() {
            for pair in page.passing(filter) {
                let new = mapping(pair.key)
                guard hashes.contains(hash(new)), let other = seen.updateValue(pair.key, forKey: Key(new)) else { continue }
                throw CommandFailure(description: "--map makes \(KeyNotation.drawn(new)) of \(KeyNotation.drawn(other)) and of \(KeyNotation.drawn(pair.key))")
            }
        }
        return census
    }

    package var doubts: [Doubt] {
        if keys == 0 { return [] }
        var doubts: [Doubt] = []
        for (rule, count) in zip(mapping.rules, matches) where count == 0 {
            let known = example.map { ": they begin like \(KeyNotation.drawn($0))" } ?? ""
            doubts.append(Doubt(.unusedRule, stops: .writes, "--map \(rule.text) matches no key\(known)"))
        }
        if let joined {
            let (old, new) = (KeyNotation.drawn(joined.old), KeyNotation.drawn(joined.new))
            doubts.append(Doubt(.joinedNames, stops: .losses, "--map \(mapping.rules[joined.rule].text) makes \(new) of \(old): end OLD and NEW alike, with a slash or without"))
        }
        return doubts
    }
}

extension KeyMapping.Rule {
    /// Whether the rule takes away the separator between two names, or adds a second one.
    fileprivate func joins(_ key: [UInt8]) -> Bool {
        guard let last = to.last, from.count < key.count else { return false }
        let next = key[from.count], hadSeparator = from.last.map(KeyMapping.Rule.isSeparator) ?? true
        if KeyMapping.Rule.isSeparator(last) { return last == next && from.last != last }
        return hadSeparator && !KeyMapping.Rule.isSeparator(next)
    }

    /// Letters and digits make names; every other byte is a separator.
    static func isSeparator(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x80...0xff: false
        default: true
        }
    }
}
