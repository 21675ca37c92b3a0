import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckSession
@testable import QuarterdeckTestProgram
@testable import QuarterdeckUI

extension Integration {
    /// The past and snapshots in the Keys screen, on real clusters.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct PastTests {}
}

extension Integration.PastTests {
    private func goTo(_ bench: ConsoleBench, _ key: String) {
        bench.press(.init(":"))
        bench.type("go \(key)\n")
    }

    private func put(_ numbers: Range<Int>, at endpoints: [String], _ pair: (Int) -> (String, String)) async throws {
        let client = try EtcdClient(endpoints: endpoints)
        for (key, value) in numbers.map(pair) { try await client.put(key, value) }
        await client.close()
    }

    private func value(_ bench: ConsoleBench) -> String? { bench.model.screens[KeysScreen.self].value.current.map { String(decoding: $0.value, as: UTF8.self) } }

    /// What was written, deleted and moved since comes back, from a revision and from a snapshot.
    @Test(arguments: EtcdRelease.allCases) func keysComeBackFromThePast(release: EtcdRelease) async throws {
        try await withEtcd(1, release) { cluster in
            try await put(0..<150, at: cluster.endpoints) { ("/app/\($0)", "old \($0)") }
            let then = try #require(try await cluster.etcdctl.json("get", "/app/1")["header"]["revision"].number)
            let file = cluster.scratch.file("backup.db")
            _ = try await Etcdctl([cluster.endpoints[0]], cluster.scratch).run(["snapshot", "save", file])
            // 1, 10 to 19, and 100 to 149.
            try await cluster.etcdctl("del", "/app/1", "/app/2")
            try await cluster.etcdctl("put", "/app/50", "new")
            try await cluster.etcdctl("put", "/app/since", "new")

            let bench = try ConsoleBench(cluster.endpoints, mode: .readWrite)
            try await bench.wait("the revision") { bench.model.cluster.revision.map { $0.rawValue > then } ?? false }
            bench.press(.init("2"))
            bench.press(.init("b"))
            bench.type("\(then)\n")
            goTo(bench, "/app/10")
            try await bench.wait("a value that is gone by now") { value(bench) == "old 10" }
            bench.press(.init("="))
            let keys = { bench.model.screens[KeysScreen.self] }
            try await bench.wait("the comparison") { keys().comparison?.isFinished == true }
            #expect(keys().comparison?.counts == counts(added: 1, changed: 1, removed: 61), "\(bench.screen)")
            bench.press(.init("B"))
            try await bench.waitForReview()
            bench.press(.init("y"))
            try await bench.wait("what is left") { keys().comparison?.isFinished == true && keys().comparison?.counts.removed == 0 }
            #expect(try await cluster.etcdctl("get", "/app/50", "--print-value-only") == "old 50\n")
            #expect(try await cluster.etcdctl("get", "/app/since", "--print-value-only") == "new\n")
            bench.press(.init(.escape), .init(.escape))

            // The same from the file, whose revisions this cluster may not have any more.
            try await cluster.etcdctl("del", "/app/", "--prefix")
            bench.press(.init("="))
            bench.type("\(file)\n")
            try await bench.wait("the comparison with the file") { keys().comparison?.isFinished == true }
            #expect(keys().comparison?.counts == counts(added: 0, changed: 0, removed: 150), "\(bench.screen)")
            bench.press(.init("B"))
            try await bench.waitForReview()
            bench.press(.init("y"))
            try await bench.wait("nothing that differs") { keys().comparison?.isFinished == true && keys().comparison?.counts.sum == 0 }
            #expect(try await cluster.etcdctl("get", "/app/1", "--print-value-only") == "old 1\n")
            await bench.end()
        }
    }

    private func counts(added: Int64, changed: Int64, removed: Int64) -> DifferenceCounts {
        var counts = DifferenceCounts()
        (counts.added, counts.changed, counts.removed) = (added, changed, removed)
        return counts
    }

    @Test(arguments: EtcdRelease.allCases) func aSnapshotIsBrowsedWithItsPast(release: EtcdRelease) async throws {
        try await withEtcd(1, release) { cluster in
            try await cluster.etcdctl("put", "/a/key", "first")
            let first = try #require(try await cluster.etcdctl.json("get", "/a/key")["header"]["revision"].number)
            try await cluster.etcdctl("put", "/a/key", "second")
            let file = cluster.scratch.file("backup.db")
            _ = try await Etcdctl([cluster.endpoints[0]], cluster.scratch).run(["snapshot", "save", file])
            let bench = ConsoleBench(file: file)
            try await bench.wait("the file") { bench.model.cluster.keyCount == 1 }
            goTo(bench, "/a/key")
            try await bench.wait("the value") { value(bench) == "second" }
            try await bench.wait("its history") { bench.model.screens[KeysScreen.self].history.versions.count == 2 }
            bench.press(.init("b"))
            bench.type("\(first)\n")
            try await bench.wait("the value before") { value(bench) == "first" }
            #expect(bench.screen.contains("snapshot") && !bench.screen.contains("no leader"), "\(bench.screen)")
            await bench.end()
        }
    }

