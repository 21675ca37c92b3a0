import Base
import QuarterdeckFaults
import Testing

@Suite struct FaultGrammarTests {
    private static let ids = (1...5).map { MemberID($0) }

    /// n2 leads, and n5 is down.
    private static let scene = FaultScene(nodes: ids, running: Set(ids.prefix(4)), down: [ids[4]], leader: ids[1])

    private func faults(_ phrase: String) throws -> [Fault] {
        guard case .add(let pattern, _) = try FaultGrammar.order(phrase, nodeCount: 5) else { return [] }
        return try Self.scene.faults(pattern)
    }

    /// A fault in the spelling of the palette and in that of scenarios.
    private func spellings(_ dice: inout SeededGenerator) -> (palette: String, scenario: String, fault: Fault) {
        let numbers = Array(1...5).shuffled(using: &dice)
        let (a, b) = ("n\(numbers[0])", "n\(numbers[1])")
        let (first, second) = (Self.ids[numbers[0] - 1], Self.ids[numbers[1] - 1])
        let size = Int.random(in: 1...99, using: &dice)
        let all: [(String, String, Fault)] = [
            ("cut \(a) \(b)", "cut \(a) -> \(b)", .cut(from: first, to: second)),
            (
                "delay \(a) \(b) \(size)", "wire \(a) -> \(b) delay \(size)ms",
                .wire(from: first, to: second, WireFault(delayMilliseconds: Double(size)))
            ),
            (
                "lose all \(b) \(size)%", "wire all -> \(b) loss \(size)%",
                .wire(from: nil, to: second, WireFault(lossPercent: Double(size)))
            ),
            ("slow disk \(a) \(size)ms", "disk \(a) slow \(size)ms", .disk(first, .slow(milliseconds: size))),
            ("full disk \(a)", "disk \(a) full", .disk(first, .full)),
            (
                "jump clock \(a) -\(size)", "clock \(a) jump -\(size)s",
                .clock(first, .jump(milliseconds: -size * 1_000))
            ),
            ("drift clock \(a) \(size)", "clock \(a) drift \(size)ppm", .clock(first, .drift(partsPerMillion: size))),
            ("partition \(a)|\(b)", "partition \(a) | \(b)", .partition([[first], [second]])),
            ("tear \(a) for 3", "tear \(a) for 3s", .tornTail(first)),
        ]
        return all.randomElement(using: &dice)!
    }

    @Test func bothSpellingsGiveTheSameFault() throws {
        var dice = SeededGenerator(seed: 1)
        for _ in 0..<500 {
            let (palette, scenario, fault) = spellings(&dice)
            #expect(try faults(palette) == [fault], "\(palette)")
            #expect(try faults(scenario) == [fault], "\(scenario)")
        }
    }

    @Test func aMistakeNamesTheWrongWord() {
        var dice = SeededGenerator(seed: 2)
        let others = [
            "cut client app from n2", "delay client app 5ms", "reset client app", "heal last", "lead n1",
            "pause client app", "compact history", "expire leases of app", "expire tokens", "fill quota for 2s",
            "steal lock app", "save snapshot", "reset data",
        ]
        for round in 0..<2_000 {
            let (palette, scenario, _) = spellings(&dice)
            var words = [palette, scenario, others[round % others.count]][round % 3].split(separator: " ")
            let index = words.indices.randomElement(using: &dice)!
            // Any word can be the name of a program.
            guard words[index] != "app" else { continue }
            words[index] = "qzx"
            let phrase = words.joined(separator: " ")
            let mistake = #expect(throws: FaultMistake.self, "\(phrase)") {
                try FaultGrammar.order(phrase, nodeCount: 5)
            }
            #expect(mistake?.description.contains("\"qzx\"") == true, "\(phrase): \(String(describing: mistake))")
        }
    }

    @Test func rolesNameTheirNodes() throws {
        let ids = Self.ids
        #expect(try faults("kill follower") == [.kill(ids[0])])
        #expect(try faults("pause followers") == [ids[0], ids[2], ids[3]].map(Fault.pause))
        #expect(try faults("stop leader, n1 n2") == [.stop(ids[1]), .stop(ids[0])])
        #expect(
            try faults("partition minority with leader | rest") == [.partition([[ids[1], ids[0]], Array(ids[2...])])])
        #expect(try faults("cut n1<->down") == [.cut(from: ids[0], to: ids[4]), .cut(from: ids[4], to: ids[0])])
        #expect(try faults("cut all -> all").count == 20)
    }

    @Test func aPickedNameKeepsItsMeaningWhenTheGrammarGetsThatWord() throws {
        let names: Set = ["follower", "client", "for"]
        let order = try FaultGrammar.order("cut client -> follower for", nodeCount: 3, names: names)
        let others = NodeSelector.several([.picked("follower"), .picked("for")])
        #expect(order == .add(.cut(from: .picked("client"), to: others, isMutual: false), milliseconds: nil))
    }

    @Test(arguments: [
        ("kill leadr", "\"leadr\" names no nodes. Did you mean leader?"),
        ("kil leader", "unknown fault \"kil\". Did you mean kill?"),
        ("kill n6", "there is no \"n6\" among 5 nodes"), ("cut n1 n1", "a node has no link to itself"),
        ("kill n1 for", "for needs a time like 30s"),
        ("reset data for 1s", "\"for\" cannot follow reset, which happens once"),
    ])
    func aRefusalSaysWhy(phrase: String, reason: String) {
        #expect(throws: FaultMistake(reason)) { try faults(phrase) }
    }
}
