import ArgumentParser
import Base
import Client
import Foundation
import QuarterdeckCommandKit
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTransfer
import QuarterdeckWire
import Testing

@testable import QuarterdeckApp
@testable import QuarterdeckTestServers

/// The keys that `dump`, `load`, `copy` and `--from` select.
@Suite struct KeyFilterTests {
    /// A read-only cluster in which each value is the length of its key, and a folder for dumps.
    private struct Source {
        let client: EtcdClient
        let folder = NSTemporaryDirectory() + "/key-filter-\(UUID())/"

        var rehearsal: ClusterWriter.Order {
            var order = ClusterWriter.Order()
            order.isRehearsal = true
            return order
        }

        /// - Returns: the path.
        func dump(_ words: [KeyWord], _ filter: KeyFilter?, as format: TransferFormat = .json) async throws -> String {
            let path = folder + UUID().uuidString
            var dump = ClusterDump(ranges: KeySelection.bounds(words.map(\.range)))
            dump.filter = filter
            let sink: any DumpSink =
                try format == .files ? TreeSink(path, base: []) : TextSink(format, DumpOutput(path, replaces: false))
            let report = try await dump.run(client, into: sink) { _ in }
            #expect(report.revision == 7)
            return path
        }

        func input(_ words: [KeyWord], _ filter: KeyFilter?, _ mapping: KeyMapping = KeyMapping()) -> ClusterInput {
            ClusterInput(client, name: "source", words: words, filter: filter, mapping: mapping, order: rehearsal)
        }

        func arrivals(_ feed: (ClusterWriter) async throws -> Void) async throws -> [String] {
            var keys: [String] = []
            let writer = ClusterWriter(client, rehearsal) { keys.append(String(decoding: $1, as: UTF8.self)) }
            try await feed(writer)
            try await writer.finish()
            return keys
        }
    }

    /// - Parameter keys: in ascending order.
    private func withSource(_ keys: [String], prefix: String? = nil, _ body: (Source) async throws -> Void) async throws
    {
        let server = ScriptedServer()
        let names = keys.map { Array($0.utf8) }
        server.unary[.range] = { connection, stream, _, bytes in
            guard let request = try? PBRangeRequest(decoding: bytes) else { return }
            let (start, end) = ([UInt8](request.key), [UInt8](request.rangeEnd))
            let bounds = KeyBounds(start: start, end: end == [0] ? nil : end.isEmpty ? start + [0] : end)
            let found = names.filter(bounds.contains)
            var response = PBRangeResponse()
            // Pages are short, so that a filter empties some.
            (response.header, response.count, response.more) = (header(7), Int64(found.count), found.count > 10)
            for key in found.prefix(10) {
                var pair = PBKeyValue()
                pair.key = .init(key)
                if !request.keysOnly { pair.value = .init(Array("\(key.count)".utf8)) }
                response.kvs.append(pair)
            }
            connection.respond(stream, response)
        }
        try await server.start()
        var configuration = quick(server.endpoint)
        configuration.keyGuard = prefix.map { KeyPrefixGuard(Key($0), refusal: "outside the prefix") }
        let source = Source(client: try EtcdClient(configuration: configuration))
        try FileManager.default.createDirectory(atPath: source.folder, withIntermediateDirectories: true)
        do { try await body(source) } catch { Issue.record(error) }
        await source.client.close()
        try await server.stop()
        try FileManager.default.removeItem(atPath: source.folder)
    }

    @Test func eachOfSeveralFiltersApplies() throws {
        let filter = try #require(try FilterFlag.parse(["--filter", "test-*", "--filter", "!keep"]).parsed())
        #expect(["test-1", "test-keep", "latest"].filter { filter.passes(Array($0.utf8), [], 0) } == ["test-1"])
    }

    private func parsed(_ text: String) throws -> KeyFilter? { try FilterFlag.parse(["--filter=" + text]).parsed() }

    private func file(_ path: String, _ words: [KeyWord] = [], _ filter: KeyFilter? = nil) throws -> FileInput {
        try FileInput(path, ReadFlags.parse([]), words: words, filter: filter, mapping: KeyMapping())
    }