    @Test func directoriesAreRenamedAndValuesFound() async throws {
        try await withEtcd(1, .v3_5) { cluster in
            try await put(0..<120, at: cluster.endpoints) { ("/from/\($0)", $0 == 77 ? "the needle" : "hay") }
            try await cluster.etcdctl("put", "/to/5", "taken")
            let bench = try ConsoleBench(cluster.endpoints, mode: .readWrite)
            try await bench.wait("the cluster") { bench.model.cluster.revision != nil }
            bench.press(.init("2"), .init("/"))
            bench.type("=~need.e$\n")
            try await bench.wait("the key with that value") { bench.model.screens[KeysScreen.self].search?.results.map(\.key) == [Key("/from/77")] }
            bench.press(.init(.escape))
            goTo(bench, "/from/")
            try await bench.wait("the directory") {
                if case .directory? = bench.model.screens[KeysScreen.self].selectedRow?.kind {
                    bench.model.screens[KeysScreen.self].selectedRow?.path == Key("/from/")
                } else {
                    false
                }
            }
            bench.press(.init("R"))
            for _ in 0..<6 { bench.press(.init(.backspace)) }
            bench.type("/to\n")
            try await bench.waitForReview()
            #expect(bench.screen.contains("/to/5  exists"), "\(bench.screen)")
            bench.type("ty")
            try await bench.wait("the end") { bench.screen.contains("rename ok: 119 keys") }
            #expect(try await cluster.etcdctl("get", "/to/", "--prefix", "--count-only", "-w", "fields").contains("\"Count\" : 120"))
            #expect(try await cluster.etcdctl("get", "/from/", "--prefix", "--keys-only") == "/from/5\n\n")
            await bench.end()
        }
    }

    @Test(arguments: EtcdRelease.allCases) func severalKeysAreEditedAsOneText(release: EtcdRelease) async throws {
        try await withEtcd(1, release) { cluster in
            try await put(100..<250, at: cluster.endpoints) { ("/app/\($0)", "old \($0)") }
            let bench = try ConsoleBench(cluster.endpoints, mode: .readWrite)
            try await bench.wait("the cluster") { bench.model.cluster.revision != nil }
            bench.press(.init("2"))
            goTo(bench, "/app/")
            try await bench.wait("the directory") { bench.model.screens[KeysScreen.self].selectedRow?.path == Key("/app/") }
            bench.press(.init("E"))
            try await bench.wait("the text") { bench.model.screens[KeysScreen.self].edited?.request != nil }
            let edited = try #require(bench.model.screens[KeysScreen.self].edited)
            // Somebody else is there, too: what this text does not touch stays theirs.
            try await cluster.etcdctl("put", "/app/101", "theirs")
            try await cluster.etcdctl("put", "/app/102", "theirs")
            var text = String(decoding: edited.content.text, as: UTF8.self)
            for number in 102..<240 { text = text.replacing("old \(number)\n", with: "new \(number)\n") }
            text = text.replacing("/app/249: old 249\n", with: "/app/new: 8080\n")
            bench.tell(.editorClosed(edited.request!, content: Array(text.utf8), message: nil))
            try await bench.waitForReview()
            for text in ["138 keys will be changed", "1 conflict", "2 transactions"] {
                #expect(bench.screen.contains(text), "\(bench.screen)")
            }
            bench.type("o139\n")
            try await bench.wait("the receipt") { bench.screen.contains("edit ok: 139 keys") }
            for (key, value) in ["/app/101": "theirs", "/app/102": "new 102", "/app/239": "new 239", "/app/249": "old 249", "/app/new": "8080"] {
                #expect(try await cluster.etcdctl("get", key, "--print-value-only") == value + "\n")
            }
            bench.press(.init("U"))
            try await bench.waitForReview()
            bench.type("139\n")
            try await bench.wait("the undo") { bench.screen.contains("undone: edit /app/, 139 keys") }
            #expect(try await cluster.etcdctl("get", "/app/102", "--print-value-only") == "theirs\n")
            #expect(try await cluster.etcdctl("get", "/app/new") == "")
            await bench.end()
        }
    }
}
