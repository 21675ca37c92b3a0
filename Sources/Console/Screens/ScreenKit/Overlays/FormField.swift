import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// One field of a form: its input, and how the form reads it.
package struct FormField: Sendable {
    package struct Option: Sendable {
        package var title: String
        /// What choosing it means.
        package var hint: String
        /// Why it cannot be chosen now.
        package var obstacle: String?

        package init(_ title: String, _ hint: String = "", obstacle: String? = nil) { (self.title, self.hint, self.obstacle) = (title, hint, obstacle) }
    }

    enum Input: Sendable {
        case text
        /// Never drawn.
        case secret
        case figure(Figure)
        case choice([Option], Int)
        case check(Bool)
    }

    /// Names the field on the screen and in messages.
    package let label: String
    private(set) var input: Input
    package private(set) var typed = TextField()
    /// Explains the field while it has the keyboard.
    package var hint = ""
    /// Shown in an empty field that may stay empty.
    package var ifEmpty: String?
    package var completion: String?
    /// When the keyboard comes here, the next character replaces the text.
    package var isProposed = false
    /// nil after the cursor has moved, so that End and then `/` adds to the path.
    private(set) var path: PathProposal?
    /// A paste of several lines keeps its line ends.
    package var keepsLines = false
    /// Its text may be a key, though it is not a field for keys.
    package var mayHoldKey = false
}

extension FormField {
    package static func text(_ label: String, _ start: String = "", hint: String = "", ifEmpty: String? = nil, completion: String? = nil, isProposed: Bool = false) -> FormField {
        FormField(label: label, input: .text, typed: TextField(start), hint: hint, ifEmpty: ifEmpty, completion: completion, isProposed: isProposed)
    }

    /// A key of etcd, in the notation that shows each byte (`KeyNotation`).
    package static func key(_ label: String, _ start: [UInt8] = [], hint: String = "", ifEmpty: String? = nil, completion: [UInt8]? = nil, isProposed: Bool = false) -> FormField {
        FormField(
            label: label, input: .text, typed: TextField(KeyNotation.write(start), holdsKey: true), hint: hint, ifEmpty: ifEmpty,
            completion: completion.map { KeyNotation.write($0) },
            isProposed: isProposed, path: PathProposal(text: KeyNotation.write(start), isFile: false))
    }

    /// A pattern of keys, in which a star has a meaning.
    package static func pattern(_ label: String, _ start: String, hint: String) -> FormField {
        let path = PathProposal(text: start, isFile: false)
        return FormField(label: label, input: .text, typed: TextField(start, holdsKey: true), hint: hint, path: path)
    }

    package static func file(_ label: String, _ start: String, hint: String) -> FormField {
        let path = PathProposal(text: start, isFile: true)
        return FormField(label: label, input: .text, typed: TextField(start), hint: hint, path: path)
    }

    package static func secret(_ label: String, hint: String = "not shown, and not stored") -> FormField { FormField(label: label, input: .secret, hint: hint) }

    package static func figure(_ label: String, _ start: String, _ figure: Figure, hint: String = "", ifEmpty: String? = nil) -> FormField {
        let hint = hint.isEmpty ? figure.accepted : "\(hint): \(figure.accepted)"
        return FormField(label: label, input: .figure(figure), typed: TextField(start), hint: hint, ifEmpty: ifEmpty, isProposed: true)
    }

    package static func choice(_ label: String, _ options: [Option], _ start: Int = 0, hint: String = "") -> FormField {
        FormField(label: label, input: .choice(options, min(max(0, start), max(0, options.count - 1))), hint: hint)
    }

    /// One option for each case, in their order.
    package static func choice<Value: CaseIterable & Equatable>(_ label: String, _ start: Value, _ options: [Option]) -> FormField {
        var field = FormField.choice(label, options)
        field.choose(start)
        return field
    }

    package static func check(_ label: String, _ isOn: Bool, hint: String = "") -> FormField { FormField(label: label, input: .check(isOn), hint: hint) }

