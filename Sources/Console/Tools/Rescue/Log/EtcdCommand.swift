import Base
import QuarterdeckAuth
import Replica
import Server

/// Translates etcd's `InternalRaftRequest` to a command of our log. Both wrap the request as the client sent it.
/// (docs/internals/etcd-api.md §3.10)
enum EtcdCommand {
    private static let kinds: [UInt32: Command.Kind] = [
        4: .put, 5: .deleteRange, 6: .txn, 7: .compaction, 8: .leaseGrant, 9: .leaseRevoke, 10: .alarm,
        1000: .authEnable, 1011: .authDisable, 1100: .userAdd, 1101: .userDelete, 1103: .userChangePassword,
        1104: .userGrantRole, 1105: .userRevokeRole, 1200: .roleAdd, 1201: .roleDelete, 1203: .roleGrantPermission,
        1204: .roleRevokePermission,
    ]
    private static let version2Field: UInt32 = 2
    private static let headerField: UInt32 = 100

    /// - Returns: nil for a request that does not change keys, leases, users or alarms.
    static func decode(_ data: UnsafeRawBufferPointer) throws(DecodingFault) -> Command? {
        var fields = ByteReader(data)
        var command: Command?
        var caller = Caller(user: "", revision: 0)
        while let (field, type) = try fields.readTag() {
            if field == version2Field { return nil }
            if field == headerField, type == .lengthDelimited {
                caller = try self.caller(in: try fields.readMessage())
            } else if type == .lengthDelimited, let kind = kinds[field] {
                command = Command(kind: kind, proposer: .none, number: 0, body: try fields.readCounted())
            } else {
                try fields.skip(type)
            }
        }
        guard var command else { return nil }
        // If etcd checks the caller of these at all, it does so before they reach the log.
        command.origin = [.compaction, .leaseGrant, .alarm].contains(command.kind) ? .member : .user(caller)
        return command
    }

    /// Our commands have a password as its hash. etcd 3.5 logs the hash in base64, and 3.4 logs the password itself,
    /// whose hash takes some 50 ms.
    static func withPasswordHash(_ command: Command) throws -> Command {
        var command = command
        if command.kind == .userAdd {
            var addition = try command.decodeBody(UserAddition.decode)
            if !addition.hasNoPassword {
                addition.passwordHash = try hash(
                    addition.passwordHash, or: command.decodeBody(NameFields.decode).second)
            }
            command.body = addition.encoded()
        } else if command.kind == .userChangePassword {
            let fields = try command.decodeBody(NameFields.decode)
            command.body = NameFields(fields.first, [], try hash(fields.third, or: fields.second)).encoded()
        }
        return command
    }

    private static func hash(_ base64: [UInt8], or password: @autoclosure () throws -> [UInt8]) throws -> [UInt8] {
        base64.isEmpty ? try Bcrypt.hash(text: password()) : try Base64.decode(base64)
    }

    private static func caller(in header: ByteReader) throws(DecodingFault) -> Caller {
        var fields = header
        var caller = Caller(user: "", revision: 0)
        while let (field, type) = try fields.readTag() {
            switch (field, type) {
            case (2, .lengthDelimited): caller.user = UserName(try fields.readCounted())
            case (3, .varint): caller.revision = try fields.readVarint()
            default: try fields.skip(type)
            }
        }
        return caller
    }
}

extension Command {
    func decodeBody<Value>(_ decode: (inout ByteReader) throws -> Value) throws -> Value {
        try body.withUnsafeBytes { raw in
            var reader = ByteReader(raw)
            return try decode(&reader)
        }
    }

    /// nil: a member itself, or a client that is not known.
    var caller: Caller? { if case .user(let caller) = origin { caller } else { nil } }
}
