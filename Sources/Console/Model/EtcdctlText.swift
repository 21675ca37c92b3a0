import Base

/// The etcdctl line that does the same as the console, quoted for bash. People learn from it, and it works when pasted, whatever the bytes are.
public enum EtcdctlText {
    /// A longer value would hide the line. The line reads it by its revision in place of showing it.
    package static let valueLimitBytes = 400
    /// Each entry of the log keeps its line.
    private static let lineLimitBytes: Int = 16 << 10

    /// The line that reads a key, or with `--prefix` the keys below it.
    package static func get(_ key: Key, flags: [String] = []) -> String { call("get", flags, [key.bytes]) }

    // MARK: Words

    /// One word of bash's command line. A zero byte has no place in a word.
    public static func quoted(_ bytes: [UInt8]) -> String {
        if KeyNotation.isVisible(bytes), !bytes.contains(UInt8(ascii: "'")) { return "'" + String(decoding: bytes, as: UTF8.self) + "'" }
        return "$'" + escaped(bytes, but: #"'\!"#) + "'"
    }

    /// Bytes between quotes: printable ASCII except `signs` stays as it is, other bytes become two hexadecimal digits.
    private static func escaped(_ bytes: [UInt8], but signs: String) -> String {
        bytes.map { byte in
            let isPlain = byte >= 0x20 && byte < 0x7f && !signs.utf8.contains(byte)
            return isPlain ? String(Character(Unicode.Scalar(byte))) : #"\x"# + Format.hexByte(byte)
        }.joined()
    }

    static func call(_ verb: String, _ flags: [String], _ arguments: [[UInt8]]) -> String {
        line([Call(verb, flags, arguments)])
    }

    private struct Call {
        let head: [String]
        let arguments: [[UInt8]]
        /// The shell variable that has the last argument, in Go's escapes.
        let variable: String?

        init(_ verb: String, _ flags: [String], _ arguments: [[UInt8]], variable: String? = nil) {
            // etcdctl would parse an argument with a leading dash as a flag.
            let hasDash: Bool = variable != nil || arguments.contains { $0.first == UInt8(ascii: "-") }
            head = [verb] + flags + (hasDash ? ["--"] : [])
            (self.arguments, self.variable) = (arguments, variable)
        }

        /// A line of `etcdctl txn`, as one word of the shell. Its arguments have Go's quotes.
        var request: String {
            let words: [String] =
                head.map { $0.replacing("$id", with: #"'"$id"'"#) }
                + arguments.map { "\"" + escaped($0, but: #"'\"#).replacing("\"", with: #"\""#) + "\"" }
            return "'" + words.joined(separator: " ") + (variable.map { #" "'"$\#($0)"'""# } ?? "") + "'"
        }
    }

    /// One request to etcd. Several calls need a transaction, and so does a zero byte, which no argument can have.
    private static func line(_ calls: [Call]) -> String {
        if calls.count == 1, calls[0].variable == nil, !calls[0].arguments.joined().contains(0) {
            return (["etcdctl"] + calls[0].head + calls[0].arguments.map(quoted)).joined(separator: " ")
        }
        // The empty lines end the conditions, the calls, and the calls for the other case.
        return #"printf '%s\n' '' \#(calls.map(\.request).joined(separator: " ")) '' '' | etcdctl txn"#
    }

    // MARK: Writes

    package static func put(_ key: Key, _ value: [UInt8]) -> String {
        value.count <= valueLimitBytes ? call("put", [], [key.bytes, value]) : missing(value, key)
    }

    /// The whole write with its transactions, or else only a comment. It writes always, and names the conditions.
    /// - Parameter revision: of the completed write. A long value or a secret is read from it.
    package static func write(_ set: ChangeSet, revision: Revision?) -> String {
        if let directory = set.directory, directory.isDeleted {
            return call("del", ["--prefix"], [directory.prefix.bytes])
                + comment([set.isForced ? nil : "if no key changed after revision \(directory.revision)"])
        }
        guard let first = set.edits.first else { return "# etcdctl cannot grant a lease with a chosen ID" }
        var (reads, calls, sizeBytes): ([String], [Call], Int) = ([], [], 0)
        for edit in set.edits {
            let lease: String = edit.lease == set.grant?.id ? "$id" : Format.hex(edit.lease)
            let flags: [String] = edit.lease == 0 ? [] : ["--lease=" + lease]
            switch edit.value {
            case nil: calls.append(Call("del", [], [edit.key.bytes]))
            case edit.seen?.value: calls.append(Call("put", ["--ignore-value"] + flags, [edit.key.bytes]))
            case let value? where !edit.hasSecret && value.count <= valueLimitBytes:
                calls.append(Call("put", flags, [edit.key.bytes, value]))
            case let value?:
                guard let revision, !edit.key.bytes.contains(0) else {
                    return edit.hasSecret ? "# the etcdctl line would show a secret" : missing(value, edit.key)
                }
                // etcdctl prints nothing for a missing key. In that case the line must not write anything.
                let name: String = "v\(reads.count + 1)"
                let read: String = get(edit.key, flags: ["--rev=\(revision)", "--print-value-only", "--hex"])
                reads.append(#"\#(name)=$(\#(read)) && [ "$\#(name)" ]"#)
                calls.append(Call("put", flags, [edit.key.bytes], variable: name))
            }
            sizeBytes += calls[calls.count - 1].request.utf8.count
            guard sizeBytes <= lineLimitBytes else { return "# this write is too long for an etcdctl line" }
        }
        // "lease 694d71ddacfda227 granted with TTL(30s)"
        let grant = set.grant.map { [#"id=$(etcdctl lease grant \#($0.seconds) | cut -d " " -f 2)"#] } ?? []
        let one = first.seen.map { "if mod_revision is \($0.modRevision)" } ?? "if it does not exist"
        let condition = set.isForced ? nil : set.edits.count == 1 ? one : "if none changed"
        let writes: [String] = set.steps.map { line(Array(calls[$0.edits])) }
        return (reads + grant + writes).joined(separator: " && ") + comment([condition])
    }

    /// The whole text is a comment, so that it does nothing when pasted.
    private static func missing(_ value: [UInt8], _ key: Key) -> String {
        "# put \(quoted(key.bytes)): a line cannot hold a value of \(Format.bytes(value.count))"
    }

    static func comment(_ facts: [String?]) -> String {
        let facts = facts.compactMap { $0 }
        return facts.isEmpty ? "" : "  # " + facts.joined(separator: "; ")
    }
}
