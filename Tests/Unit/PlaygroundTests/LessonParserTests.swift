import Foundation
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckPlayground

@Suite struct LessonParserTests {
    private static let task = "  - say: s\n    task: t\n    until: /a exists\n    solution: [{put: /a b}]\n"

    private func parse(_ steps: String) throws(ScenarioFailure) -> Scenario { try ScenarioParser.parse("title: t\nsteps:\n" + steps, file: "t.yaml") }

    @Test(arguments: [
        ("  - say: s\n    task: t\n    solution: [{put: /a b}]\n", "t.yaml:4: step 1: task: needs until"),
        ("  - say: s\n    task: t\n    until: /a exists\n", "t.yaml:4: step 1: task: needs solution"),
        (task + "  - say: '{{leeder}} leads'\n", "t.yaml:7: step 2: say: unknown placeholder {{leeder}}"),
        (task + "  - say: '{{victim}}'\n    pick: {victim: leader}\n", "t.yaml:7: step 2: say: unknown placeholder {{victim}}"),
        (task + "  - say: s\n    ask: q\n    choices: [a, b]\n", "t.yaml:7: this question has no reveal"),
        (task + "  - say: s\n    ask: q\n    choices: [a, b]\n  - say: s\n    reveal: c\n", "t.yaml:11: step 3: reveal: \"c\" is not one of the choices"),
        (task + "  - say: s\n    ask: q\n    choices: [a, b]\n  - reveal: a\n", "t.yaml:7: the answer turns the page"),
        (task + "  - say: s\n    reveal: a\n", "t.yaml:8: step 2: reveal: no question is open"),
        (task + "  - task: u\n    until: no leader\n    solution: [{fault: kill all}]\n", "t.yaml:7: a page has one task or question"),
        ("  - put: /a b\n" + task, "t.yaml:3: a lesson begins with a say"),
        (task + "  - view: key\n", "t.yaml:7: step 2: view: unknown view \"key\""),
        (task + "  - time: stop\n", "t.yaml:7: step 2: time: stop is not slow, hold or normal"),
        (task + "  - fire: nobody\n", "t.yaml:7: step 2: fire: "),
        (task + "  - end: alice\n", "t.yaml:7: step 2: end: no command runs as \"alice\""),
        (task + "  - ctl: get /a\n    on: spare\n", "t.yaml:8: step 2: ctl: no spare node runs"),
        (task + "  - put: /a b\n    fails: true\n", "t.yaml:8: step 2: \"fails\" only goes with ctl"),
        (task + "  - ctl: put /a \"b\n", "t.yaml:7: step 2: ctl: a quote is not closed"),
    ])
    func aMistakeIsNamedWithItsLine(steps: String, message: String) throws {
        let failure = try #require(throws: ScenarioFailure.self) { try parse(steps) }
        #expect(failure.description.hasPrefix(message), "\(failure)")
    }

    @Test(arguments: [
        "del /a --cluster=prod", "del /a --cluster prod", "defrag --cluster prod", "endpoint --cluster status prod",
        "get /a --endpoints=10.0.0.1:2379", "get /a --endpoints 10.0.0.1:2379", "del /a --context=prod", "get /a -d example.com", "lock name rm", "watch /a -- rm",
        "watch --interactive", "make-mirror 10.0.0.1:2379", "snapshot save /etc/passwd", "snapshot save {{folder}}/../x", "snapshot restore {{folder}}/x",
        "get /a --cacert=/etc/shadow", "get /a --user=root", "member add n9", "--endpoints=x get /a",
    ])
    func aCommandReachesOnlyItsOwnNodesAndFolder(_ line: String) {
        #expect(throws: ScenarioFailure.self) { try parse(Self.task + "  - ctl: \(line)\n") }
    }

    @Test func wordsEndAtBlanksOutsideOfQuotesAndPlaceholders() {
        #expect(CtlLine.words(of: #"put /a 'b "c' "" --rev={{revision of /a}} {"a":{"b":1}}"#) == ["put", "/a", "b \"c", "", "--rev={{revision of /a}}", "{a:{b:1}}"])
    }

    @Test func aScenarioOfAnEarlierVersionMayHaveBracesInItsCaption() throws {
        let scenario = try parse("  - say: 'The value is {{x}}'\n")
        #expect(!scenario.isLesson && scenario.steps[0].say == "The value is {{x}}")
    }

    @Test func theCourseHasElevenLessonsThatAskAndLetTheLearnerAct() throws {
        let library = ScenarioLibrary(of: "lesson", executable: "/nowhere/quarterdeck")
        #expect(library.names().count == 11)
        for name in library.names() {
            let lesson = try library.scenario(name), kinds = lesson.steps.map { ScenarioText.name($0.action) }
            #expect(kinds.contains("task") && kinds.contains("ask") && (8...16).contains(lesson.pages.count), "\(name)")
        }
    }

    @Test func onlyTheLastPageOfTheLastLessonEndsTheCourse() throws {
        let library = ScenarioLibrary(of: "lesson", executable: "/nowhere/quarterdeck")
        for name in library.names() {
            let ends = try library.scenario(name).pages.map { $0[0].say?.contains("end of the course") == true }
            #expect(ends.firstIndex(of: true) == (name.hasPrefix("11-") ? ends.count - 1 : nil), "\(name)")
        }
    }

    @Test func progressIsKeptAndADamagedFileIsNotOverwritten() throws {
        let folder = NSTemporaryDirectory() + "course-\(UUID().uuidString)", progress = CourseProgress(path: folder + "/lessons.json")
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try progress.change("a") { $0.step = 4 }
        try progress.change("b") { $0.isDone = true }
        #expect(try progress.places() == ["a": .init(step: 4), "b": .init(isDone: true)])
        try "{\"a\":".write(toFile: folder + "/lessons.json", atomically: false, encoding: .utf8)
        #expect(throws: (any Error).self) { try progress.change("a") { $0.step = 5 } }
        #expect(try String(contentsOfFile: folder + "/lessons.json", encoding: .utf8) == "{\"a\":")
    }
}
