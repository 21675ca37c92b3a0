import Base
import QuarterdeckModel
import QuarterdeckPlatform

/// `etcdctl put` lines for any POSIX shell, whatever the bytes are.
///
/// The console copies lines for bash (`EtcdctlText`), whose `$'…'` dash does not know. These go to a file and may be run by either.
struct ShellWriter: RecordWriter {
    /// Linux takes 128 KiB in one argument. A longer value comes by standard input, from a `printf` that is part of the shell.
    private static let argumentBytes = 100_000
    private static let dash = UInt8(ascii: "-")

    func head(_ head: DumpHead, _ text: inout [UInt8]) {
        text +=
            """
            # Keys of etcd cluster \(String(head.cluster, radix: 16)) at revision \(head.revision). Run these lines with: sh -e FILE
            # etcdctl finds the cluster by its variables, such as ETCDCTL_ENDPOINTS.
            # Each line is a write of its own, with a new revision. Keys with a lease get a new one, and expire with it.

            """.utf8
    }

    func end(_ end: DumpEnd, _ text: inout [UInt8]) {
        text += "# End: \(end.keys) keys\n".utf8
    }

    func record(_ record: TransferRecord, _ text: inout [UInt8]) {
        let lease: String = grant(record, &text)
        guard KeyNotation.isVisible(record.key) else {
            // No argument has a zero byte, and no other byte should do anything to the terminal that shows the file: a transaction comes by
            // standard input, in Go's quotes. No comparisons, this call, no call for the other case.
            let isFlag = record.key.first == ShellWriter.dash || record.value.first == ShellWriter.dash
            text += "printf '%s\\n' '' 'put \(lease.isEmpty ? "" : "'\(lease)' ")\(isFlag ? "-- " : "")".utf8
            ShellWriter.goQuoted(record.key, &text)
            text.append(UInt8(ascii: " "))
            ShellWriter.goQuoted(record.value, &text)
            text += "' '' '' | etcdctl txn\n".utf8
            return
        }
        let isText = ShellWriter.isText(record.value)
        if !isText {
            text += "printf ".utf8
            ShellWriter.printed(record.value, &text)
            text += " | ".utf8
        } else if record.value.count > ShellWriter.argumentBytes {
            text += "printf %s ".utf8
            ShellText.append(record.value, to: &text)
            text += " | ".utf8
        }
        let isArgument = isText && record.value.count <= ShellWriter.argumentBytes
        text += (lease.isEmpty ? "etcdctl put " : "etcdctl put \(lease) ").utf8
        // What begins like a flag is none.
        if record.key.first == ShellWriter.dash || isArgument && record.value.first == ShellWriter.dash {
            text += "-- ".utf8
        }
        ShellText.append(record.key, to: &text)
        if isArgument {
            text.append(UInt8(ascii: " "))
            ShellText.append(record.value, to: &text)
        }
        text.append(10)
    }

    /// Adds a line that grants the key's lease, unless an earlier line has done so.
    /// - Returns: the flag of the put, as a word of the shell. Empty for a permanent key.
    private func grant(_ record: TransferRecord, _ text: inout [UInt8]) -> String {
        guard record.lease != .none else { return "" }
        let name: String = "lease_" + String(UInt64(bitPattern: record.lease.rawValue), radix: 16)
        let seconds: Int64 = record.leaseSeconds ?? TransferRecord.unknownLeaseSeconds
        text += ": \"${\(name):=$(etcdctl lease grant \(seconds) | cut -d' ' -f2)}\"\n".utf8
        return "--lease=\"${\(name):?}\""
    }

    /// Text of which nothing is lost between quotes, also when the file is opened and saved.
    private static func isText(_ bytes: [UInt8]) -> Bool {
        let isPlain = bytes.allSatisfy { $0 >= 0x20 && $0 < 0x7f || $0 == 10 || $0 == 9 }
        return isPlain || !bytes.contains { $0 < 0x20 && $0 != 10 && $0 != 9 || $0 == 0x7f } && String(validating: bytes, as: UTF8.self) != nil
    }

    /// A format that prints these bytes.
    private static func printed(_ bytes: [UInt8], _ text: inout [UInt8]) {
        text.append(UInt8(ascii: "'"))
        for (index, byte) in bytes.enumerated() {
            switch byte {
            // The format would begin like a flag, which printf of dash refuses.
            case ShellWriter.dash where index == 0: text += #"\055"#.utf8
            case UInt8(ascii: "%"): text += "%%".utf8
            case UInt8(ascii: "\\"): text += #"\\"#.utf8
            case 10: text += #"\n"#.utf8
            case 0x20..<0x7f where byte != UInt8(ascii: "'"): text.append(byte)
            default: text += [UInt8(ascii: "\\"), 0x30 + byte >> 6, 0x30 + byte >> 3 & 7, 0x30 + byte & 7]
            }
        }
        text.append(UInt8(ascii: "'"))
    }

    /// As `etcdctl txn` reads it, inside of the shell's single quotes.
    private static func goQuoted(_ bytes: [UInt8], _ text: inout [UInt8]) {
        text.append(UInt8(ascii: "\""))
        for byte in bytes {
            if byte >= 0x20, byte < 0x7f, !#"'"\"#.utf8.contains(byte) {
                text.append(byte)
            } else {
                text += #"\x"#.utf8
                Hexadecimal.append(byte, to: &text)
            }
        }
        text.append(UInt8(ascii: "\""))
    }
}
