import Base
import Client
import QuarterdeckPlatform
import QuarterdeckWire

// etcdctl's JSON of leases has the header's fields among its own, and its protobuf is the header alone: that is how its client's types are embedded.
extension Printer {
    private func flat(_ header: PBResponseHeader, _ rest: String) -> String {
        let fields = header.plainJSON.dropFirst().dropLast()
        return "{" + fields + (fields.isEmpty ? "" : ",") + rest + "}"
    }

    static func id(_ lease: Int64) -> String { Hexadecimal.text(UInt64(bitPattern: lease), digits: 16) }

    func print(_ answer: PBLeaseGrantResponse) throws(Failure) {
        let json = flat(answer.header, "\"ID\":\(answer.id),\"TTL\":\(answer.ttl),\"Error\":\(GoJSON.quoted(answer.error))")
        try lease(answer, json, answer.header, answer.id, answer.ttl, "lease \(Printer.id(answer.id)) granted with TTL(\(answer.ttl)s)")
    }

    func print(_ answer: PBLeaseKeepAliveResponse) throws(Failure) {
        let json = flat(answer.header, "\"ID\":\(answer.id),\"TTL\":\(answer.ttl)")
        try lease(answer, json, answer.header, answer.id, answer.ttl, "lease \(Printer.id(answer.id)) keepalived with TTL(\(answer.ttl))")
    }

    private func lease(_ message: any ProtobufMessage, _ json: String, _ header: PBResponseHeader, _ id: Int64, _ ttl: Int64, _ line: String) throws(Failure) {
        try write(message, header, json: json, bytes: header.encoded()) {
            output.line(line)
        } fields: {
            field("ID", id)
            field("TTL", ttl)
        }
    }

    /// - Parameter showsKeys: they were asked for.
    func print(_ answer: PBLeaseTimeToLiveResponse, showsKeys: Bool) throws(Failure) {
        let keys = answer.keys.isEmpty ? "null" : GoJSON.array(answer.keys.map { "\"" + $0.base64EncodedString() + "\"" })
        let json = flat(answer.header, "\"id\":\(answer.id),\"ttl\":\(answer.ttl),\"granted-ttl\":\(answer.grantedTtl),\"keys\":\(keys)")
        try write(answer, answer.header, json: json, bytes: answer.header.encoded()) {
            if answer.grantedTtl == 0, answer.ttl == -1 {
                return output.line("lease \(Printer.id(answer.id)) already expired")
            }
            var line = Array("lease \(Printer.id(answer.id)) granted with TTL(\(answer.grantedTtl)s), remaining(\(answer.ttl)s)".utf8)
            if showsKeys { line += Array(", attached keys([".utf8) + Array(answer.keys.map { [UInt8]($0) }.joined(separator: [UInt8(ascii: " ")])) + Array("])".utf8) }
            output.line(line)
        } fields: {
            field("ID", answer.id)
            field("TTL", answer.ttl)
            field("GrantedTTL", answer.grantedTtl)
            for key in answer.keys { field("Key", GoText.quoted([UInt8](key))) }
        }
    }

    func print(_ answer: PBLeaseLeasesResponse) throws(Failure) {
        let json = flat(answer.header, "\"leases\":" + GoJSON.array(answer.leases.map { "{\"id\":\($0.id)}" }))
        try write(answer, answer.header, json: json, bytes: answer.header.encoded()) {
            output.line("found \(answer.leases.count) leases")
            for lease in answer.leases { output.line(Printer.id(lease.id)) }
        } fields: {
            for lease in answer.leases { field("ID", lease.id) }
        }
    }
}
