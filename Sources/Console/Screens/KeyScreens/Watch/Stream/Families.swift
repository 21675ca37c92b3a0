import Base
import QuarterdeckModel

/// Sorts the keys of a watch into families. Its memory does not depend on the number of keys.
struct Families: Sendable {
    private enum Limit {
        /// Beyond it, new shapes join the family of their first directory.
        static let shapes = 256
        /// Beyond it, they join one family of all keys.
        static let families = 300
        /// The keys that all families together remember.
        static let keys = 8_000
        static let candidates = 2_048
    }

    /// So many shapes that differ in one part become one family: `/hosts/alpha/load` joins `/hosts/*/load`.
    private static let wideningCount = 12

    private(set) var all: [Int: KeyFamily] = [:]
    private var ids: [KeyShape: Int] = [:]
    /// For wider shapes that are not a family yet: the families that they would replace.
    private var candidates: [KeyShape: [Int]] = [:]
    private var lastID = 0
    private(set) var mutedCount = 0
    private var keyCount = 0
    /// Without the console's own events.
    private var total = Tally()
    var bursts = Bursts()

    subscript(id: Int) -> KeyFamily? { all[id] }

    mutating func toggleMute(_ id: Int) {
        all[id]?.isMuted.toggle()
        mutedCount = all.values.count(where: \.isMuted)
    }

    func isMuted(_ change: KeptChange) -> Bool {
        mutedCount > 0 && all[change.family].map { $0.isMuted && $0.covers(change.event.key) } == true
    }

    /// Counts an event in its family. Events from before the watch have no rate.
    mutating func add(_ event: ReceivedEvent, line: StreamLine) -> KeptChange {
        let id = family(of: event.key, at: event.at)
        let change = KeptChange(event, family: id, isInTransaction: line.eventCount > 1)
        guard !line.isPast, let index = all.index(forKey: id) else { return change }
        if !change.isOwn { total.add(at: event.at) }
        let (known, hasRoom) = (all.values[index].keys.count, keyCount < Limit.keys)
        all.values[index].count(change, line: line.number, hasRoom: hasRoom)
        keyCount += all.values[index].keys.count - known
        return change
    }

    /// Folds a change if it is usual now. The first events of a busy key are rare until more have come.
    mutating func fold(_ change: inout KeptChange, line: Int, at now: Moment) {
        if all[change.family] == nil { change.family = family(of: change.event.key, at: now) }
        guard let index = all.index(forKey: change.family),
            all.values[index].isUsual(change, total: total.count(at: now), at: now)
        else { return }
        change.burst = bursts.add(change, line: line, shape: all.values[index].shape)
        all.values[index].fold(change.event.key, at: now)
    }

    private mutating func family(of key: Key, at now: Moment) -> Int {
        let shape = KeyShape(key)
        if let id = ids[shape] { return id }
        let wider = shape.wider
        for shape in wider { if let id = ids[shape] { return id } }
        if let wide = wider.first(where: { candidates[$0]?.count ?? 0 >= Self.wideningCount - 1 }) {
            for id in candidates.removeValue(forKey: wide) ?? [] {
                if let family = all[id], !family.isMuted, !family.isBusy(at: now) { remove(family) }
            }
            if all.count < Limit.families { return make(wide, key) }
        }
        guard all.count < Limit.shapes else {
            if let id = ids[shape.root] { return id }
            return all.count < Limit.families ? make(shape.root, key) : ids[.any] ?? make(.any, key)
        }
        let id = make(shape, key)
        if candidates.count >= Limit.candidates { candidates = [:] }
        for shape in wider { candidates[shape, default: []].append(id) }
        return id
    }

    private mutating func make(_ shape: KeyShape, _ key: Key) -> Int {
        lastID += 1
        all[lastID] = KeyFamily(id: lastID, shape: shape, key: key)
        ids[shape] = lastID
        return lastID
    }

    private mutating func remove(_ family: KeyFamily) {
        (all[family.id], ids[family.shape]) = (nil, nil)
        keyCount -= family.keys.count
    }

    /// Drops what has been quiet.
    mutating func forget(at now: Moment, keeping kept: Int?) {
        for index in all.indices { all.values[index].forget(at: now) }
        for family in all.values where family.isQuiet(at: now) && !family.isMuted && family.id != kept {
            remove(family)
        }
        candidates = candidates.mapValues { $0.filter { all[$0] != nil } }.filter { !$0.value.isEmpty }
        keyCount = all.values.reduce(0) { $0 + $1.keys.count }
    }
}
