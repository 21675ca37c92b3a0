import Base
import QuarterdeckModel
import QuarterdeckPlatform
import Server

/// One setting of `serve`: as a flag, as an `ETCD_` variable and as a key of `--config-file`. The rows of `ServeFlags` are all there are; reading,
/// checking and the help go by them alone.
package struct ServeFlag: Sendable {
    package enum Form: Sendable {
        case text
        /// Paths, names or addresses with commas between.
        case list
        /// Names that restrict access. An empty flag is a list with one empty name, as in etcd, not an absent list.
        case names
        case urls
        /// Go's booleans; without a value it says true.
        case truth
        /// As Go reads them: decimal, or with a prefix such as 0x.
        case number(ClosedRange<Int>)
        /// Go's durations; in a file a plain number counts nanoseconds, as it does for etcd. Below zero they mean what zero does.
        case time
        case choice([String])
        /// Those of `choice`, several separated by commas.
        case choices([String])
        /// Nobody looks at it, and it may be missing.
        case anything
    }

    /// What becomes of it here.
    package enum Standing: Sendable {
        case works
        /// Understood, checked, and told in the log to do nothing.
        case idle(because: String)
        /// It asks for something that is not here and that nobody should believe to have: only these values pass, the ones that do not ask for it.
        case absent(unless: [String], because: String)
    }

    /// Where a setting can be given.
    package enum Source: Sendable {
        /// As a flag, as its variable, and in a file.
        case anywhere
        /// Only in a file. Its name is the entry's path.
        case file
        /// Only as the variable of this name.
        case variable
    }

    package let name: String
    package let form: Form
    /// As somebody would write it; what counts when it is not given.
    package let standard: String
    let help: String
    package let standing: Standing
    /// etcd 3.6 has dropped many an `experimental-`.
    let otherNames: [String]
    /// In no help.
    package let isHidden: Bool
    package private(set) var source = Source.anywhere
    /// Its paths in the sections of a file, with dots.
    private(set) var entries: [String] = []
    /// It restricts access, so it is honoured or refused, and never ignored.
    package private(set) var isGuard = false
    /// Puts its value into the node's configuration; nil where `ServeOptions` makes something of it together with others.
    var store: (@Sendable (_ settings: ServeSettings, _ node: inout NodeConfiguration) -> Void)?

    init(_ name: String, _ form: Form, _ standard: String = "", also otherNames: [String] = [], isHidden: Bool = false, _ help: String) {
        self.init(name, form, standard, otherNames, isHidden, help, .works)
    }

    static func idle(_ name: String, _ form: Form, _ standard: String = "", also otherNames: [String] = [], _ reason: String) -> ServeFlag {
        ServeFlag(name, form, standard, otherNames, false, "", .idle(because: reason))
    }

    /// etcd itself takes it, says so, and does nothing with it.
    static func ignored(_ name: String) -> ServeFlag {
        ServeFlag(name, .anything, "", [], true, "", .idle(because: "it is long gone, and etcd ignores it, too."))
    }

    static func absent(_ name: String, _ form: Form, _ standard: String = "", unless harmless: [String] = [], _ reason: String) -> ServeFlag {
        ServeFlag(name, form, standard, [], false, "", .absent(unless: harmless, because: reason))
    }

    private init(_ name: String, _ form: Form, _ standard: String, _ otherNames: [String], _ isHidden: Bool, _ help: String, _ standing: Standing) {
        self.name = name
        self.form = form
        self.standard = standard
        self.otherNames = otherNames
        self.isHidden = isHidden
        self.help = help
        self.standing = standing
    }

    func at(_ entries: String...) -> ServeFlag {
        var flag = self
        flag.entries = entries
        return flag
    }

    func only(_ source: Source) -> ServeFlag {
        var flag = self
        flag.source = source
        return flag
    }

    var guarding: ServeFlag {
        if case .idle = standing { preconditionFailure("\(name) restricts access, and must not be ignored") }
        var flag = self
        flag.isGuard = true
        return flag
    }

    /// Its name in messages.
    var label: String { source == .anywhere ? "--" + name : name }

    package static func variable(_ name: String) -> String { "ETCD_" + name.uppercased().replacing("-", with: "_") }

    package var works: Bool { if case .works = standing { true } else { false } }
    package var isTruth: Bool { if case .truth = form { true } else { false } }
    var isTime: Bool { if case .time = form { true } else { false } }
    var isNames: Bool { if case .names = form { true } else { false } }
    var mayBeEmpty: Bool {
        switch form {
        case .text, .list, .names, .urls, .anything: true
        case .truth, .number, .time, .choice, .choices: false
        }
    }

    /// What is wrong with a value that is not empty; nil: nothing. URLs are left to who makes something of them.
    package func objection(to text: String) -> String? {
        switch form {
        case .text, .list, .names, .urls, .anything: return nil
        case .truth: return ServeFlag.truth(text) == nil ? "expected true or false" : nil
        case .choice(let choices): return choices.contains(text) ? nil : "expected \(Format.list(choices, "or"))"
        case .choices(let choices):
            let parts = text.split(separator: ",", omittingEmptySubsequences: false)
            return parts.allSatisfy { choices.contains(String($0)) } ? nil : "expected \(Format.list(choices, "or"))"
        case .time: return TimeSpan(goDuration: text) == nil ? "expected a time such as 300ms, 5s or 1h" : nil
        case .number(let range):
            if let number = ServeFlag.number(text), range.contains(number) { return nil }
            if range.lowerBound == .min { return "expected a number" }
            return range.upperBound == .max ? "expected a number of at least \(range.lowerBound)" : "expected a number from \(range.lowerBound) to \(range.upperBound)"
        }
    }

    /// Why a value of the right form cannot be honoured.
    package func refusal(of value: String) -> String? {
        guard case .absent(let harmless, let reason) = standing else { return nil }
        let text = isTruth ? "\(ServeFlag.truth(value) == true)" : value.lowercased()
        return harmless.contains(text) ? nil : reason
    }

    /// Go's integer literals.
    package static func number(_ text: String) -> Int? {
        var digits = text[...]
        var sign = ""
        if let first = digits.first, first == "-" || first == "+" {
            sign = String(first)
            digits.removeFirst()
        }
        // Go allows an underscore between digits, and after the prefix.
        guard digits.first != "_", digits.last != "_", !digits.contains("__") else { return nil }
        guard digits.count > 1, digits.first == "0" else { return Int(text.replacing("_", with: "")) }
        for (prefix, radix) in [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8)] where digits.lowercased().hasPrefix(prefix) {
            let rest = digits.dropFirst(prefix.count).replacing("_", with: "")
            return rest.first == "-" || rest.first == "+" ? nil : Int(sign + rest, radix: radix)
        }
        return nil
    }

    package static func truth(_ text: String) -> Bool? {
        switch text {
        case "true", "1", "t", "T", "TRUE", "True": true
        case "false", "0", "f", "F", "FALSE", "False": false
        default: nil
        }
    }
}

