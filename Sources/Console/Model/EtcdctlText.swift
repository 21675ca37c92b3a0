import Base

/// The etcdctl line that does the same as the console, quoted for bash. People learn from it, and it works when pasted, whatever the bytes are.
public enum EtcdctlText {
    /// A longer value would hide the line. The line reads it by its revision in place of showing it.
    package static let valueLimitBytes = 400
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

    package static func put(_ key: Key, _ value: [UInt8]) -> String {
        put(key, value, [], revision: nil) ?? missing(value, key)
    }

    /// The line for the first keys of a write. It writes always, and names the conditions in a comment.
    /// - Parameter revision: of the completed write. A long value is read from it.
    package static func write(_ set: ChangeSet, revision: Revision?) -> String {
        if let directory = set.directory, directory.isDeleted {
            return call("del", ["--prefix"], [directory.prefix.bytes])
                + comment([set.isForced ? nil : "if no key changed after revision \(directory.revision)"])
        }
        // A rename deletes only after its put has worked.
        let edits = set.edits.first?.partner == nil ? set.edits.prefix(keyLimit) : set.edits.prefix(2)
        let lines = (edits.filter { $0.value != nil } + edits.filter { $0.value == nil }).map { line($0, revision) }
        guard let first = set.edits.first else { return "# etcdctl cannot grant a lease with a chosen ID" }
        guard !lines.contains(nil) else {
            if edits.contains(where: \.hasSecret) { return "# the etcdctl line would show a secret" }
            return missing(edits.compactMap(\.value).max { $0.count < $1.count } ?? [], first.key)
        }
        // "lease 694d71ddacfda227 granted with TTL(30s)"
        let grant = set.grant.map { [#"id=$(etcdctl lease grant \#($0.seconds) | cut -d " " -f 2)"#] } ?? []
        let one = first.seen.map { "if mod_revision is \($0.modRevision)" } ?? "if it does not exist"
        let more = set.keyCount - edits.keyCount
        let condition = set.isForced ? nil : set.edits.count == 1 ? one : "if none changed"
        let facts = [condition, more > 0 ? "and \(more) more" : nil]
        return (grant + lines.compactMap(\.self)).joined(separator: " && ") + comment(facts)

        func line(_ edit: KeyEdit, _ revision: Revision?) -> String? {
            guard let value = edit.value else { return call("del", [], [edit.key.bytes]) }
            let flags = edit.lease == set.grant?.id ? ["--lease=$id"] : ["--lease=\(Format.hex(edit.lease))"]
            // A key with a zero byte needs `etcdctl txn`, in whose text the shell replaces no variable.
            if edit.lease == set.grant?.id, (edit.key.bytes + value).contains(0) { return nil }
            if value == edit.seen?.value { return call("put", ["--ignore-value"] + flags, [edit.key.bytes]) }
            return put(edit.key, edit.hasSecret ? nil : value, edit.lease == 0 ? [] : flags, revision: revision)
        }
    }

    /// - Parameter value: nil if the line must not show it.
    /// - Returns: nil if the value is not shown, and cannot be read from the cluster.
    private static func put(_ key: Key, _ value: [UInt8]?, _ flags: [String], revision: Revision?) -> String? {
        if let value, value.count <= valueLimitBytes { return call("put", flags, [key.bytes, value]) }
        guard let revision, !key.bytes.contains(0) else { return nil }
        // etcdctl prints a line end after the value, and nothing for a missing key. In that case the line must not write anything.
        let get = call("get", ["--rev=\(revision)", "--print-value-only"], [key.bytes])
        return #"v=$(\#(get) | base64) && [ "$v" ] && base64 -d <<< "$v" | head -c -1 | "# + call("put", flags, [key.bytes])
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
