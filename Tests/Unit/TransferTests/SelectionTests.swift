import Base
import Testing
@testable import QuarterdeckTransfer

private func text(_ bytes: [UInt8]?) -> String { bytes.map { String(decoding: $0, as: UTF8.self) } ?? "∞" }
private func bounds(_ words: String...) throws -> [KeyBounds] { KeySelection.bounds(try words.map { try KeySelection.range($0) }) }
private func map(_ rules: String...) throws -> KeyMapping { KeyMapping(try rules.map { try KeyMapping.Rule($0) }) }

@Suite struct SelectionTests {
    @Test func wordsAreRanges() throws {
        func spans(_ words: String...) throws -> [String] { KeySelection.bounds(try words.map { try KeySelection.range($0) }).map { "\(text($0.start))…\(text($0.end))" } }
        #expect(try spans() == ["…∞"])
        #expect(try spans("/app/", "/b", "/w*") == ["/app/…/app0", "/b…/b\0", "/w…/x"])
        #expect(try spans("/app/x/", "/app/", "/app/y") == ["/app/…/app0"])
        #expect(try spans("*") == ["…∞"])
        #expect(try spans(#"a\x2a"#) == ["a*…a*\0"])
        #expect(throws: RecordFault.self) { try KeySelection.range("") }
        #expect(throws: RecordFault.self) { try KeySelection.range(#"a\x"#) }
    }

    @Test func commonFolderIsFound() throws {
        #expect(text(KeySelection.folder(try bounds("/app/"))) == "/app/")
        #expect(text(KeySelection.folder(try bounds("/app/web*"))) == "/app/")
        #expect(text(KeySelection.folder(try bounds("/app/web"))) == "/app/")
        #expect(text(KeySelection.folder(try bounds("/app/web/", "/app/db/x"))) == "/app/")
        #expect(text(KeySelection.folder(try bounds("/app/", "/b/"))) == "/")
        #expect(text(KeySelection.folder(try bounds())) == "")
        #expect(text(KeySelection.folder(try bounds("x*"))) == "")
    }

    @Test func keysGetAnotherBeginning() throws {
        let mapping = try map("/a/=/b/", "/a/x/=/c/", #"\x3d="#)
        for (key, wanted) in [("/a/1", "/b/1"), ("/a/x/1", "/c/1"), ("/ab", "/ab"), ("=z", "z")] { #expect(text(mapping(Array(key.utf8))) == wanted) }
        for rule in ["a", "a=b=c", #"\x=b"#] { #expect(throws: RecordFault.self) { try KeyMapping.Rule(rule) } }
    }

    /// The range that keys come to holds exactly them.
    @Test func rangesFollowTheirKeys() throws {
        func spans(_ mapping: KeyMapping, _ words: String...) throws -> [String?] {
            KeySelection.bounds(try words.map { try KeySelection.range($0) }).map { mapping($0).map { "\(text($0.start))…\(text($0.end))" } }
        }
        let mapping = try map("/a/=/b/")
        #expect(try spans(mapping, "/a/") == ["/b/…/b0"])
        #expect(try spans(mapping, "/a/x/") == ["/b/x/…/b/x0"])
        #expect(try spans(mapping, "/a/x") == ["/b/x…/b/x\0"])
        #expect(try spans(mapping, "/c/") == ["/c/…/c0"])
        #expect(try spans(mapping, "/") == [nil])
        #expect(try spans(map("/=/old/"), "/") == ["/old/…/old0"])
        #expect(try spans(map("=/old"), "/x/") == ["/old/x/…/old/x0"])
        #expect(try spans(map("=old")) == ["old…ole"])
    }

    /// Half of the time is left to others, and more when answers get slow.
    @Test func paceFollowsTheCluster() {
        var pace = Pace(), elapsed = Duration.zero
        for _ in 0..<20 {
            let rest = pace.rest(after: .milliseconds(4), keys: 128, elapsed: elapsed)
            #expect(rest == .milliseconds(4))
            elapsed += .milliseconds(8)
        }
        #expect(pace.rest(after: .milliseconds(40), keys: 128, elapsed: elapsed) > .milliseconds(300))
        #expect(pace.rest(after: .seconds(9), keys: 128, elapsed: elapsed) == .seconds(5))
        var far = Pace()
        far.link = .milliseconds(150)
        #expect(far.rest(after: .milliseconds(154), keys: 128, elapsed: .zero) == .zero)
        var hurried = Pace(isHurried: true)
        #expect(hurried.rest(after: .seconds(1), keys: 128, elapsed: .zero) == .zero)
        // 1,000 keys a second, whatever the cluster could do.
        var limited = Pace(limit: 1_000, isHurried: true)
        elapsed = .zero
        for _ in 0..<100 { elapsed += .milliseconds(1) + limited.rest(after: .milliseconds(1), keys: 100, elapsed: elapsed + .milliseconds(1)) }
        #expect(abs(elapsed / .seconds(10) - 1) < 0.02)
    }
}
