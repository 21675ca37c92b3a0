import Base
import QuarterdeckServe

/// A flag as etcdctl's parser (pflag) has it.
struct Flag: Sendable {
    enum Kind: Sendable {
        case bool, string, int, int64, uint, uint64, duration
        /// Comma-separated; each further use of the flag adds to the first.
        case strings
    }

    var name: String
    var short: UInt8?
    var kind: Kind
    /// As the usage shows it.
    var standard: String
    var usage: String
    /// Not among the flags of etcdctl 3.5: newer, or ours.
    var isAddition = false

    /// A switch that is off.
    init(_ name: String, short: Character? = nil, _ usage: String, isAddition: Bool = false) {
        self.init(name, short: short, .bool, usage, isAddition: isAddition)
    }

    /// A flag whose standard is nothing, 0 or false.
    init(_ name: String, short: Character? = nil, _ kind: Kind, _ usage: String, isAddition: Bool = false) {
        self.init(name, short: short, kind, Flag.zero(kind), usage, isAddition: isAddition)
    }

    init(_ name: String, short: Character? = nil, _ kind: Kind, _ standard: String, _ usage: String, isAddition: Bool = false) {
        self.name = name
        self.short = short?.asciiValue
        self.kind = kind
        self.standard = standard
        self.usage = usage
        self.isAddition = isAddition
    }

    private static func zero(_ kind: Kind) -> String {
        switch kind {
        case .bool: "false"
        case .string: ""
        case .int, .int64, .uint, .uint64: "0"
        case .duration: "0s"
        case .strings: "[]"
        }
    }

    /// `--name` alone means true; every other flag takes a value.
    var standsAlone: Bool { kind == .bool }

    /// Of the environment variable that sets it: `--dial-timeout` is ETCDCTL_DIAL_TIMEOUT.
    func variable(_ prefix: String) -> String { prefix + "_" + name.uppercased().replacing("-", with: "_") }

    /// Why a text is no value of this flag, in Go's words; nil: it is one.
    func problem(with text: String) -> String? {
        switch kind {
        case .string: nil
        case .strings: CommaSeparated.fields(text) == nil ? "parse error on line 1, column \(text.utf8.count + 1): extraneous or missing \" in quoted-field" : nil
        case .bool:
            ServeFlag.truth(text) == nil ? "strconv.ParseBool: parsing \(GoText.quoted(text)): invalid syntax" : nil
        case .int, .int64: GoNumber.signed(text, base: 0).problem
        case .uint, .uint64: GoNumber.unsigned(text, base: 0).problem
        case .duration: GoNumber.durationProblem(text)
        }
    }
}

/// Values of flags such as `--endpoints`: a line of CSV.
enum CommaSeparated {
    /// nil: a quote is where none may be.
    static func fields(_ text: String) -> [String]? {
        if text.isEmpty { return [] }
        guard text.contains("\"") else { return text.split(separator: ",", omittingEmptySubsequences: false).map(String.init) }
        var fields: [String] = [""]
        var isQuoted = false
        var rest = text[...]
        while let character = rest.popFirst() {
            switch character {
            case "\"" where isQuoted && rest.first == "\"":
                rest.removeFirst()
                fields[fields.count - 1].append("\"")
            case "\"" where isQuoted:
                isQuoted = false
                guard rest.isEmpty || rest.first == "," else { return nil }
            case "\"":
                guard fields[fields.count - 1].isEmpty else { return nil }
                isQuoted = true
            case "," where !isQuoted: fields.append("")
            default: fields[fields.count - 1].append(character)
            }
        }
        return isQuoted ? nil : fields
    }
}
