import Base
import Client
import Foundation
import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckTestProgram

extension Integration {
    /// The etcdctl lines that the console shows and copies, pasted into bash.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct EtcdctlLineTests {}
}

/// A real etcd and a shell whose `etcdctl` talks to it.
private struct Shell {
    var client: EtcdClient
    var endpoint: String
    var scratch: Scratch
    var release: EtcdRelease

    /// What a person pastes, and what it prints.
    func paste(_ lines: [String], complains: Bool = false) async throws -> Data {
        let script = scratch.file("lines.sh"), output = scratch.file("lines.out")
        let head = [
            "exec > '\(output)'", "export ETCDCTL_ENDPOINTS='\(endpoint)'",
            "etcdctl() { '\(try release.etcdctl())' \"$@\"; }",
        ]
        try Data((head + lines).joined(separator: "\n").utf8).write(to: URL(fileURLWithPath: script))
        let process = try ChildProcess(["/bin/bash", script], in: scratch)
        let status = try await process.exit(seconds: 120)
        #expect((status != 0) == complains && process.errors.isEmpty != complains, "status \(status): \(process.errors)")
        return try Data(contentsOf: URL(fileURLWithPath: output))
    }

    /// Everything there is.
    func content() async throws -> [[UInt8]: [UInt8]] {
        Dictionary(uniqueKeysWithValues: try await client.range(RangeQuery(.prefix(Key([])))).kvs.map { ($0.key, $0.value) })
    }

    static func run(_ release: EtcdRelease, _ body: (Shell) async throws -> Void) async throws {
        try await withRealEtcd(release) { endpoint, scratch in
            let client = try EtcdClient(endpoints: [endpoint])
            try await body(Shell(client: client, endpoint: endpoint, scratch: scratch, release: release))
            await client.close()
        }
    }
}

extension Integration.EtcdctlLineTests {
    /// Bytes that a shell, a flag parser or etcdctl's own quotes could take for something else.
    static let words: [[UInt8]] =
        [
            "plain", "two words", " blanks ", "-x", "--prefix", "--", "it's", #"say "hi""#, #"C:\new\x64"#, #"ends\"#, "line\nend\n", "\r\n",
            "tab\t", "$HOME `id` $(id) !! !1 * ? ~", "a;b|c&d>e<f # g", "日本é", "hid\u{200b}den", "\u{1b}[2J", "%s\\n", "{\"a\":[1,null]}",
        ].map { Array($0.utf8) } + [[0xff, 0xfe], [0x62, 0x00, 0xff], [0x00], [0x2d, 0x00, 0x27, 0x22, 0x5c, 0x21], Array(UInt8.min...UInt8.max)]

    private static func line(_ edits: [KeyEdit], revision: Int64? = nil) -> String {
        EtcdctlText.write(ChangeSet("put", edits), revision: revision.map { Revision($0) })
    }

    private static func line(_ intent: KeyIntent, _ keys: [KeyValue] = []) throws -> String {
        EtcdctlText.write(try intent.draft(from: KeyListing(keys)), revision: nil)
    }

