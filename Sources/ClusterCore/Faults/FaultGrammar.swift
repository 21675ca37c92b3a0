import Base
import QuarterdeckLedger

/// Reads the phrases of `quarterdeck fault`, the menu, the forms, scenarios and `EmbeddedCluster.fault`.
/// `docs/reference/faults.md` lists them. A mistake quotes the word that is wrong.
package struct FaultGrammar {
    /// What can follow the words of an incomplete phrase.
    package enum Expectation: Hashable, Sendable {
        case word(String)
        case node
        /// One end of a link, which may also be `all`.
        case linkEnd
        case groups
        case program
    }

    /// The kinds of faults, as `heal` names them.
    package static let verbs = [
        "kill", "stop", "pause", "tear", "isolate", "cut", "partition", "wire", "disk", "clock", "client", "quota",
        "lock",
    ]
    /// The words with which a phrase can begin.
    package static let heads = [
        "kill", "stop", "pause", "tear", "isolate", "cut", "partition", "wire", "disk", "clock", "delay", "lose",
        "reset", "slow", "stuck", "full", "broken", "jump", "drift", "heal", "restart", "lead", "compact", "expire",
        "fill", "steal", "save", "restore", "add", "remove",
    ]

    private static let wireWords = ["delay", "jitter", "loss", "duplicate", "rate"]
    private static let diskWords = ["slow", "stuck", "full", "broken"]
    private static let clockWords = ["jump", "drift"]
    private static let arrows = ["->", "<->"]

    private let nodeCount: Int
    /// Further names of nodes. They take precedence over the grammar's own words.
    private let names: Set<String>
    private var words: ArraySlice<String>
    /// Each rule that finds no word left adds what it would have read.
    private var expected: [Expectation] = []
    private var hasLifetime = false

    private init(_ text: String, nodeCount: Int, names: Set<String>) {
        self.nodeCount = nodeCount
        self.names = names
        words = Self.words(of: text)[...]
    }

    package static func words(of text: String) -> [String] {
        var spaced = text.replacing("|", with: " | ").replacing("<->", with: " <=> ").replacing("->", with: " -> ")
        spaced = spaced.replacing(" <=> ", with: " <-> ")
        // A comma separates names, and is a part of a number.
        return spaced.split(whereSeparator: \.isWhitespace).flatMap { word in
            word.first?.isLetter == true || word == "," ? word.split(separator: ",").map(String.init) : [String(word)]
        }
    }

    /// Reads a phrase, or else plain English. So a new English word never changes the meaning of a phrase.
    package static func order(_ text: String, nodeCount: Int, names: Set<String> = []) throws(FaultMistake)
        -> FaultOrder
    {
        if let order = try? exactOrder(text, nodeCount: nodeCount, names: names) { return order }
        let phrase = phrase(for: text, nodeCount: nodeCount, names: names)
        return try exactOrder(phrase ?? text, nodeCount: nodeCount, names: names)
    }

    /// Reads a phrase without translating it.
    package static func exactOrder(_ text: String, nodeCount: Int, names: Set<String>) throws(FaultMistake)
        -> FaultOrder
    {
        var grammar = FaultGrammar(text, nodeCount: nodeCount, names: names)
        let order = try grammar.order()
        try grammar.end()
        return order
    }

    /// Translates plain English into a phrase, which may be incomplete or wrong. nil: the text is ambiguous.
    package static func phrase(for text: String, nodeCount: Int, names: Set<String>) -> String? {
        translation(of: text, nodeCount: nodeCount, names: names, by: FaultSentence.phrase)
    }

    /// Translates only the nodes and the numbers of a text. nil: it is ambiguous.
    package static func respelled(_ text: String, nodeCount: Int, names: Set<String>) -> String? {
        translation(of: text, nodeCount: nodeCount, names: names, by: FaultSentence.inGrammarsOrder)
    }

    private static func translation(
        of text: String, nodeCount: Int, names: Set<String>, by translate: (PlainWords) -> String?
    ) -> String? {
        guard let plain = PlainWords(text, nodeCount: nodeCount, names: names), let phrase = translate(plain) else {
            return nil
        }
        // The grammar would read a role of the translation as the node that has this name.
        let isCaptured = words(of: phrase).contains { names.contains($0) && PlainWords.isEnglish($0) }
        return isCaptured ? nil : phrase
    }

    package static func nodes(_ text: String, nodeCount: Int, names: Set<String> = []) throws(FaultMistake)
        -> NodeSelector
    {
        var grammar = FaultGrammar(text, nodeCount: nodeCount, names: names)
        if let nodes = try? grammar.nodes(after: "the phrase", until: []) { return nodes }
        let phrase = respelled(text, nodeCount: nodeCount, names: names)
        grammar = FaultGrammar(phrase ?? text, nodeCount: nodeCount, names: names)
        return try grammar.nodes(after: "the phrase", until: [])
    }

    /// What can follow a text. Empty: it has a mistake, or nothing can follow.
    package static func expectations(after text: String, nodeCount: Int, names: Set<String>) -> [Expectation] {
        var grammar = FaultGrammar(text, nodeCount: nodeCount, names: names)
        _ = try? grammar.order()
        return grammar.expected
    }

    // MARK: Words

    private mutating func expect(_ next: [Expectation]) {
        // The text does not end here if a lifetime was taken from its end.
        if words.isEmpty, !hasLifetime { expected += next }
    }

    private mutating func take(_ word: String) -> Bool {
        expect([.word(word)])
        guard words.first == word, !names.contains(word) else { return false }
        words.removeFirst()
        return true
    }

    private func end() throws(FaultMistake) {
        guard let extra = words.first else { return }
        throw FaultMistake("\"\(extra)\" is one word too many")
    }

    private static func unknown(_ word: String, _ complaint: String, known: [String]) -> FaultMistake {
        let hint = Spelling.nearest(to: word, in: known).map { ". Did you mean \($0)?" }
        return FaultMistake(complaint + (hint ?? "; known: \(known.joined(separator: ", "))"))
    }

    private mutating func choice(of known: [String], after head: String) throws(FaultMistake) -> String {
        expect(known.map { .word($0) })
        guard let word = words.popFirst() else {
            throw FaultMistake("\(head) needs one of: \(known.joined(separator: ", "))")
        }
        guard known.contains(word) else { throw Self.unknown(word, "\"\(word)\" cannot follow \(head)", known: known) }
        return word
    }

    private mutating func figure<Value>(
        _ figure: FaultFigure<Value>, after head: String
    ) throws(FaultMistake) -> Value {
        expect(figure.examples.map { .word($0) })
        guard let word = words.popFirst() else { throw FaultMistake("\(head) needs \(figure.kind)") }
        guard let value = figure.read(word) else { throw FaultMistake("\"\(word)\" is not \(figure.kind)") }
        return value
    }

    // MARK: Phrases

    private mutating func order() throws(FaultMistake) -> FaultOrder {
        guard let head = words.popFirst() else { throw FaultMistake("name a fault, such as: kill leader") }
        switch head {
        case "heal": return .heal(try healing())
        case "restart": return .restart(try nodes(after: head, until: []))
        case "lead": return .lead(try nodes(after: head, until: []))
        case "add", "remove":
            let milliseconds = try lifetime()
            let order: MemberOrder =
                head == "add" ? .add(names: try newNames()) : .remove(try nodes(after: head, until: []))
            if milliseconds != nil { throw Self.happensOnce(head) }
            return .members(order)
        default:
            let milliseconds = try lifetime()
            let pattern = try pattern(head)
            if pattern.isMomentary, milliseconds != nil { throw Self.happensOnce(head) }
            return .add(pattern, milliseconds: milliseconds)
        }
    }

    private static func happensOnce(_ head: String) -> FaultMistake {
        FaultMistake("\"for\" cannot follow \(head), which happens once")
    }

    /// Empty for `node`, which leaves the name to the playground.
    private mutating func newNames() throws(FaultMistake) -> [String] {
        if take("node") { return [] }
        let all = MemberOrder.nodeNames
        let forms = "write add node, or name new nodes from \(all[0]) to \(all[all.count - 1])"
        guard !words.isEmpty else { throw FaultMistake("add needs a node: \(forms)") }
        var new: [String] = []
        while let word = words.popFirst() {
            guard all.contains(word) else { throw FaultMistake("\"\(word)\" cannot follow add: \(forms)") }
            if !new.contains(word) { new.append(word) }
        }
        return new
    }

    private mutating func healing() throws(FaultMistake) -> FaultHealing {
        guard let word = words.popFirst() else { return .all }
        if let number = Int(word.trimmingPrefix("#")), number > 0 { return .number(number) }
        if Self.verbs.contains(word) { return .verb(word) }
        guard word == "all" || word == "last" else {
            let complaint = "\"\(word)\" is not all, last, a number or a kind of fault"
            throw Self.unknown(word, complaint, known: ["all", "last"] + Self.verbs)
        }
        return word == "all" ? .all : .last
    }

    /// Takes `for 30s` from the end.
    private mutating func lifetime() throws(FaultMistake) -> Int64? {
        guard !names.contains("for"), let start = words.lastIndex(of: "for") else { return nil }
        let text = words[(start + 1)...].joined(separator: " ")
        words = words[..<start]
        hasLifetime = true
        let figure = FaultFigure.lifetime
        if text.isEmpty { expected = figure.examples.map { .word($0) } }
        guard !text.isEmpty else { throw FaultMistake("for needs \(figure.kind)") }
        guard let milliseconds = figure.read(text) else { throw FaultMistake("\"\(text)\" is not \(figure.kind)") }
        return milliseconds
    }

    private mutating func pattern(_ head: String) throws(FaultMistake) -> FaultPattern {
        switch head {
        case "kill": return .kill(try nodes(after: head, until: []))
        case "stop": return .stop(try nodes(after: head, until: []))
        case "pause":
            if take("client") { return .client(program: try program(after: "pause client"), .pause) }
            return .pause(try nodes(after: head, until: []))
        case "tear": return .tear(try nodes(after: head, until: []))
        case "isolate": return .isolate(try nodes(after: head, until: []))
        case "partition": return .partition(try groups())
        case "cut", "wire", "delay", "lose":
            if let pattern = try clientPattern(head) { return pattern }
            return try linkPattern(head)
        case "reset":
            guard try choice(of: ["client", "data"], after: head) == "client" else { return .data(.reset) }
            return .client(program: try program(after: "reset client"), .reset)
        case "compact": return try data(.compaction, "history", after: head)
        case "fill": return try data(.fullQuota, "quota", after: head)
        case "save": return .data(try choice(of: ["snapshot", "data"], after: head) == "data" ? .resetPoint : .snapshot)
        case "restore": return try data(.restore, "snapshot", after: head)
        case "expire": return .data(try expiry())
        case "steal":
            _ = try choice(of: ["lock"], after: head)
            guard let name = words.popFirst() else { throw FaultMistake("steal lock needs the name of a lock") }
            return .data(.stolenLock(name))
        case "disk":
            let nodes = try nodes(after: head, until: Self.diskWords)
            return .disk(nodes, try disk(choice(of: Self.diskWords, after: head)))
        case _ where Self.diskWords.contains(head):
            _ = try choice(of: ["disk"], after: head)
            let nodes = try nodes(after: "\(head) disk", until: [], endsAtFigure: head == "slow")
            return .disk(nodes, try disk(head))
        case "clock":
            let nodes = try nodes(after: head, until: Self.clockWords)
            return .clock(nodes, try clock(choice(of: Self.clockWords, after: head)))
        case _ where Self.clockWords.contains(head):
            _ = try choice(of: ["clock"], after: head)
            let nodes = try nodes(after: "\(head) clock", until: [], endsAtFigure: true)
            return .clock(nodes, try clock(head))
        default: throw Self.unknown(head, "unknown fault \"\(head)\"", known: Self.heads)
        }
    }

    private mutating func disk(_ word: String) throws(FaultMistake) -> DiskFault {
        switch word {
        case "slow": .slow(milliseconds: try figure(.wholeMilliseconds, after: word))
        case "stuck": .stuck
        case "full": .full
        default: .broken
        }
    }

    private mutating func clock(_ word: String) throws(FaultMistake) -> ClockFault {
        if word == "jump" { return .jump(milliseconds: try figure(.jump, after: word)) }
        return .drift(partsPerMillion: try figure(.drift, after: word))
    }

    // MARK: Data

    private mutating func data(_ fault: DataFault, _ noun: String, after head: String) throws(FaultMistake)
        -> FaultPattern
    {
        _ = try choice(of: [noun], after: head)
        return .data(fault)
    }

    private mutating func expiry() throws(FaultMistake) -> DataFault {
        guard try choice(of: ["leases", "tokens"], after: "expire") == "leases" else { return .tokenExpiry }
        return .leaseExpiry(program: take("of") ? try program(after: "expire leases of") : ClientFault.everyProgram)
    }

    // MARK: Programs

    /// nil: the phrase is about links between nodes.
    private mutating func clientPattern(_ head: String) throws(FaultMistake) -> FaultPattern? {
        if head == "lose", take("answer") { return .client(program: try program(after: "lose answer"), .loseAnswer) }
        guard head == "cut" || head == "delay", take("client") else { return nil }
        let program = try program(after: "\(head) client")
        if head == "delay" {
            return .client(program: program, .delay(milliseconds: try figure(.wholeMilliseconds, after: head)))
        }
        return .client(program: program, .cut(from: take("from") ? try nodes(after: "from", until: []) : .all))
    }

    private mutating func program(after head: String) throws(FaultMistake) -> String {
        expect([.program])
        guard let name = words.popFirst() else {
            throw FaultMistake("\(head) needs a program: its name, its process ID, or all")
        }
        return name
    }

    // MARK: Links

    private mutating func linkPattern(_ head: String) throws(FaultMistake) -> FaultPattern {
        let (from, to, isMutual) = try link(after: head)
        var wire = WireFault()
        switch head {
        case "cut": return .cut(from: from, to: to, isMutual: isMutual)
        case "delay": wire.delayMilliseconds = try figure(.milliseconds, after: head)
        case "lose": wire.lossPercent = try figure(.percent, after: head)
        default:
            expect(Self.wireWords.map { .word($0) })
            guard !words.isEmpty else {
                throw FaultMistake("wire needs delay 200ms, jitter 50ms, loss 10%, duplicate 1% or rate 64KB")
            }
        }
        while !words.isEmpty {
            switch try choice(of: Self.wireWords, after: "a link") {
            case "delay": wire.delayMilliseconds = try figure(.milliseconds, after: "delay")
            case "jitter": wire.jitterMilliseconds = try figure(.milliseconds, after: "jitter")
            case "loss": wire.lossPercent = try figure(.percent, after: "loss")
            case "duplicate": wire.duplicatePercent = try figure(.percent, after: "duplicate")
            default: wire.bytesPerSecond = try figure(.rate, after: "rate")
            }
        }
        return .wire(from: from, to: to, isMutual: isMutual, wire)
    }

    /// `A -> B`, `A <-> B`, or `A B` for one direction.
    private mutating func link(after head: String) throws(FaultMistake) -> (NodeSelector, NodeSelector, Bool) {
        guard words.contains(where: Self.arrows.contains) else {
            // A cut to all nodes is spelled `isolate`.
            let end: Expectation = head == "cut" ? .node : .linkEnd
            expect([end])
            let from = try node(after: head)
            expect([end])
            guard !words.isEmpty else { throw FaultMistake("\(head) needs a second node: FROM TO, or A <-> B") }
            return (from, try node(after: head), false)
        }
        let from = try nodes(after: head, until: Self.arrows)
        let arrow = try choice(of: Self.arrows, after: head)
        return (from, try nodes(after: arrow, until: Self.wireWords, endsAtFigure: true), arrow == "<->")
    }

    private mutating func groups() throws(FaultMistake) -> [NodeSelector] {
        expect([.groups])
        var groups = [try nodes(after: "partition", until: ["|"])]
        while take("|") { groups.append(try nodes(after: "|", until: ["|"])) }
        guard groups.count > 1 else { throw FaultMistake("a partition needs groups, like minority with leader | rest") }
        return groups
    }

    // MARK: Nodes

    /// The selector of these words, unless a name has taken their place.
    package static func role(_ text: String) -> NodeSelector? {
        switch text {
        case "leader": .leader
        case "followers", "all followers": .followers
        case "any follower": .anyFollower
        case "all": .all
        case "rest": .rest
        case "down": .down
        case "majority with leader": .majority(withLeader: true)
        case "majority without leader", "majority": .majority(withLeader: false)
        case "minority with leader": .minority(withLeader: true)
        case "minority without leader", "minority": .minority(withLeader: false)
        default: text.hasPrefix("n") && text.count == 2 ? Int(text.dropFirst()).map(NodeSelector.number) : nil
        }
    }

    /// Reads one selector or more, up to one of these words.
    private mutating func nodes(after head: String, until ends: [String], endsAtFigure: Bool = false)
        throws(FaultMistake) -> NodeSelector
    {
        if let word = words.first, ends.contains(word), !names.contains(word) {
            throw FaultMistake("\(head) needs nodes before \"\(word)\"")
        }
        var parts = [try node(after: head)]
        while let word = words.first, !ends.contains(word), !endsAtFigure || word.first?.isLetter == true {
            parts.append(try node(after: head, alternatives: ends))
        }
        return parts.count == 1 ? parts[0] : .several(parts)
    }

    /// - Parameter alternatives: other words that are valid here.
    private mutating func node(after head: String, alternatives: [String] = []) throws(FaultMistake) -> NodeSelector {
        if !expected.contains(.linkEnd), !expected.contains(.groups) { expect([.node]) }
        guard let word = words.first else { throw FaultMistake("\(head) needs nodes") }
        for count in (1...min(3, words.count)).reversed() {
            let text = words.prefix(count).joined(separator: " ")
            let named: NodeSelector? = names.contains(text) ? .picked(text) : nil
            guard let found = named ?? Self.role(text) ?? (text == "follower" ? .anyFollower : nil) else { continue }
            if case .number(let number) = found, number < 1 || number > nodeCount {
                throw FaultMistake("there is no \"\(text)\" among \(nodeCount) \(nodeCount == 1 ? "node" : "nodes")")
            }
            words.removeFirst(count)
            return found
        }
        if ["the", "a"].contains(word), words.count > 1 {
            throw FaultMistake("\"\(words.joined(separator: " "))\" is ambiguous: name the nodes, as in n1 n2")
        }
        let numbered = (0..<nodeCount).map { "n\($0 + 1)" }
        let roles = ["leader", "follower", "followers", "all", "rest", "down", "majority", "minority"]
        let known = numbered + names.subtracting(numbered).sorted() + roles + alternatives
        throw Self.unknown(word, "\"\(word)\" names no nodes", known: known)
    }
}
