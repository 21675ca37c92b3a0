import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Phrases of the palette that break and heal: `kill leader`, `cut n1 n2`, `slow disk n2 20ms for 30s`, `partition n1 n2 | n3`.
/// A phrase is a head and places. The palette offers the missing places, so that Tab and Enter lead through it.
struct FaultPhrase: Sendable {
    enum Place: Sendable {
        case node
        /// A node, or `all`.
        case nodeOrAll
        case word(String)
        /// A figure, read by the phrase; the texts offered show its form.
        case figure([String])
        /// The rest of the line.
        case groups
    }

    var head: String
    var places: [Place]
    var detail: String
    /// Member ids in order of the places (nil: all), and the figures typed. A text is what is wrong.
    var make: @Sendable ([MemberID?], [String], [MemberState]) -> Result<[Fault], Refusal>

    private static func fault(_ text: String, _ figure: Figure, _ make: (Double) -> Fault) -> Result<[Fault], Refusal> {
        figure.read(text).map { .success([make($0)]) } ?? .failure(Refusal(figure.accepted))
    }

    static let all: [FaultPhrase] = [
        FaultPhrase(head: "kill", places: [.node], detail: "as SIGKILL: nothing flushed") { ids, _, _ in .success([.kill(ids[0]!)]) },
        FaultPhrase(head: "stop", places: [.node], detail: "gently: leadership is handed over first") { ids, _, _ in .success([.stop(ids[0]!)]) },
        FaultPhrase(head: "pause", places: [.node], detail: "stands still, connections open") { ids, _, _ in .success([.pause(ids[0]!)]) },
        FaultPhrase(head: "tear", places: [.node], detail: "power failure: last log record torn") { ids, _, _ in .success([.tornTail(ids[0]!)]) },
        FaultPhrase(head: "isolate", places: [.node], detail: "cut off from all its peers") { ids, _, _ in .success([.isolate(ids[0]!)]) },
        FaultPhrase(head: "cut", places: [.node, .node], detail: "the link from the one to the other, one way") { ids, _, _ in .success([.cut(from: ids[0]!, to: ids[1]!)]) },
        FaultPhrase(head: "partition", places: [.groups], detail: "groups without links between them, split by |") { _, figures, members in
            do throws(Refusal) { return .success([.partition(try FaultForm.groups(figures[0], members))]) } catch { return .failure(error) }
        },
        FaultPhrase(head: "delay", places: [.nodeOrAll, .nodeOrAll, .figure(["40ms", "200ms"])], detail: "messages from the one to the other come late") { ids, figures, _ in
            fault(figures[0], .milliseconds(1...60_000)) { .wire(from: ids[0], to: ids[1], WireFault(delayMilliseconds: $0)) }
        },
        FaultPhrase(head: "lose", places: [.nodeOrAll, .nodeOrAll, .figure(["5%", "50%"])], detail: "a share of messages vanishes") { ids, figures, _ in
            fault(figures[0], .percent(from: 0.1)) { .wire(from: ids[0], to: ids[1], WireFault(lossPercent: $0)) }
        },
        FaultPhrase(head: "slow", places: [.word("disk"), .node, .figure(["20ms", "200ms"])], detail: "every fsync takes this much longer") { ids, figures, _ in
            fault(figures[0], .milliseconds(1...60_000)) { .disk(ids[0]!, .slow(milliseconds: Int($0))) }
        },
        FaultPhrase(head: "stuck", places: [.word("disk"), .node], detail: "fsync does not return") { ids, _, _ in .success([.disk(ids[0]!, .stuck)]) },
        FaultPhrase(head: "full", places: [.word("disk"), .node], detail: "writes fail with ENOSPC") { ids, _, _ in .success([.disk(ids[0]!, .full)]) },
        FaultPhrase(head: "broken", places: [.word("disk"), .node], detail: "writes and fsyncs fail with EIO") { ids, _, _ in .success([.disk(ids[0]!, .broken)]) },
        FaultPhrase(head: "jump", places: [.word("clock"), .node, .figure(["+5s", "-30s"])], detail: "the clock leaps, once") { ids, figures, _ in
            fault(figures[0], .jump) { .clock(ids[0]!, .jump(milliseconds: Int($0))) }
        },
        FaultPhrase(head: "drift", places: [.word("clock"), .node, .figure(["100ppm", "-500ppm"])], detail: "the clock runs too fast or slow") { ids, figures, _ in
            fault(figures[0], .drift) { .clock(ids[0]!, .drift(partsPerMillion: Int($0))) }
        },
    ]
}

