import Base
import QuarterdeckServe

/// Why a command ends: etcdctl's exit status, and what stands behind "Error: ".
struct Failure: Error {
    /// As etcd's tools number them. (pkg/cobrautl/error.go)
    enum Status: Int32, Sendable {
        case error = 1
        case badConnection = 2
        /// What came in through standard input makes no sense.
        case invalidInput = 3
        /// A flag has a value that there is not.
        case badFeature = 4
        case interrupted = 5
        case badArguments = 128
    }

    var status: Int32
    /// nil: all has been said.
    var message: String?
    /// What to do about it, for a person.
    var hint: String?

    init(_ status: Status, _ message: String?, hint: String? = nil) {
        self.init(code: status.rawValue, message, hint: hint)
    }

    init(code: Int32, _ message: String?, hint: String? = nil) {
        status = code
        self.message = message
        self.hint = hint
    }
}

/// The flags of one command with their values.
///
/// ArgumentParser cannot read etcdctl's command lines: a key may begin with `-` behind `--`, flags of the program stand before and behind the command,
/// a command may be shortened, words may be any bytes, and scripts match on the words of the errors. So this follows etcdctl's own parser, spf13/pflag.
struct FlagSet: Sendable {
    private(set) var flags: [Flag]
    private var values: [String: [[UInt8]]] = [:]
    /// The words that are no flags.
    private(set) var arguments: [[UInt8]] = []
    /// How many of them stand before `--`; nil: there is none.
    private(set) var countBeforeDashes: Int?

    init(_ flags: [Flag]) { self.flags = flags }

    struct Fault: Error {
        var message: String
    }

    func flag(named name: String) -> Flag? { flags.first { $0.name == name } }
    func flag(short: UInt8) -> Flag? { flags.first { $0.short == short } }

    mutating func parse(_ words: [[UInt8]]) throws(Fault) {
        var rest = words[...]
        try parse(&rest)
    }

    /// Skips the flags that it cannot read, such as those of another release.
    mutating func parseKnown(_ words: [[UInt8]]) {
        var rest = words[...]
        while (try? parse(&rest)) == nil {}
    }

    private mutating func parse(_ rest: inout ArraySlice<[UInt8]>) throws(Fault) {
        while let word = rest.popFirst() {
            guard word.count > 1, word[0] == UInt8(ascii: "-") else {
                arguments.append(word)
                continue
            }
            if word[1] != UInt8(ascii: "-") {
                try parseShort(word.dropFirst(), &rest)
            } else if word.count == 2 {
                countBeforeDashes = arguments.count
                arguments += rest
                return
            } else {
                try parseLong(word, &rest)
            }
        }
    }

    private mutating func parseLong(_ word: [UInt8], _ rest: inout ArraySlice<[UInt8]>) throws(Fault) {
        let body = word.dropFirst(2)
        guard body.first != UInt8(ascii: "-"), body.first != UInt8(ascii: "=") else { throw Fault(message: "bad flag syntax: \(FlagSet.text(word))") }
        let equals = body.firstIndex(of: UInt8(ascii: "="))
        let name = FlagSet.text(body[..<(equals ?? body.endIndex)])
        guard let flag = flag(named: name) else { throw Fault(message: "unknown flag: --\(name)") }
        if let equals { return try set(flag, Array(body[(equals + 1)...])) }
        if flag.standsAlone { return try set(flag, Array("true".utf8)) }
        guard let value = rest.popFirst() else { throw Fault(message: "flag needs an argument: \(FlagSet.text(word))") }
        try set(flag, value)
    }

    /// One letter or several behind a dash: `-w json`, `-wjson`, `-w=json`, `-iw json`.
    private mutating func parseShort(_ word: ArraySlice<UInt8>, _ rest: inout ArraySlice<[UInt8]>) throws(Fault) {
        var letters = word
        while let letter = letters.first {
            func shown(_ letter: UInt8) -> String { "'\(Character(Unicode.Scalar(letter)))'" }
            guard let flag = flag(short: letter) else { throw Fault(message: "unknown shorthand flag: \(shown(letter)) in -\(FlagSet.text(letters))") }
            let tail = letters.dropFirst()
            if tail.count > 1, tail.first == UInt8(ascii: "=") { return try set(flag, Array(tail.dropFirst())) }
            if flag.standsAlone {
                try set(flag, Array("true".utf8))
                letters = tail
                continue
            }
            if !tail.isEmpty { return try set(flag, Array(tail)) }
            guard let value = rest.popFirst() else { throw Fault(message: "flag needs an argument: \(shown(letter)) in -\(FlagSet.text(letters))") }
            return try set(flag, value)
        }
    }

    mutating func set(_ flag: Flag, _ value: [UInt8]) throws(Fault) {
        let text = FlagSet.text(value)
        if let problem = flag.problem(with: text) {
            let name = (flag.short.map { "-\(Character(Unicode.Scalar($0))), " } ?? "") + "--\(flag.name)"
            throw Fault(message: "invalid argument \(GoText.quoted(value)) for \(GoText.quoted(name)) flag: \(problem)")
        }
        if flag.kind == .strings { values[flag.name, default: []].append(value) } else { values[flag.name] = [value] }
    }

    private static func text(_ bytes: some Sequence<UInt8>) -> String { String(decoding: Array(bytes), as: UTF8.self) }

    // MARK: Values

    /// Given, and not just left as it is.
    func isSet(_ name: String) -> Bool { values[name] != nil }

    func bytes(_ name: String) -> [UInt8] { values[name]?.last ?? Array(known(name).standard.utf8) }
    func text(_ name: String) -> String { FlagSet.text(bytes(name)) }
    func bool(_ name: String) -> Bool { ServeFlag.truth(text(name))! }

    func int(_ name: String) -> Int64 {
        guard case .value(let number) = GoNumber.signed(text(name), base: 0) else { preconditionFailure("--\(name) was not checked") }
        return number
    }

    func unsigned(_ name: String) -> UInt64 {
        guard case .value(let number) = GoNumber.unsigned(text(name), base: 0) else { preconditionFailure("--\(name) was not checked") }
        return number
    }

    func duration(_ name: String) -> TimeSpan { TimeSpan(goDuration: text(name))! }

    func list(_ name: String) -> [String] {
        guard let given = values[name] else { return CommaSeparated.fields(String(known(name).standard.dropFirst().dropLast()))! }
        return given.flatMap { CommaSeparated.fields(FlagSet.text($0))! }
    }

    private func known(_ name: String) -> Flag {
        guard let flag = flag(named: name) else { preconditionFailure("there is no flag --\(name)") }
        return flag
    }
}