    package var text: String { typed.text }
    var isTyped: Bool {
        switch input {
        case .text, .secret, .figure: true
        case .choice, .check: false
        }
    }
    var isSecret: Bool { if case .secret = input { true } else { false } }
    /// Nothing is typed yet, and something may be needed.
    var isMissing: Bool { isTyped && typed.isEmpty && ifEmpty == nil }

    package var choice: Int { if case .choice(_, let index) = input { index } else { 0 } }
    package func chosen<Value: CaseIterable>(_: Value.Type = Value.self) -> Value { Array(Value.allCases)[choice] }
    package var isOn: Bool { if case .check(let isOn) = input { isOn } else { false } }

    package func refusal(_ reason: String, at offset: Int? = nil) -> Refusal { Refusal(reason, in: label, at: offset) }

    /// The number that was typed; nil in an empty field that may stay empty.
    package func figure() throws(Refusal) -> Double? {
        guard case .figure(let figure) = input else { preconditionFailure("\(label) is not a number") }
        let text = text.trimmed
        if text.isEmpty, ifEmpty != nil { return nil }
        guard let value = figure.read(text) else { throw refusal(figure.accepted) }
        return value
    }

    /// 0 for an empty field.
    package func number() throws(Refusal) -> Int { Int(try figure() ?? 0) }

    package func key(mayBeEmpty: Bool = false) throws(Refusal) -> Key {
        let key: Key
        do throws(KeyNotation.Problem) { key = try Key(typed: text) } catch { throw refusal(error.description, at: error.offset) }
        if key.bytes.isEmpty, !mayBeEmpty { throw refusal("a key has at least one byte") }
        return key
    }

    /// The keyboard comes to this field.
    package mutating func focus() { if isProposed { typed.propose() } }

    /// Returns false for keys that mean nothing in this field.
    package mutating func handle(_ key: KeyPress) -> Bool {
        switch input {
        case .text, .secret, .figure:
            if case .character(let character) = key.code, key.modifiers.isEmpty {
                dropProposal(before: String(character), isPasted: false)
            } else if ![.up, .down, .tab, .backTab].contains(key.code) {
                path = nil
            }
            guard key == KeyPress(.tab), let completion else { return typed.handle(key) }
            typed.insert(completion)
        case .choice(let options, let index):
            guard let next = Self.option(after: index, of: options, key) else { return false }
            input = .choice(options, next)
        case .check(let isOn):
            guard key.modifiers.isEmpty, [.left, .right, .character(" ")].contains(key.code) else { return false }
            input = .check(!isOn)
        }
        return true
    }

    private mutating func dropProposal(before input: String, isPasted: Bool) {
        guard let path, typed.textToComplete?.hasPrefix(path.text) == true else { return }
        let added = String(text.dropFirst(path.text.count))
        guard added.isEmpty || !isPasted, path.isReplaced(by: added + input, isPasted: isPasted) else { return }
        (typed, self.path) = (TextField(added, holdsKey: typed.holdsKey), nil)
    }

    private static func option(after index: Int, of options: [Option], _ key: KeyPress) -> Int? {
        let count = options.count
        guard count > 0 else { return nil }
        switch (key.code, key.modifiers) {
        case (.left, _), (.character("h"), []): return (index + count - 1) % count
        case (.right, _), (.character("l"), []), (.character(" "), []): return (index + 1) % count
        case (.home, _): return 0
        case (.end, _): return count - 1
        case (.character(let character), []):
            // The first letter picks an option, or the last character: nodes have names such as n1 and n2.
            let others = (1...count).map { (index + $0) % count }
            return (character.isNumber ? nil : others.first { options[$0].title.first == character }) ?? others.first { options[$0].title.last == character }
        default: return nil
        }
    }

    /// Returns why the pasted text cannot be used; nil: it was inserted.
    package mutating func insert(_ text: String) -> String? {
        // A copied line often comes with its line end.
        let lines = text.split(whereSeparator: \.isNewline), endsLine = text.last?.isNewline == true
        if isSecret, lines.count > 1 { return "a password is one line: nothing was pasted" }
        if keepsLines, lines.count > 1 {
            typed.insert(text, keepsLines: true)
            return nil
        }
        dropProposal(before: text, isPasted: true)
        if isTyped { typed.insert(isSecret ? String(lines.first ?? "") : endsLine && !typed.holdsKey ? String(text.dropLast()) : text) }
        return nil
    }

