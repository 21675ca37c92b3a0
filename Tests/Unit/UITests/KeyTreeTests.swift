import Base
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct KeyTreeTests {
    /// The rows a person would see, from all keys at once: the oracle.
    static func oracle(_ keys: [Key], separator: UInt8?, expanded: Set<Key>) -> [String] {
        var rows: [String] = []
        func list(_ prefix: Key, _ depth: Int) {
            var last: Key?
            for key in keys where key.hasPrefix(prefix) {
                if let separator, let cut = key.bytes[prefix.bytes.count...].firstIndex(of: separator) {
                    let path = Key(Array(key.bytes[...cut]))
                    if path == last { continue }
                    last = path
                    let count = keys.count { $0.hasPrefix(path) }
                    rows.append("\(depth) \(Format.text(path)) \(count)")
                    if expanded.contains(path) { list(path, depth + 1) }
                } else {
                    rows.append("\(depth) \(Format.text(key))")
                }
            }
        }
        list(Key([]), 0)
        return rows
    }

    static func shown(_ tree: some Sequence<KeyRow>) -> [String] {
        tree.compactMap { row in
            switch row.kind {
            case .directory(_, let count): "\(row.depth) \(Format.text(row.path)) \(count ?? -1)"
            case .key: "\(row.depth) \(Format.text(row.path))"
            case .gap: nil
            }
        }
    }

    static func randomKey(_ random: inout Seeded) -> Key {
        let parts = ["a", "b", "app", "a-b", "x.y", "", "zz", "é"]
        var key = Bool.random(using: &random) ? "/" : ""
        for index in 0..<Int.random(in: 1...4, using: &random) {
            if index > 0 { key += "/" }
            key += parts.randomElement(using: &random)!
        }
        return Key(key.isEmpty ? "k" : key)
    }

    @Test func lookingForAKeyThatIsNotThereEnds() {
        var session = Session()
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"))
        session.wait()
        for key in ["/registry", "/app/zz", "zzz", "/app/web/cfg/flags/x", "/"] {
            session.press(KeyPress(":"))
            session.act(.paste("go \(key)"))
            session.press(.enter)
            session.wait(1_500)
            #expect(session.model.keys.reveal == nil)
            #expect(session.model.keys.tree.allSatisfy { !$0.isGap }, "all of it is small enough to be loaded")
        }
        #expect(session.commands.count < 60)
    }

    @Test(arguments: Seeds.range(4)) func sortedKeysAreASortedDictionary(seed: UInt64) {
        var random = Seeded(seed)
        var (keys, model) = (SortedKeys(), [Key: KeySummary]())
        for step in 1...3_000 {
            let key = Key("k\(Int.random(in: 0..<2_000, using: &random))")
            if Int.random(in: 0..<8, using: &random) == 0 {
                keys.remove(KeyBounds(prefix: key))
                model = model.filter { !$0.key.hasPrefix(key) }
            } else {
                let summary = KeySummary(key: key, createRevision: 1, modRevision: Revision(Int64(step)), version: 1)
                keys.put(summary)
                model[key] = summary
            }
        }
        #expect(Array(keys) == model.values.sorted { $0.key < $1.key })
        #expect(keys.sizeBytes == model.keys.reduce(0) { $0 + $1.bytes.count + 40 })
    }

    /// Pages and changes overtake each other. Every second seed has an index that is too small for all names.
    @Test(arguments: Seeds.range(16)) func theRowsInSightAreThoseOfAPlainModel(seed: UInt64) {
        var random = Seeded(seed)
        let names = (0..<200).map { _ in Self.randomKey(&random) }
        var link = SlowLink(names, delay: 0...120, seed: seed, limitBytes: seed % 2 == 0 ? 3_000 : 1 << 20)
        link.session.cluster.pageLimit = Int.random(in: 2...12, using: &random)
        link.type("2")
        for step in 1...60 {
            for _ in 0..<Int.random(in: 0...6, using: &random) {
                let victim = link.session.cluster.entries.randomElement(using: &random)?.summary.key
                if let victim, Bool.random(using: &random) { link.session.cluster.delete(victim) }
                link.session.cluster.put(Self.randomKey(&random), [2])
            }
            if link.session.model.console.typeAhead == nil {
                link.type(["j", "jj", "k", "l", "l", "h", "G", "g", "⇟", "⇞", "s"].randomElement(using: &random)!)
            }
            if Int.random(in: 0..<20, using: &random) == 0 { link.act(.data(.keysStale)) }
            link.wait(Int64.random(in: 0...200, using: &random))
            guard step % 15 == 0 else { continue }
            link.rest()
            if link.session.model.console.typeAhead != nil { link.type("⎋") }
            let (tree, cursor) = (link.keys.tree, link.keys.cursor)
            let all = link.session.cluster.entries.map(\.summary)
            let plain = Self.oracle(all.map(\.key), separator: tree.separator, expanded: Set(tree.filter(\.isOpen).map(\.path)))
            let visible = Array(tree.dropFirst(cursor.top).prefix(cursor.visible))
            #expect(visible.allSatisfy { !$0.isGap })
            #expect(plain.contains(Self.shown(visible)), "step \(step)")
            #expect(Set(visible.compactMap(\.summary)).isSubset(of: all))
            #expect(tree.index.count(in: .everything) == Int64(all.count))
            if seed % 2 == 1 { #expect(Self.shown(tree) == plain) }
        }
    }
}