extension Model {
    /// Names a node can be called by in a phrase.
    private func member(called word: String) -> MemberID? {
        switch word {
        case "leader": cluster.leader?.id
        case "follower": cluster.members.first { $0.role == .follower && $0.isUp }?.id
        default: cluster.members.first { $0.name == word }?.id
        }
    }

    private func nodeWords(_ place: FaultPhrase.Place) -> [String] {
        let all = if case .nodeOrAll = place { ["all"] } else { [String]() }
        return cluster.members.map(\.name) + ["leader", "follower"] + all
    }

    /// Items for a phrase that is being typed: the phrase if it is complete, or else every continuation. Empty if `text` is not a phrase.
    package func phraseItems(_ text: String) -> [PaletteItem] {
        guard cluster.kind == .playground, text.contains(" ") else { return [] }
        var words = text.split(separator: " ", omittingEmptySubsequences: true).map(String.init)
        guard let head = words.first else { return [] }
        if head == "heal" { return healItems(words.count > 1 ? words[1] : "") }
        if head == "scenario" { return scenarioItems(words.count > 1 ? words[1...].joined(separator: " ") : "") }
        guard let phrase = FaultPhrase.all.first(where: { $0.head == head }) else { return [] }
        // The last word is still being typed unless a blank follows it.
        let isOpen = text.last != " "
        words.removeFirst()
        var ids: [MemberID?] = [], figures: [String] = [], done = head
        func offers(_ list: [String], _ typed: String, more: Bool) -> [PaletteItem] {
            list.filter { typed.isEmpty || $0.hasPrefix(typed) }.map { word in
                let line = "\(done) \(word)"
                return PaletteItem(title: line, detail: phrase.detail, completion: more ? line + " " : line, obstacle: more ? "Tab leads on to the rest" : nil)
            }
        }
        for (index, place) in phrase.places.enumerated() {
            let more = index + 1 < phrase.places.count
            if case .groups = place {
                let typed = words.joined(separator: " ")
                if typed.isEmpty {
                    let names = cluster.members.map(\.name)
                    return names.indices.map { first in
                        let line = "\(head) \(names[first]) | \(names.indices.filter { $0 != first }.map { names[$0] }.joined(separator: " "))"
                        return PaletteItem(title: line, detail: phrase.detail, key: "B", completion: line)
                    }
                }
                var rest = words
                var ending: [String] = []
                if let at = rest.lastIndex(of: "for") { ending = Array(rest[at...]); rest.removeSubrange(at...) }
                figures.append(rest.joined(separator: " "))
                words = ending
                break
            }
            let word = words.first ?? ""
            let isLast = words.count == 1 && isOpen
            switch place {
            case .node, .nodeOrAll:
                let isAll = word == "all" && { if case .nodeOrAll = place { true } else { false } }()
                guard let id = isAll ? .some(nil) : member(called: word).map(Optional.some), !(isLast && more) else { return offers(nodeWords(place), word, more: more) }
                ids.append(id)
            case .word(let wanted):
                guard word == wanted, !isLast else { return offers([wanted], word, more: more) }
            case .figure(let examples):
                guard !word.isEmpty else { return offers(examples, word, more: more) }
                figures.append(word)
            case .groups: break
            }
            words.removeFirst()
            done += " \(word)"
        }
        return [finished(phrase, ids, figures, words, text)]
    }