    private func matches(_ pattern: String, _ key: String) -> Bool {
        let suffixes = key.indices.filter { key[$0] == "/" }.map { String(key[$0...].dropFirst()) }
        return ([key] + (pattern.hasPrefix("/") ? [] : suffixes)).contains { fnmatch(pattern, $0, 0) == 0 }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func everyCommandSelectsLikeFnmatch(seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        func text(_ lengths: ClosedRange<Int>) -> String {
            let length = Int.random(in: lengths, using: &random)
            return String((0..<length).compactMap { _ in "aabA///-*".randomElement(using: &random) })
        }
        let keys = Set((0..<80).map { _ in text(1...6) }).sorted()
        try await withSource(keys) { source in
            let whole = try await source.dump([], nil)
            for round in 0..<50 {
                let pattern = text(0...2) + "*" + text(0...2)
                let (isNegated, prefix) = (round % 5 == 0, round % 3 == 0 ? text(1...2) : "")
                let filter = try parsed((isNegated ? "!" : "") + pattern)
                let words = try [KeyWord](parsing: prefix.isEmpty ? [] : [prefix + "*"])
                let expected = keys.filter { $0.hasPrefix(prefix) && matches(pattern, $0) != isNegated }
                let comment: Comment = "round \(round): \(pattern) in \(prefix)"
                let dumped = try file(await source.dump(words, filter))
                #expect(try await source.arrivals(dumped.feed) == expected, comment)
                #expect(try await source.arrivals(source.input(words, filter).feed) == expected, comment)
                if expected.isEmpty {
                    #expect(throws: CommandFailure.self, comment) { try file(whole, words, filter) }
                } else {
                    #expect(try await source.arrivals(file(whole, words, filter).feed) == expected, comment)
                }
            }
        }
    }

    @Test(arguments: [TransferFormat.json, .yaml, .files])
    func filteredDumpCannotRemoveKeys(format: TransferFormat) async throws {
        try await withSource(["a", "b"]) { source in
            let path = try await source.dump([], parsed("a*"), as: format)
            let reading = try file(path).reading
            #expect(reading.keys == 1)
            #expect(Safeguard.refusalToRemove(reading.doubts) != nil)
            #expect(Safeguard().refusal(of: WriteEffect(overwritten: 1), reading.doubts) == nil)
            // Earlier versions accept these beginnings.
            let text = try String(contentsOfFile: path + (format == .files ? "/%dump.json" : ""), encoding: .utf8)
            for start in [#"{"quarterdeck_dump":1"#, "quarterdeck_dump: 1", #"{"below"#] {
                #expect(!text.hasPrefix(start))
            }
        }
    }

    @Test func mappingIsCheckedForTheKeysWhoseValuesPass() async throws {
        try await withSource(["/a/x", "/bb/x"]) { source in
            let mapping = KeyMapping([try KeyMapping.Rule("/a/=/bb/")])
            #expect(try await source.input([], parsed(".<5"), mapping).doubts() == [])
            #expect(try await source.input([], parsed(".>4"), mapping).doubts().map(\.kind) == [.unusedRule])
        }
    }

    @Test func starInAWordStaysLiteralAndAMissNamesTheFlag() async throws {
        try await withSource(["/a/*/x", "/a/b/x", "/a/b/y"]) { source in
            let words = try [KeyWord](parsing: ["/a/*/x", "/a/*/y", "/c"])
            #expect(try await source.arrivals(source.input(words, nil).feed) == ["/a/*/x"])
            let notes = try await KeyWord.Search(words, in: source.client).notes
            #expect(notes.map { $0.hasSuffix("--filter '/a/*/y'") } == [true])
            let whole = try await source.dump([], nil)
            #expect(try file(whole, words).reading.notes == notes)
        }
    }

    @Test(arguments: [["dump"], ["load", "file"], ["copy", "a", "b"], ["playground", "--from", "file"]])
    func badFilterIsRefusedWhileParsing(command: [String]) throws {
        _ = try Quarterdeck.parseAsRoot(command + ["--filter", "a*"])
        for rest in [[""], [" "], ["a ~("], ["is:del"], ["a*", "--delete"]] {
            #expect(throws: (any Error).self) { try Quarterdeck.parseAsRoot(command + ["--filter"] + rest) }
        }
    }

    @Test func refusalNamesTheKeyOutsideThePrefix() async throws {
        try await withSource([], prefix: "/team/a/") { source in
            let writer = ClusterWriter(source.client, ClusterWriter.Order())
            let failure = await #expect(throws: CommandFailure.self) {
                for key in ["/team/a/i", "/team/b/i"] { try await writer.take(TransferRecord(Array(key.utf8), [])) }
                try await writer.finish()
            }
            #expect(failure?.description == "/team/b/i: outside the prefix. Nothing was written")
            let search = try await KeyWord.Search([KeyWord("/team/a/")], in: source.client)
            #expect(search.doubts == [])
        }
    }
}