    @Test(arguments: EtcdRelease.allCases) func everyKeyAndValueArrives(release: EtcdRelease) async throws {
        try await Shell.run(release) { shell in
            // Every word as a key and as a value, and a value of nothing.
            let pairs = Self.words.enumerated().map { ($1, $0 == 0 ? [] : Self.words[($0 * 7 + 3) % Self.words.count]) }
            _ = try await shell.paste(pairs.map { Self.line([.put(Key($0), $1, over: nil)]) })
            #expect(try await shell.content() == Dictionary(uniqueKeysWithValues: pairs))

            // What `y` copies reads it again.
            for (key, value) in pairs {
                let head = key.contains(0) ? "SUCCESS\n\n" : ""
                let printed = try await shell.paste([EtcdctlText.get(Key(key))])
                #expect(printed == Data(Array(head.utf8) + key + [0x0a] + value + [0x0a]), "\(String(decoding: key, as: UTF8.self))")
            }
            let below = try await shell.paste([EtcdctlText.get(Key("--"), flags: ["--prefix", "--keys-only"])])
            #expect(below == Data("--\n\n--prefix\n\n".utf8))

            // Deleted one by one, by prefix, and several at once.
            let before = try await shell.content().count
            _ = try await shell.paste([
                Self.line([.delete(KeyValue(key: [0x62, 0x00, 0xff]))]),
                try Self.line(.delete(.folder(Key("--")))),
            ])
            #expect(try await shell.content().count == before - 3)
            let marked = ["-x", "it's", " blanks ", "plain", "two words"].map {
                KeyEdit.delete(KeyValue(key: Array($0.utf8)))
            }
            let line = Self.line(marked)
            #expect(line.hasSuffix("# if none changed"))
            _ = try await shell.paste([line])
            #expect(try await shell.content().count == before - 8)
            _ = try await shell.paste([try Self.line(.delete(.folder(Key([]))))])
            #expect(try await shell.content().isEmpty)
        }
    }

    @Test(arguments: EtcdRelease.allCases) func aWriteOfSeveralKeysIsOneRevision(release: EtcdRelease) async throws {
        try await Shell.run(release) { shell in
            let long: [UInt8] = Array("--".utf8) + Self.words.joined() + Self.words.joined()
            var edits: [KeyEdit] = Self.words.enumerated().map {
                .put(Key($1), $0 == 0 ? [] : Self.words[($0 * 7 + 3) % Self.words.count], over: nil)
            }
            edits[1].lease = ChangeSet.Grant.newID
            var set: ChangeSet = ChangeSet("put", edits + [.put(Key("long"), long, over: nil)])
            set.grant = ChangeSet.Grant(id: ChangeSet.Grant.newID, seconds: 600)
            let written: Revision = try await shell.client.put(Array("long".utf8), long).header.revision
            _ = try await shell.paste([EtcdctlText.write(set, revision: written)])
            let keys: [KeyValue] = try await shell.client.range(RangeQuery(.prefix(Key([])))).kvs
            #expect(keys.map(\.value) == set.edits.sorted { $0.key < $1.key }.map(\.value))
            #expect(keys.allSatisfy { $0.modRevision == written + 1 })
            #expect(keys.filter { $0.lease != 0 }.map(\.path) == [edits[1].key])
            // A part of a write would not be atomic.
            let many: [KeyEdit] = (0..<5_000).map { .put(Key("k\($0)"), [], over: nil) }
            #expect(Self.line(many) == "# this write is too long for an etcdctl line")
        }
    }

    /// A value that is too long for a line comes from the revision that has it.
    @Test func longValuesAreFetched() async throws {
        try await Shell.run(.v3_5) { shell in
            let long: [UInt8] = (0..<10_241).map { UInt8(truncatingIfNeeded: $0) } + [0x0a]
            let key = Key("-it's"), other = Key("to/other ")
            let put = [KeyEdit.put(key, long, over: nil)]
            let written = try await shell.client.put(key.bytes, long).header.revision.rawValue
            try await shell.client.put(key.bytes, [])
            _ = try await shell.paste([Self.line(put, revision: written)])
            #expect(try await shell.content() == [key.bytes: long])

            let now = try #require(try await shell.client.get(key.bytes)).modRevision.rawValue
            try await shell.client.put("short", "1")
            let rename = KeyIntent.move(.keys([Key("short")]), to: other, keepsOld: false)
            _ = try await shell.paste([try Self.line(rename, [KeyValue(key: Array("short".utf8), value: [0x31])])])
            #expect(try await shell.content() == [key.bytes: long, other.bytes: [0x31]])

            // A write that was refused has no revision: its line does nothing.
            _ = try await shell.paste([Self.line(put)])
            // A revision that is compacted has no value any more: nothing is written in its place.
            _ = try await shell.paste(["etcdctl compact \(now)"])
            _ = try await shell.paste([Self.line(put, revision: written)], complains: true)
            #expect(try await shell.content() == [key.bytes: long, other.bytes: [0x31]])
        }
    }
}
