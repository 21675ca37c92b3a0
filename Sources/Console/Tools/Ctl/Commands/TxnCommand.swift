import Base
import Client
import QuarterdeckPlatform
import QuarterdeckWire

/// `txn`: comparisons, requests for when they hold, and requests for when they do not, as lines, with an empty one behind each part.
enum TxnCommand {
    static let command = Command(
        use: "txn [options]", short: "Txn processes all the requests in one transaction",
        flags: [Flag("interactive", short: "i", "Input transaction in interactive mode")],
        run: { invocation in
            guard invocation.arguments.isEmpty else { throw Failure(.badArguments, "txn command does not accept argument") }
            let session = try await invocation.connect()
            func lines(_ title: String) throws(Failure) -> [String] {
                if invocation.flags.bool("interactive") {
                    invocation.output.line(title)
                    invocation.output.flush()
                }
                var lines: [String] = []
                while true {
                    guard let line = StandardInput.line() else { throw Failure(.invalidInput, "EOF", hint: "an empty line ends each of the three parts, also the last") }
                    let text = line.trimmed
                    if text.isEmpty { return lines }
                    lines.append(text)
                }
            }
            // Each part is looked at before the next one is read: a person wants to know at once.
            var request = PBTxnRequest()
            request.compare = try lines("compares:").map(comparison)
            request.success = try lines("success requests (get, put, del):").map(operation)
            request.failure = try lines("failure requests (get, put, del):").map(operation)
            for operation in request.success + request.failure {
                if case .requestRange? = operation.request { continue }
                try invocation.requireWritable(session.settings)
            }
            try session.printer.print(try await session.call(.txn, request, PBTxnResponse.self))
        })

    /// `mod("key") > "0"`
    static func comparison(_ line: String) throws(Failure) -> PBCompare {
        func malformed(_ detail: String) -> Failure {
            Failure(.invalidInput, "malformed comparison: \(line)\(detail)", hint: "such as mod(\"key\") > \"0\"; targets: version, create, mod, value, lease")
        }
        guard let bracket = line.firstIndex(of: "(") else { throw malformed("") }
        let target = String(line[..<bracket])
        var scanner = Scanner(rest: Array(line[line.index(after: bracket)...].utf8)[...])
        let key = scanner.quoted(), sign = key == nil || !scanner.skip(UInt8(ascii: ")")) || !scanner.skipBlanks() ? nil : scanner.word()
        let value = sign == nil || !scanner.skipBlanks() ? nil : scanner.quoted()
        guard let key, let sign, let value else { throw malformed("; got \(target)(\(GoText.quoted(key ?? []))) \(sign ?? "") \"\"") }

        var compare = PBCompare()
        compare.key = .init(key)
        let results: [String: PBCompare.CompareResult] = ["=": .equal, "!=": .notEqual, ">": .greater, "<": .less]
        guard let result = results[sign] else { throw malformed(" (unknown result \(sign))") }
        compare.result = result
        func number(base: Int) throws(Failure) -> Int64 {
            guard case .value(let number) = GoNumber.signed(String(decoding: value, as: UTF8.self), base: base) else {
                throw Failure(.invalidInput, "invalid txn compare request: \(line)")
            }
            return number
        }
        switch target {
        case "ver", "version": (compare.target, compare.targetUnion) = (.version, .version(try number(base: 10)))
        case "c", "create": (compare.target, compare.targetUnion) = (.create, .createRevision(try number(base: 10)))
        case "m", "mod": (compare.target, compare.targetUnion) = (.mod, .modRevision(try number(base: 10)))
        case "val", "value": (compare.target, compare.targetUnion) = (.value, .value(.init(value)))
        case "lease": (compare.target, compare.targetUnion) = (.lease, .lease(try number(base: 16)))
        default: throw malformed(" (unknown target \(target))")
        }
        return compare
    }

    /// A line such as `put key "value" --prev-kv`.
    static func operation(_ line: String) throws(Failure) -> PBRequestOp {
        let words = try StandardInput.words(line)
        guard words.count >= 2 else { throw Failure(.invalidInput, "invalid txn compare request: \(line)") }
        let root = Command(use: "txn", short: "", subcommands: KeyCommands.all)
        guard let (path, rest) = try? CommandPath.find(words, in: root), path.commands.count == 2 else { throw Failure(.invalidInput, "invalid txn request: \(line)") }
        var flags = FlagSet(path.ownFlags)
        do throws(FlagSet.Fault) { try flags.parse(rest) } catch { throw Failure(.invalidInput, "invalid txn request: \(line)", hint: error.message) }
        var operation = PBRequestOp()
        switch path.command.name {
        case "get": operation.request = .requestRange(try KeyCommands.range(flags))
        case "put": operation.request = .requestPut(try KeyCommands.write(flags) { [] })
        default: operation.request = .requestDeleteRange(try KeyCommands.deletion(flags))
        }
        return operation
    }

    /// Reads as Go's Sscanf does.
    private struct Scanner {
        var rest: ArraySlice<UInt8>

        mutating func skip(_ byte: UInt8) -> Bool {
            guard rest.first == byte else { return false }
            rest.removeFirst()
            return true
        }

        /// One at least.
        mutating func skipBlanks() -> Bool {
            let count = rest.prefix { $0 == 0x20 || $0 == 0x09 }.count
            rest = rest.dropFirst(count)
            return count > 0
        }

        mutating func word() -> String? {
            let word = rest.prefix { $0 != 0x20 && $0 != 0x09 }
            rest = rest.dropFirst(word.count)
            return word.isEmpty ? nil : String(decoding: word, as: UTF8.self)
        }

        mutating func quoted() -> [UInt8]? {
            rest = rest.drop { $0 == 0x20 || $0 == 0x09 }
            guard let (text, length) = GoText.unquoted(rest) else { return nil }
            rest = rest.dropFirst(length)
            return text
        }
    }
}
