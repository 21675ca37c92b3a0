import Base

/// The etcdctl line that does the same as the console, quoted for bash. People learn from it, and it works when pasted, whatever the bytes are.
public enum EtcdctlText {
    /// A longer value would hide the line. The line reads it by its revision in place of showing it.
    private static let valueLimitBytes = 400
    private static let keyLimit = 3

    /// The line that reads a key, or with `--prefix` the keys below it.
    package static func get(_ key: Key, flags: [String] = []) -> String { call("get", flags, [key.bytes]) }

    // MARK: Words

    /// One word of bash's command line. A zero byte has no place in a word.
    public static func quoted(_ bytes: [UInt8]) -> String {
        if KeyNotation.isVisible(bytes), !bytes.contains(UInt8(ascii: "'")) { return "'" + String(decoding: bytes, as: UTF8.self) + "'" }
        return "$'" + escaped(bytes, but: #"'\!"#, by: #"\x"#) + "'"
    }

    /// Bytes between quotes: printable ASCII except `signs` stays as it is, other bytes become two hexadecimal digits.
    private static func escaped(_ bytes: [UInt8], but signs: String, by escape: String) -> String {
        bytes.map { byte in
            let isPlain = byte >= 0x20 && byte < 0x7f && !signs.utf8.contains(byte)
            return isPlain ? String(Character(Unicode.Scalar(byte))) : escape + Format.hexByte(byte)
        }.joined()
    }

    static func call(_ verb: String, _ flags: [String], _ arguments: [[UInt8]]) -> String {
        // etcdctl would parse an argument with a leading dash as a flag.
        let head = [verb] + flags + (arguments.contains { $0.first == UInt8(ascii: "-") } ? ["--"] : [])
        guard arguments.contains(where: { $0.contains(0) }) else { return (["etcdctl"] + head + arguments.map(quoted)).joined(separator: " ") }
        // A program cannot receive a zero byte in an argument, but etcdctl reads a transaction from its standard input, in Go's quotes: no comparisons, this
        // call, and no call for the other case.
        let words = head + arguments.map { "\"" + escaped($0, but: #"'"\!"#, by: #"\\x"#) + "\"" }
        return #"etcdctl txn <<< $'\n"# + words.joined(separator: " ") + #"\n\n'"#
    }

    // MARK: Writes

    package static func put(_ key: Key, _ value: [UInt8], _ lease: LeaseID, _ guarded: Expectation, revision: Revision?) -> String {
        guard let line = put(key, value, lease, copy: revision.map { Copy(key: key, revision: $0) }) else { return missing(value, key) }
        return line + comment([guardText(guarded)])
    }

    package static func delete(_ key: Key, _ guarded: Expectation) -> String { call("del", [], [key.bytes]) + comment([guardText(guarded)]) }

    package static func delete(_ keys: [KeySummary], _ condition: String? = nil) -> String { list(keys, condition) { call("del", [], [$0.key.bytes]) } }

    package static func delete(prefix: Key) -> String { call("del", ["--prefix"], [prefix.bytes]) }

    package static func rename(_ from: Key, _ to: Key, _ value: [UInt8], _ lease: LeaseID, _ modRevision: Revision) -> String {
        guard let line = put(to, value, lease, copy: Copy(key: from, revision: modRevision)) else { return missing(value, to) }
        return line + " && " + call("del", [], [from.bytes]) + comment(["one transaction, if mod_revision is \(modRevision) and the new key does not exist"])
    }

    package static func restore(_ keys: [KeyValue]) -> String {
        list(keys, "each if it does not exist") { put($0.path, $0.value, $0.lease, copy: Copy(key: $0.path, revision: $0.modRevision)) }
    }

    package static func edits(_ edits: [KeyEdit]) -> String {
        list(edits, "if none changed") { edit in
            guard let value = edit.value else { return call("del", [], [edit.key.bytes]) }
            return put(edit.key, value, edit.lease, copy: nil)
        }
    }

    /// The key and revision from which a value can be read that is too long for a line.
    private struct Copy {
        var key: Key
        var revision: Revision
    }

    /// nil: the value is too long, and cannot be read from the cluster.
    private static func put(_ key: Key, _ value: [UInt8], _ lease: LeaseID, copy: Copy?) -> String? {
        let flags = lease == 0 ? [] : ["--lease=\(Format.hex(lease))"]
        guard value.count > valueLimitBytes else { return call("put", flags, [key.bytes, value]) }
        guard let copy, !copy.key.bytes.contains(0), !key.bytes.contains(0) else { return nil }
        // etcdctl prints a line end after the value, and nothing for a missing key. In that case the line must not write anything.
        let get = call("get", ["--rev=\(copy.revision)", "--print-value-only"], [copy.key.bytes])
        return #"v=$(\#(get) | base64) && [ "$v" ] && base64 -d <<< "$v" | head -c -1 | "# + call("put", flags, [key.bytes])
    }

    /// The whole text is a comment, so that it does nothing when pasted.
    private static func missing(_ value: [UInt8], _ key: Key) -> String {
        "# put \(quoted(key.bytes)): the value of \(Format.bytes(value.count)) is too long for a line"
    }

    private static func list<Item>(_ items: [Item], _ condition: String? = nil, _ line: (Item) -> String?) -> String {
        let lines = items.prefix(keyLimit).compactMap(line)
        return lines.joined(separator: "; ") + comment([condition, items.count > lines.count ? "and \(items.count - lines.count) more" : nil])
    }

    static func comment(_ facts: [String?]) -> String {
        let facts = facts.compactMap { $0 }
        return facts.isEmpty ? "" : "  # " + facts.joined(separator: "; ")
    }

    private static func guardText(_ guarded: Expectation) -> String? {
        switch guarded {
        case .modRevision(let revision): "if mod_revision is \(revision)"
        case .absent: "if it does not exist"
        case .none: nil
        }
    }
}
