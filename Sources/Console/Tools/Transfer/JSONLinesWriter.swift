import Base
import QuarterdeckPlatform

/// One JSON object a line: first what the dump is, then the keys, then that it is whole. Bytes that are no text are in a field with `_base64`
/// behind its name, as in the files of watch events.
struct JSONLinesWriter: RecordWriter {
    func head(_ head: DumpHead, _ text: inout [UInt8]) {
        text += "{\"quarterdeck_dump\":\(head.version.rawValue),".utf8
        text += "\"cluster\":\"\(String(head.cluster, radix: 16))\",\"revision\":\(head.revision),\"ranges\":[".utf8
        for (index, range) in head.ranges.enumerated() {
            if index > 0 { text += ",".utf8 }
            text += "{".utf8
            JSONField.field("start", range.start, &text)
            if let end = range.end {
                text += ",".utf8
                JSONField.field("end", end, &text)
            }
            text += "}".utf8
        }
        text += "]}\n".utf8
    }

    func record(_ record: TransferRecord, _ text: inout [UInt8]) {
        text.append(UInt8(ascii: "{"))
        JSONField.field("key", record.key, &text)
        text.append(UInt8(ascii: ","))
        JSONField.field("value", record.value, &text)
        if record.createRevision > 0 { JSONField.number(",\"created\":", record.createRevision, &text) }
        if record.modRevision > 0 { JSONField.number(",\"revision\":", record.modRevision, &text) }
        if record.version > 0 { JSONField.number(",\"version\":", record.version, &text) }
        if record.lease != .none {
            text += ",\"lease\":\"\(String(UInt64(bitPattern: record.lease.rawValue), radix: 16))\"".utf8
            if let seconds = record.leaseSeconds { JSONField.number(",\"lease_ttl\":", seconds, &text) }
        }
        text += "}\n".utf8
    }

    func end(_ end: DumpEnd, _ text: inout [UInt8]) {
        text += "{\"end_of_dump\":true,\"keys\":\(end.keys)}\n".utf8
    }
}

/// Fields of JSON objects.
package enum JSONField {
    /// `"name":"text"`, or `"name_base64":"…"` for bytes that are not UTF-8. Dumps and files of watch events have such fields.
    package static func field(_ name: StaticString, _ bytes: [UInt8], _ text: inout [UInt8]) {
        text.append(UInt8(ascii: "\""))
        name.withUTF8Buffer { text.append(contentsOf: $0) }
        if bytes.allSatisfy({ $0 < 0x80 }) {
            text += "\":".utf8
            bytes.withUnsafeBytes { JSONString.append($0, to: &text) }
        } else if let string = String(validating: bytes, as: UTF8.self) {
            text += "\":".utf8
            JSONString.append(string, to: &text)
        } else {
            text += "_base64\":\"".utf8
            text += Data(bytes).base64EncodedData()
            text.append(UInt8(ascii: "\""))
        }
    }

    static func number(_ name: StaticString, _ value: Int64, _ text: inout [UInt8]) {
        name.withUTF8Buffer { text.append(contentsOf: $0) }
        text += String(value).utf8
    }
}
