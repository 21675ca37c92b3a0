import Foundation
import QuarterdeckTestSupport
import Testing

extension Integration {
    /// What `./run` shows while it builds. `.ci/build-progress` reads a build that is replayed: a line `@SECONDS` sets its clock.
    @Suite(.serialized) struct BuildProgressTests {}
}

/// A package of two modules, as `swift build` describes it: `demo`, a program, needs `Large`.
private struct DemoBuild {
    let scratch: Scratch

    init() throws {
        scratch = try Scratch()
        let files = FileManager.default
        try files.createDirectory(atPath: scratch.file("build/compiling"), withIntermediateDirectories: true)
        try files.createDirectory(atPath: scratch.file("sources"), withIntermediateDirectories: true)
        let line = "let value = [1, 2, 3].map { $0 + 1 }\n"
        try Data(String(repeating: "    // A comment costs nothing.\n" + line, count: 20_000).utf8).write(to: URL(fileURLWithPath: scratch.file("sources/Large.swift")))
        try Data(line.utf8).write(to: URL(fileURLWithPath: scratch.file("sources/demo.swift")))
        func module(_ name: String, needs: String = "") -> String {
            """
              "C.\(name)-x86_64-unknown-linux-gnu-release.module":
                tool: shell
                inputs: ["\(scratch.file("sources/\(name).swift"))"\(needs)]
                outputs: ["\(object(name))"]

            """
        }
        let program = """
              "C.demo-x86_64-unknown-linux-gnu-release.exe":
                tool: shell
                inputs: ["\(object("Large"))","\(object("demo"))"]
                outputs: ["\(scratch.file("build/release/demo"))"]

            """
        let text = module("Large") + program + module("demo", needs: ",\"\(scratch.file("build/release/Modules/Large.swiftmodule"))\"")
        try Data("commands:\n\(text)".utf8).write(to: URL(fileURLWithPath: scratch.file("build/release.yaml")))
    }

    func object(_ name: String) -> String { scratch.file("build/release/\(name).build/\(name).swift.o") }

    var command: [String] { [EtcdTools.root + "/.ci/build-progress", scratch.file("build"), "demo"] }
    static let environment: [String: String?] = ["QUARTERDECK_QUICK": nil, "QUARTERDECK_OPTIMIZED": nil]

    /// The lines that it prints where there is no terminal.
    func lines(_ log: String) async throws -> [String] {
        let process = try ChildProcess(command, environment: Self.environment, input: log, in: scratch)
        #expect(try await process.exit() == 0, "\(process.errors)")
        return process.errors.split(separator: "\n").map(String.init)
    }
}

extension Integration.BuildProgressTests {
    private func percent(_ line: String) throws -> Int { try #require(line.firstMatch(of: #/, (\d+) %, about \d+ (min|s) left: /#).flatMap { Int($0.1) }, "\(line)") }

    @Test func aLargeModuleMovesWhileItCompiles() async throws {
        let build = try DemoBuild()
        // Ten times as long as it should take.
        let clock = (1...200).map { "@\($0 * 10)\n" }.joined()
        let lines = try await build.lines(
            "Fetching https://example.com/package\n@40\n[0/9] Write sources\n@41 Large\n\(clock)[5/9] Compiling Large Large.swift\n@2001 demo\n@2040\n")
        #expect(lines.first == "building, 0:40: fetching packages")
        let large = lines.filter { $0.hasSuffix(" left: Large") }, shares = try large.map(percent)
        #expect(large.count > 50 && lines.last?.hasSuffix(" left: demo") == true, "\(lines)")
        #expect(shares == shares.sorted() && Set(shares.prefix(8)).count == 8 && shares.allSatisfy { $0 < 100 }, "\(shares)")
        #expect(lines.allSatisfy { $0.count < 80 })
    }

    @Test func aLaterBuildCountsOnlyWhatHasChanged() async throws {
        let build = try DemoBuild()
        for name in ["Large", "demo"] {
            try FileManager.default.createDirectory(atPath: (build.object(name) as NSString).deletingLastPathComponent, withIntermediateDirectories: true)
            try Data().write(to: URL(fileURLWithPath: build.object(name)))
        }
        #expect(try await build.lines("[0/9] Write sources\n@60\n") == ["building, 1:00: linking"])
        try FileManager.default.setAttributes([.modificationDate: Date(timeIntervalSinceNow: 60)], ofItemAtPath: build.scratch.file("sources/demo.swift"))
        let line = try #require(try await build.lines("[0/9] Write sources\n@1 demo\n@60\n").first)
        #expect(try percent(line) > 80 && line.hasSuffix("left: demo"))
    }

    /// It must never be the reason why a build fails.
    @Test func aBuildThatItDoesNotUnderstandGoesOn() async throws {
        let build = try DemoBuild()
        try Data("nothing that it knows".utf8).write(to: URL(fileURLWithPath: build.scratch.file("build/release.yaml")))
        #expect(try await build.lines("[0/9] Write sources\n@60\n[5/9] Compiling New New.swift\nerror: x\n").count == 1)
        try FileManager.default.removeItem(atPath: build.scratch.file("build"))
        #expect(try await build.lines("[0/9] Write sources\n@60\n").count == 1)
    }

    @Test func aTerminalShowsEverySecond() throws {
        let build = try DemoBuild()
        // `swift build` is silent for minutes.
        let silence = "{ echo '[0/9] Write sources'; exec tail -f /dev/null; } | \"$@\""
        let terminal = try PseudoTerminal(["bash", "-c", silence, "build"] + build.command, columns: 80, rows: 5)
        try Data().write(to: URL(fileURLWithPath: build.scratch.file("build/compiling/Large")))
        // On a busy machine the test does not see every second.
        var seen: Set<Substring> = []
        try terminal.wait("three different seconds, in one line") { screen in
            if let match = screen.text.firstMatch(of: #/building, 0:(\d\d), .*left: Large/#) { seen.insert(match.1) }
            return seen.count >= 3
        }
        #expect(terminal.screen.text.split(separator: "\n").filter { $0.contains("building") }.count == 1)
    }
}
