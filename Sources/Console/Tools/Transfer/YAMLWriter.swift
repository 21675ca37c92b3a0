import Base

/// A mapping with a list of keys, for people: text of several lines stays readable. Takes everything, as the JSON lines do.
struct YAMLWriter: RecordWriter {
    func head(_ head: DumpHead, _ text: inout [UInt8]) {
        text += "quarterdeck_dump: \(head.version.rawValue)\n".utf8
        text += "cluster: \"\(String(head.cluster, radix: 16))\"\nrevision: \(head.revision)\nranges:\n".utf8
        for range in head.ranges {
            text += "- start: ".utf8
            YAMLString.appendValue(range.start, indent: 4, &text)
            if let end = range.end {
                text += "  end: ".utf8
                YAMLString.appendValue(end, indent: 4, &text)
            }
        }
        text += "keys:\n".utf8
    }

    func record(_ record: TransferRecord, _ text: inout [UInt8]) {
        text += "- key: ".utf8
        YAMLString.appendValue(record.key, indent: 4, &text)
        text += "  value: ".utf8
        YAMLString.appendValue(record.value, indent: 4, &text)
        if record.createRevision > 0 { text += "  created: \(record.createRevision)\n".utf8 }
        if record.modRevision > 0 { text += "  revision: \(record.modRevision)\n".utf8 }
        if record.version > 0 { text += "  version: \(record.version)\n".utf8 }
        if record.lease != .none {
            text += "  lease: \"\(String(UInt64(bitPattern: record.lease.rawValue), radix: 16))\"\n".utf8
            if let seconds = record.leaseSeconds { text += "  lease_ttl: \(seconds)\n".utf8 }
        }
    }

    func end(_ end: DumpEnd, _ text: inout [UInt8]) {
        text += "end_of_dump: \(end.keys)\n".utf8
    }
}
