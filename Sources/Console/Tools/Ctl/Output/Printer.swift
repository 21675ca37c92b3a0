import Base
import Client
import QuarterdeckWire

/// The form of answers: `--write-out`.
enum Format: String, Sendable {
    case simple, fields, json, protobuf, table
    /// Ours.
    case yaml
}

/// Prints answers. JSON, YAML and protobuf are the same for every message; `simple`, `fields` and `table` have lines of their own, in `Printer+*.swift`.
struct Printer: Sendable {
    var format: Format
    /// Bytes as \x66\x6f\x6f.
    var isHex = false
    /// `get --print-value-only`
    var valueOnly = false
    let output: Output

    /// Prints `message` in a form that needs no more than that. False: it is one that does.
    /// - Parameters:
    ///   - json: where etcdctl writes other fields than the message has.
    ///   - bytes: the same for protobuf.
    func whole(_ message: any ProtobufMessage, json: String? = nil, bytes: [UInt8]? = nil) -> Bool {
        switch format {
        case .json: output.line(json ?? message.plainJSON)
        case .yaml: output.write(YAMLText.text(json: json ?? message.plainJSON).utf8)
        case .protobuf: output.write(bytes ?? message.encoded())
        case .simple, .fields, .table: return false
        }
        return true
    }

    /// etcdctl prints this when the call has been made.
    var unsupported: Failure { Failure(.badFeature, "\(format.rawValue) not supported as output format") }

    /// An answer of which `simple` says one line, and `fields` only who answered.
    func done(_ message: any ProtobufMessage, _ header: PBResponseHeader, _ line: String) throws(Failure) {
        try write(message, header, simple: { output.line(line) }, fields: {})
    }

    /// Prints a response that does not have a table. `fields` prints what follows the header's fields.
    func write(
        _ message: any ProtobufMessage, _ header: PBResponseHeader, json: String? = nil, bytes: [UInt8]? = nil,
        simple: () -> Void, fields: () -> Void
    ) throws(Failure) {
        if whole(message, json: json, bytes: bytes) { return }
        if format == .simple { return simple() }
        guard format == .fields else { throw unsupported }
        self.header(header)
        fields()
    }

    /// The same where `fields` is not offered.
    func only(_ message: any ProtobufMessage, _ lines: () -> Void) throws(Failure) {
        if whole(message) { return }
        guard format == .simple else { throw unsupported }
        lines()
    }

    /// Rows for `simple` and `table`. On a terminal the simple ones are aligned.
    /// - Returns: false: `fields` is wanted.
    func rows(_ heads: [String], _ rows: [[String]]) -> Bool {
        switch format {
        case .table: for line in TextTable.lines(heads: heads, rows: rows) { output.line(line) }
        case .simple where output.isTerminal && !rows.isEmpty: for line in Columns.lines(heads: heads, rows: rows, hasColours: output.hasColours) { output.line(line) }
        case .simple: for row in rows { output.line(row.joined(separator: ", ")) }
        default: return false
        }
        return true
    }

    // MARK: Pieces

    func field(_ name: String, _ value: Any) { output.line("\"\(name)\" : \(value)") }

    func header(_ header: PBResponseHeader) {
        field("ClusterID", header.clusterID)
        field("MemberID", header.memberID)
        field("Revision", header.revision)
        field("RaftTerm", header.raftTerm)
    }

    func fields(of kv: PBKeyValue, _ prefix: String = "") {
        field(prefix + "Key", GoText.quoted([UInt8](kv.key)))
        field(prefix + "CreateRevision", kv.createRevision)
        field(prefix + "ModRevision", kv.modRevision)
        field(prefix + "Version", kv.version)
        field(prefix + "Value", GoText.quoted([UInt8](kv.value)))
        field(prefix + "Lease", kv.lease)
    }

    func keyValue(_ kv: PBKeyValue) {
        if !valueOnly {
            let key = shown([UInt8](kv.key))
            output.line(output.hasColours ? Array("\u{1b}[36m".utf8) + key + Array("\u{1b}[0m".utf8) : key)
        }
        output.line(shown([UInt8](kv.value)))
    }