    package mutating func choose<Value: CaseIterable & Equatable>(_ value: Value) {
        if case .choice(let options, _) = input, let index = Array(Value.allCases).firstIndex(of: value) { input = .choice(options, index) }
    }

    /// A check box has two options: 0 is off.
    mutating func choose(option: Int) {
        if case .choice(let options, _) = input { input = .choice(options, option) }
        if case .check = input { input = .check(option != 0) }
    }

    package mutating func moveCursor(toByte offset: Int) { typed.moveCursor(toByte: offset) }
    package mutating func clear() { typed = TextField(holdsKey: typed.holdsKey) }

    /// What may be drawn.
    package var shown: TextField {
        guard isSecret else { return keepsLines ? typed.withVisibleLineEnds : typed }
        var dots = TextField(String(repeating: "•", count: typed.characters.count))
        dots.moveCursor(toByte: typed.cursor * "•".utf8.count)
        return dots
    }
}

/// Logs and messages that print a form do not have what was typed into it.
extension FormField: CustomReflectable {
    package var customMirror: Mirror { Mirror(self, children: ["label": label]) }
}

package struct Figure: Sendable {
    /// Shown as the hint, and with every mistake: `0 to 60,000 ms, such as 20ms or 1s`.
    package var accepted: String
    package var range: ClosedRange<Double>
    /// Returns nil for text that is not such a number. The range is checked afterwards.
    package var parse: @Sendable (String) -> Double?

    package init(accepted: String, range: ClosedRange<Double>, parse: @escaping @Sendable (String) -> Double?) {
        self.accepted = accepted
        self.range = range
        self.parse = parse
    }

    package func read(_ text: String) -> Double? { parse(text).flatMap { range.contains($0) ? $0 : nil } }

    package static func number(_ range: ClosedRange<Int>) -> Figure {
        Figure(accepted: "\(Format.count(range.lowerBound)) to \(Format.count(range.upperBound))", range: Double(range.lowerBound)...Double(range.upperBound)) {
            whole($0).map(Double.init)
        }
    }

    /// A number without a unit counts as milliseconds.
    package static func milliseconds(_ range: ClosedRange<Double>) -> Figure {
        Figure(accepted: "\(Format.count(Int(range.lowerBound))) to \(Format.count(Int(range.upperBound))) ms, such as 20ms or 1s", range: range) {
            decimal($0) ?? time($0)
        }
    }

    package static func percent() -> Figure {
        Figure(accepted: "0 to 100 %", range: 0...100) {
            decimal(($0.last == "%" ? String($0.dropLast()) : $0).trimmed)
        }
    }

    /// `20000` or `20,000`. (`1,5` is not fifteen.)
    package static func whole(_ text: String) -> Int? {
        let groups = text.split(separator: ",", omittingEmptySubsequences: false)
        return groups.dropFirst().allSatisfy { $0.utf8.count == 3 } ? Int(groups.joined()) : nil
    }

    /// In milliseconds. `1m 5s` is a time, and `1 5` could be two.
    package static func time(_ text: String) -> Double? {
        let words = text.split(separator: " ")
        let isOne = zip(words, words.dropFirst()).allSatisfy { $0.last?.isNumber != true || $1.first?.isNumber != true }
        return isOne ? FaultText.duration(of: text).map { Double($0.milliseconds) } : nil
    }

    /// Digits and a point. (`Double` also reads `1e3`, `0x10` and `nan`.)
    package static func decimal(_ text: String) -> Double? { text.allSatisfy { $0.isASCII && $0.isNumber || $0 == "." } ? Double(text) : nil }
}

extension String {
    package var trimmed: String {
        var text = Substring(self)
        while text.first == " " { text.removeFirst() }
        while text.last == " " { text.removeLast() }
        return String(text)
    }
}

extension TextField {
    /// nil: the cursor is not at the end of the text.
    package var textToComplete: String? { cursor == characters.count ? text : nil }
}