    /// A complete phrase, with its effect or its mistake.
    private func finished(_ phrase: FaultPhrase, _ ids: [MemberID?], _ figures: [String], _ rest: [String], _ text: String) -> PaletteItem {
        var item = PaletteItem(title: text.trimmed, detail: phrase.detail, completion: text.trimmed)
        var milliseconds: Int64?
        if let first = rest.first {
            milliseconds = rest.count > 1 ? FaultText.milliseconds(of: rest[1...].joined()) : nil
            if first != "for" || milliseconds == nil {
                item.obstacle = "after that only an end time: for 30s"
                return item
            }
        }
        if ids.count == 2, ids[0] == ids[1], ids[0] != nil {
            item.obstacle = "a node has no link to itself"
            return item
        }
        switch phrase.make(ids, figures, cluster.members) {
        case .failure(let wrong): item.obstacle = wrong.reason
        case .success(let list):
            item.detail = list.map(faultLine).joined(separator: ", ") + (milliseconds.map { " for \(Format.period(milliseconds: $0))" } ?? "")
            item.obstacle = obstacle(to: list)
            item.changes = true
            item.run = { [milliseconds] in $0.add(list, milliseconds: milliseconds) }
            item.key = FaultAct.allCases.first { $0.kinds.contains(list[0].kind) }.map { String($0.key) } ?? ""
        }
        return item
    }

    private func healItems(_ typed: String) -> [PaletteItem] {
        let off = nodeObstacle(to: .healAll, nil)
        var items = [PaletteItem(title: "heal all", detail: faults.isEmpty ? "end every fault, restart down nodes" : "\(Format.plural(Int64(faults.count), "fault")) on", key: "H", completion: "heal all", obstacle: off, changes: true) { $0.healAll() }]
        items += faults.map { fault in
            PaletteItem(title: "heal #\(fault.id)", detail: faultLine(fault.fault), key: "D", completion: "heal #\(fault.id)", obstacle: mode == .readOnly ? "read-only" : nil, changes: true) { $0.heal(fault.fault) }
        }
        return items.filter { typed.isEmpty || $0.title.hasPrefix("heal \(typed)") }
    }

    private func scenarioItems(_ typed: String) -> [PaletteItem] {
        let found = scenarios.map { scenario in
            PaletteItem(title: "scenario \(scenario.name)", detail: scenario.title, key: "R", completion: "scenario \(scenario.name)",
                        obstacle: mode == .readOnly ? "read-only" : runningScenario.map { "\($0.name) runs: stop it first" } ?? scenario.obstacle, changes: true) { $0.run(scenario: scenario.name) }
        }
        return typed.isEmpty ? found : found.filter { Fuzzy.score("scenario \(typed)", $0.title) != nil }
    }

    /// Heads of phrases, for the palette while the text matches no phrase.
    package var faultItems: [PaletteItem] {
        guard cluster.kind == .playground else { return [] }
        let isOff = mode == .readOnly
        var items = cluster.members.flatMap { member in
            [("stop", Fault.stop(member.id), "S", "gently: leadership is handed over first")].map { word, fault, key, detail in
                PaletteItem(title: "\(word) \(member.name)", detail: detail, key: key, completion: "\(word) \(member.name)", obstacle: obstacle(to: fault), changes: true) { $0.add([fault], milliseconds: nil) }
            }
        }
        if let leader = cluster.leader {
            items.append(PaletteItem(title: "kill leader", detail: "\(leader.name) leads now", key: "K", completion: "kill leader", obstacle: obstacle(to: Fault.kill(leader.id)), changes: true) { $0.add([.kill(leader.id)], milliseconds: nil) })
        }
        for phrase in FaultPhrase.all where !["kill", "stop", "pause", "isolate"].contains(phrase.head) {
            let words = phrase.places.map { place in
                switch place {
                case .node: "NODE"
                case .nodeOrAll: "NODE"
                case .word(let word): word
                case .figure(let examples): examples[0]
                case .groups: "A | B"
                }
            }
            let isWord = if case .word? = phrase.places.first { true } else { false }
            items.append(PaletteItem(title: ([phrase.head] + words).joined(separator: " "), detail: phrase.detail, completion: phrase.head + (isWord ? " \(words[0]) " : " "),
                                     obstacle: isOff ? "read-only" : "Tab leads on to the rest"))
        }
        items += healItems("") + scenarioItems("")
        if let running = runningScenario { items.append(PaletteItem(title: "stop scenario", detail: "\(running.title), step \(running.step) of \(running.steps)", key: "D", completion: "stop scenario", obstacle: isOff ? "read-only" : nil, changes: true) { $0.stopScenario() }) }
        return items
    }
}
