import Base
import Client
import Foundation
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckTestProgram
@testable import QuarterdeckTransfer

extension Integration {
    /// Comparisons on a real etcd, and their diffs in `patch` and `git apply`.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct DiffTests {}
}

extension Integration.DiffTests {
    private typealias Store = [Key: [UInt8]]

    private static let names: [String] = [
        "a", "two words", "..", "", "-x", "日本", "q\"\\", "line\nend", "\u{1b}[2J", ".git", "a:b", " ", "50%",
    ]
    private static let lines: [String] = [
        "a\n", "b\n", "c\n", "\n", "crlf\r\n", "-- a/x\n", "++ b/x\n", "@@ -1 +1 @@\n", "\\ No newline\n", "# é\n",
        "\t \n",
    ]

    /// - Returns: the revision after the last write.
    private func write(_ store: Store, over old: Store, _ client: EtcdClient) async throws -> Revision {
        var revision: Revision = .zero
        for key in old.keys where store[key] == nil { _ = try await client.delete(DeleteCommand(.single(key))) }
        for (key, value) in store { revision = try await client.put(key.bytes, value).header.revision }
        return revision
    }

    private func compare(_ keys: String, at endpoint: String) async throws -> ConsoleBench {
        let bench: ConsoleBench = try ConsoleBench([endpoint])
        try await bench.wait("the cluster") { bench.model.cluster.revision != nil }
        bench.type("2" + keys)
        try await bench.wait("the comparison") { bench.model.screens[KeysScreen.self].comparison?.isFinished == true }
        return bench
    }

    private func save(_ bench: ConsoleBench, to file: String) async throws -> String {
        bench.type("x\(file)\n")
        try await bench.wait("the diff") { bench.model.overlay == nil && bench.model.console.pending.isEmpty }
        return try String(contentsOfFile: file, encoding: .utf8)
    }

    private func makeFiles(of store: Store, in folder: String) throws {
        for (key, value) in store {
            let names: [String] = key == Key("top") ? ["top%"] : FileNames.path(key.bytes[...], folds: false)
            let file: URL = URL(filePath: ([folder] + names).joined(separator: "/"))
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(value).write(to: file)
        }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>) func aDiffTurnsTheOldKeysIntoTheNewOnes(seed: UInt64) async throws {
        var random: SeededGenerator = SeededGenerator(seed: seed)
        var (old, new): (Store, Store) = ([:], [:])
        for key in ["/d/", "top/", "/e//"].flatMap({ directory in Self.names.map { Key(directory + $0) } }) {
            let count: Int = [0, 1, 3, 40].randomElement(using: &random)!
            let before: [String] = (0..<count).map { _ in Self.lines.randomElement(using: &random)! }
            let after: [String] = (before + [""]).map {
                random.next() % 9 > 0 ? $0 : (Self.lines + ["", $0 + "more\n"]).randomElement(using: &random)!
            }
            let values: [[UInt8]] = [before, after].map { Array($0.joined().utf8.dropLast(Int(random.next() % 2))) }
            let kind: UInt64 = random.next() % 6
            old[key] = kind == 0 ? nil : values[0]
            new[key] = kind == 1 ? nil : kind == 2 ? values[0] : kind == 3 ? [] : values[1]
        }
        new[Key("top")] = Array("beside its directory".utf8)
        try await withRealEtcd { endpoint, scratch in
            let client: EtcdClient = try EtcdClient(endpoints: [endpoint])
            let then: Revision = try await write(old, over: [:], client)
            _ = try await write(new, over: old, client)
            // The second `=` widens the comparison of the selected directory.
            let bench: ConsoleBench = try await compare("=\(then)\n=", at: endpoint)
            let differing: [Key] = Set(old.keys).union(new.keys).filter { old[$0] != new[$0] }.sorted()
            try await bench.wait(for: "\(differing.count) keys differ from rev \(then) in the whole store")
            #expect(bench.model.screens[KeysScreen.self].comparison?.tree.keys.map(\.key) == differing)
            // A later write is not part of the comparison.
            _ = try await client.put(differing[0].bytes, Array("later".utf8))
            _ = try await save(bench, to: scratch.file("diff"))
            try makeFiles(of: new, in: scratch.file("new"))
            for (index, tool) in ["git apply --whitespace=nowarn", "patch -p1 --fuzz=0 --batch <"].enumerated() {
                try makeFiles(of: old, in: scratch.file("old\(index)"))
                let script: String = """
                    cd '\(scratch.file("old\(index)"))' && GIT_CEILING_DIRECTORIES="${PWD%/*}" \(tool) ../diff >&2 &&
                    find . -type d -empty -delete && diff -r . ../new >&2
                    """
                let process: ChildProcess = try ChildProcess(["/bin/bash", "-c", script], in: scratch)
                let status = try await process.exit(seconds: 60)
                #expect(status == 0, "\(tool): \(process.errors)")
            }
            await bench.end()
            await client.close()
        }
    }

    @Test func aKeyBesideAnUnchangedDirectoryHasTheNameOfItsFile() async throws {
        try await withRealEtcd { endpoint, scratch in
            let client: EtcdClient = try EtcdClient(endpoints: [endpoint])
            let then: Revision = try await write([Key("/c/p"): [0x61], Key("/c/p/level"): [0x61]], over: [:], client)
            _ = try await write([Key("/c/p"): [0x62]], over: [:], client)
            let bench: ConsoleBench = try await compare(":go /c/\n=\(then)\n", at: endpoint)
            #expect(try await save(bench, to: scratch.file("diff")).contains("\n--- a/c/p%\n"))
            await bench.end()
            await client.close()
        }
    }

    @Test func secretsAndBinaryValuesAreComments() async throws {
        let old: Store = [Key("/a/bin"): [0xff, 0x00], Key("/a/db"): Array("password: hunter2\n".utf8)]
        let new: Store = [Key("/b/bin"): [0xff, 0x1b], Key("/b/db"): Array("password: hunter3\n".utf8)]
        try await withRealEtcd { endpoint, scratch in
            let client: EtcdClient = try EtcdClient(endpoints: [endpoint])
            _ = try await write(old.merging(new) { $1 }, over: [:], client)
            let bench: ConsoleBench = try await compare(":go /a/\n=/b/\n", at: endpoint)
            let hidden: String = try await save(bench, to: scratch.file("hidden"))
            #expect(bench.screen.contains("diff of 2 keys (2 binary or secret: comments)"), "\(bench.screen)")
            #expect(hidden.split(separator: "\n").allSatisfy { $0.hasPrefix("# ") } && !hidden.contains("hunter"))
            #expect(hidden.contains("# -ff 00\n# +ff 1b\n") && hidden.contains("# +password: (hidden)\n"), "\(hidden)")
            bench.type("u")
            let shown: String = try await save(bench, to: scratch.file("shown"))
            #expect(shown.contains("\n-password: hunter2\n+password: hunter3\n"), "\(shown)")
            await bench.end()
            await client.close()
        }
    }
}
