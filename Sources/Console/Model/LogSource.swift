import Algorithms

/// The log of a node that this console did not start. People write `[NAME=]FILE`, `[NAME=]journald[:UNIT]`,
/// `[NAME=]command:LINE`, or the address of a tunnel.
public struct LogSource: Hashable, Sendable {
    public enum Place: Hashable, Sendable {
        /// A file with its rotated neighbours, or a folder of logs.
        case file(String)
        /// A unit of systemd.
        case journal(unit: String)
        /// A shell command that prints the log and keeps running.
        case command(String)
        /// An address with `ssh://` or `kube://`. It stands for the logs of the members there.
        case tunnel(String)
    }

    /// An error in the text that a person wrote.
    public struct Problem: Error, Hashable, Sendable, CustomStringConvertible {
        public let description: String
        init(_ description: String) { self.description = description }
    }

    /// The name that the person chose. nil: derived from `place`.
    public var givenName: String?
    public var place: Place
    /// For a command that only follows: the shell command that prints the past of the log, and ends.
    package var pastCommand: String?

    public init(givenName: String? = nil, place: Place) {
        self.givenName = givenName
        self.place = place
    }

    public init(written text: String) throws(Problem) {
        let (name, rest) = LogSource.split(text)
        guard let rest else { throw Problem("\(name ?? "")=: the source is missing: a file, journald or command:LINE") }
        let colon = rest.firstIndex(of: ":") ?? rest.endIndex
        let argument = rest[colon...].dropFirst().trimmed
        switch rest[..<colon].lowercased() {
        case "journald", "journal":
            if colon < rest.endIndex, argument.isEmpty { throw Problem("the unit is missing: journald:etcd") }
            if argument.contains(where: \.isWhitespace) || argument.hasPrefix("-") { throw Problem("\"\(argument)\" is not the name of a unit") }
            self.init(givenName: name, place: .journal(unit: argument.isEmpty ? "etcd" : argument))
        case "command":
            if argument.isEmpty { throw Problem("the command is missing: command:docker logs -f etcd") }
            self.init(givenName: name, place: .command(argument))
        case "ssh" where argument.hasPrefix("//"), "kube" where argument.hasPrefix("//"):
            self.init(givenName: name, place: .tunnel(rest))
        default:
            if rest.isEmpty { throw Problem("a file, journald or command:LINE is missing") }
            if let first = rest.split(whereSeparator: \.isWhitespace).first, first.count < rest.count, !first.contains("/"), !first.hasPrefix("~") {
                throw Problem("to run a command, write command:\(rest); a file with blanks begins with ./ or /")
            }
            self.init(givenName: name, place: .file(rest))
        }
    }

    /// Splits `NAME=rest`. Both parts are optional.
    private static func split(_ text: String) -> (name: String?, rest: String?) {
        let text = text.trimmed
        guard let sign = text.firstIndex(of: "=") else { return (nil, text) }
        let name = text[..<sign].trimmed, rest = text[sign...].dropFirst().trimmed
        guard !name.isEmpty, name.allSatisfy({ $0.isLetter || $0.isNumber || "-_.".contains($0) }) else { return (nil, text) }
        return (name, rest.isEmpty ? nil : rest)
    }

    /// The name in a text `NAME=`, which ends the log with this name.
    public static func endedName(written text: String) -> String? {
        let (name, rest) = split(text)
        return rest == nil ? name : nil
    }

    package var isStandardInput: Bool { place == .file("-") }
    package var isTunnel: Bool { if case .tunnel = place { true } else { false } }

    /// The mark of its lines.
    public var name: String {
        if let givenName { return givenName }
        switch place {
        case .journal(let unit): return unit.hasSuffix(".service") ? String(unit.dropLast(8)) : unit
        case .command, .file("-"): return "log"
        case .tunnel(let address):
            return String(address.prefix { $0 != "?" }.split { "/@".contains($0) }.last ?? "log")
        case .file(let path):
            // A container's log is called 0.log, in a folder with the container's name.
            let parts = path.split(separator: "/").suffix(2).map { part in part.lastIndex(of: ".").flatMap { $0 > part.startIndex ? part[..<$0] : nil } ?? part }
            return parts.last { !$0.allSatisfy(\.isNumber) }.map { String($0) } ?? "log"
        }
    }

    /// The text from which `init(written:)` reads the same value.
    public var written: String {
        let text =
            switch place {
            case .file(let path), .tunnel(let path): path
            case .journal(let unit): "journald:" + unit
            case .command(let line): "command:" + line
            }
        return (givenName.map { $0 + "=" } ?? "") + text
    }
}

extension StringProtocol {
    fileprivate var trimmed: String { String(trimming(while: \.isWhitespace)) }
}