/// Flags that belong together, under one heading of the help.
struct ServeFlagGroup: Sendable {
    let title: String
    let flags: [ServeFlag]
}

/// The whole table, in the order of the help.
package enum ServeFlags {
    static let groups: [ServeFlagGroup] = [member, limits, cluster, security, auth, http, monitoring, logging, tracing, old, ignored,
                                            experimental, unsafe, own]

    /// The settings that are not flags.
    static let otherGroups = [fileOnly, images]
    static let all = (groups + otherGroups).flatMap(\.flags)

    /// By every name that a row has.
    package static let byName = index { [$0.name] + $0.otherNames }

    package static let byVariable = index { flag in
        switch flag.source {
        case .anywhere: flag.isHidden ? [] : ([flag.name] + flag.otherNames).map(ServeFlag.variable)
        case .variable: [flag.name]
        case .file: []
        }
    }

    /// By the path in a file, in lower case.
    static let byEntry = index { flag in
        guard flag.source != .variable, !flag.isHidden else { return [] }
        return ([flag.name] + flag.otherNames + flag.entries).map { $0.lowercased() }
    }

    private static func index(by keys: (ServeFlag) -> [String]) -> [String: ServeFlag] {
        Dictionary(all.flatMap { flag in keys(flag).map { ($0, flag) } }) { first, second in
            preconditionFailure("\(first.name) and \(second.name) share a name")
        }
    }

    /// - Precondition: there is one.
    package static func flag(_ name: String) -> ServeFlag {
        guard let flag = byName[name] else { preconditionFailure("no row of ServeFlags is called \(name)") }
        return flag
    }
}