    private func shown(_ bytes: [UInt8]) -> [UInt8] {
        isHex ? Array(bytes.map { "\\x" + Hexadecimal.text([$0]) }.joined().utf8) : bytes
    }
}

// MARK: - Keys

extension Printer {
    func print(_ answer: PBRangeResponse) throws(Failure) {
        try write(answer, answer.header) {
            for kv in answer.kvs { keyValue(kv) }
        } fields: {
            for kv in answer.kvs { fields(of: kv) }
            field("More", answer.more)
            field("Count", answer.count)
        }
    }

    func print(_ answer: PBPutResponse) throws(Failure) {
        try write(answer, answer.header) {
            output.line("OK")
            if answer.hasPrevKv { keyValue(answer.prevKv) }
        } fields: {
            if answer.hasPrevKv { fields(of: answer.prevKv, "Prev") }
        }
    }

    func print(_ answer: PBDeleteRangeResponse) throws(Failure) {
        try write(answer, answer.header) {
            output.line("\(answer.deleted)")
            for kv in answer.prevKvs { keyValue(kv) }
        } fields: {
            field("Deleted", answer.deleted)
            for kv in answer.prevKvs { fields(of: kv, "Prev") }
        }
    }

    func print(_ answer: PBTxnResponse) throws(Failure) {
        if whole(answer, json: Printer.json(answer)) { return }
        switch format {
        case .simple: output.line(answer.succeeded ? "SUCCESS" : "FAILURE")
        case .fields:
            header(answer.header)
            field("Succeeded", answer.succeeded)
        default: throw unsupported
        }
        for part in answer.responses {
            if format == .simple { output.line() }
            switch part.response {
            case .responseRange(let range)?: try print(range)
            case .responsePut(let put)?: try print(put)
            case .responseDeleteRange(let deletion)?: try print(deletion)
            case .responseTxn(let inner)?: try print(inner)
            case nil: break
            }
        }
    }

    /// Go writes the field that its struct has around the union.
    private static func json(_ answer: PBTxnResponse) -> String {
        GoJSON.object([
            "header": answer.hasHeader ? answer.header.plainJSON : nil, "succeeded": answer.succeeded ? "true" : nil,
            "responses": answer.responses.isEmpty ? nil : GoJSON.array(answer.responses.map { "{\"Response\":" + ($0.response == nil ? "null" : $0.plainJSON) + "}" }),
        ])
    }

    func print(_ batch: WatchBatch) throws(Failure) {
        let header = PBResponseHeader(batch.header)
        let events = batch.events.map { event in
            var message = PBEvent()
            message.type = event.kind == .put ? .put : .delete
            message.kv = PBKeyValue(event.kv)
            if let previous = event.previous { message.prevKv = PBKeyValue(previous) }
            return message
        }
        var message = PBWatchResponse()
        message.header = header
        message.events = events
        let json = GoJSON.object([
            "Header": header.plainJSON, "Events": GoJSON.array(events.map(\.plainJSON)), "CompactRevision": "0", "Canceled": "false", "Created": "false",
        ])
        if whole(message, json: json) { return }
        if format == .fields { self.header(header) }
        guard format != .table else { throw unsupported }
        for event in events {
            let type = event.type == .put ? "PUT" : "DELETE"
            if format == .fields { field("Type", type) } else { output.line(output.hasColours ? "\u{1b}[\(event.type == .put ? 32 : 31)m\(type)\u{1b}[0m" : type) }
            if event.hasPrevKv { if format == .fields { fields(of: event.prevKv, "Prev") } else { keyValue(event.prevKv) } }
            if format == .fields { fields(of: event.kv) } else { keyValue(event.kv) }
        }
    }
}

extension PBResponseHeader {
    init(_ header: ResponseHeader) {
        self.init()
        clusterID = header.clusterID.rawValue
        memberID = header.memberID.rawValue
        revision = header.revision.rawValue
        raftTerm = header.raftTerm.rawValue
    }
}

extension PBKeyValue {
    init(_ kv: KeyValue) {
        self.init()
        key = .init(kv.key)
        value = .init(kv.value)
        createRevision = kv.createRevision.rawValue
        modRevision = kv.modRevision.rawValue
        version = kv.version
        lease = kv.lease.rawValue
    }
}
