import QuarterdeckPlatform

/// Lists the simple commands of a shell script, without running any.
///
/// It follows assignments. A variable is unknown wherever an assignment to it may or may not have run.
struct ShellScript {
    struct Command {
        var words: [String]
        /// The exported variables, and the assignments before the command's name.
        var environment: [String: String]
        /// It is in a branch, a loop or a function, or follows `||` or a test with `&&`.
        var isConditional: Bool
        var isInBackground: Bool
    }

    private static let separators: String = ";&|()\n"
    private static let openers: Set<String> = ["if", "case", "for", "while", "until", "{"]
    private static let closers: Set<String> = ["fi", "esac", "done", "}"]
    private static let fillers: Set<String> = ["then", "else", "elif", "do", "!"]

    private var reader: ShellWords
    private let budget: ExpansionBudget
    private var variables: [String: String]
    private var exported: [String: String]
    /// `set -a` has run.
    private var exportsAll: Bool = false
    /// The open branches, loops and braces. A block inside a conditional one is conditional too.
    private var blocks: [(opener: String, isConditional: Bool)] = []
    /// The next brace begins the body of a function.
    private var definesFunction: Bool = false
    /// The outermost open function: the number of blocks around it, and the variables before it.
    private var function: (depth: Int, variables: [String: String])?
    /// The separator before the next command.
    private var separator: String = ";"
    /// The list of commands with `&&` has a test.
    private var followsTest: Bool = false
    /// The variables assigned after an `&&`. Their values are known until that list ends.
    private var chained: Set<String> = []
    /// The last lines of the here-documents that begin after this line.
    private var documentEnds: [String] = []

    init(_ text: String, environment: [String: String], budget: ExpansionBudget) {
        reader = ShellWords(text)
        self.budget = budget
        variables = environment
        exported = environment
    }

    private var isInBranch: Bool { blocks.last?.isConditional == true || separator == "||" }

    /// nil: the script has ended.
    mutating func next() -> Command? {
        while !reader.rest.isEmpty {
            let (assignments, words) = readCommand()
            let end: String = readSeparator()
            if assignments.isEmpty, words.isEmpty, end == "\n" || end == "(" { continue }
            defer { pass(end) }
            let isFunctionOrPattern: Bool = end == "(" || end == ")" && blocks.last?.opener == "case"
            if end == "(", words.count == 1 { definesFunction = true }
            if words.isEmpty {
                for (name, value) in assignments { assign(name, value) }
            } else if words[0] == "export" {
                for word in words.dropFirst() { export(word) }
            } else if !isFunctionOrPattern {
                if words[0] == "set", words.contains(where: Self.isAllExport) { exportsAll = true }
                followsTest = followsTest || ["[", "[[", "test"].contains(words[0])
                return Command(
                    words: words, environment: exported.merging(assignments) { _, own in own },
                    isConditional: isInBranch || followsTest || function != nil, isInBackground: end == "&")
            }
        }
        return nil
    }

    // MARK: Variables

    private static func isAllExport(_ word: String) -> Bool {
        word == "allexport" || word.hasPrefix("-") && !word.hasPrefix("--") && word.contains("a")
    }

    private mutating func export(_ word: String) {
        guard let (name, value) = Variables.assignment(word) else { return exported[word] = variables[word] ?? "" }
        exported[name] = ""
        assign(name, String(value))
    }

    private mutating func assign(_ name: String, _ value: String) {
        if separator == "&&" { chained.insert(name) }
        store(name, isInBranch ? Variables.unknown(name) : value)
    }

    private mutating func store(_ name: String, _ value: String) {
        variables[name] = value
        if exportsAll || exported[name] != nil { exported[name] = value }
    }

    private mutating func pass(_ end: String) {
        separator = end
        guard end != "&&" else { return }
        for name in chained { store(name, Variables.unknown(name)) }
        chained = []
        followsTest = false
    }

    // MARK: Reading

    /// Reads up to the next separator. It applies keywords, and drops comments and redirections.
    private mutating func readCommand() -> (assignments: [String: String], words: [String]) {
        var assignments: [String: String] = [:]
        var words: [String] = []
        while let character = reader.rest.first, !Self.separators.contains(character) {
            let name: String? = Variables.assignment(reader.rest)?.name
            if character == "#" {
                reader.rest = reader.rest.drop { $0 != "\n" }
            } else if ShellWords.isBlank(character) || reader.rest.hasPrefix("\\\n") {
                reader.rest.removeFirst(character == "\\" ? 2 : 1)
            } else if reader.isAtRedirection {
                skipRedirection()
            } else if let name, words.isEmpty {
                // An assignment sees the earlier ones of its command, and an argument does not.
                assignments[name] = String(fields(splits: false, over: assignments)[0].dropFirst(name.count + 1))
            } else {
                words += fields(splits: name == nil || words.first != "export")
                if words.count == 1, apply(keyword: words[0]) { words = [] }
                if words.count == 2, words[0] == "function" { (words, definesFunction) = ([], true) }
            }
        }
        return (assignments, words)
    }

    private mutating func fields(splits: Bool, over assignments: [String: String] = [:]) -> [String] {
        let known = Variables(.shell, budget: budget) { [variables] in assignments[$0] ?? variables[$0] }
        return reader.fields(variables: known, operators: Self.separators + "<>", splits: splits)
    }

    /// - Returns: false if the word is not a keyword.
    private mutating func apply(keyword word: String) -> Bool {
        if Self.openers.contains(word) {
            if definesFunction, function == nil { function = (blocks.count, variables) }
            definesFunction = false
            blocks.append((word, word != "{" || isInBranch || separator == "&&"))
        } else if Self.closers.contains(word) {
            _ = blocks.popLast()
            guard let (depth, before) = function, depth == blocks.count else { return true }
            function = nil
            for (name, value) in variables where before[name] != value { store(name, Variables.unknown(name)) }
        } else {
            return Self.fillers.contains(word)
        }
        return true
    }

    private mutating func skipRedirection() {
        let signs: Substring = reader.rest.drop(while: \.isNumber).prefix(while: "<>&-".contains)
        reader.rest = reader.rest[signs.endIndex...].drop { $0 == " " || $0 == "\t" }
        guard !signs.hasSuffix("&-") else { return }
        let target: [String] = fields(splits: false)
        if signs == "<<" || signs == "<<-" { documentEnds += target }
    }

    private mutating func readSeparator() -> String {
        let end = String(reader.rest.prefix(reader.rest.hasPrefix("&&") || reader.rest.hasPrefix("||") ? 2 : 1))
        reader.rest.removeFirst(end.count)
        while end == "\n", !documentEnds.isEmpty, !reader.rest.isEmpty {
            let line: Substring = reader.rest.prefix { $0 != "\n" }
            reader.rest = reader.rest[line.endIndex...].dropFirst()
            if line.trimmed == documentEnds[0] { documentEnds.removeFirst() }
        }
        return end
    }
}
