import Base
import Raft
import Replica
import Store

/// An entry of either engine's log, decoded.
struct LoggedRequest {
    enum Effect {
        /// A put or a deletion is a transaction of one operation.
        case write(TxnRequest)
        case grant(LeaseID)
        case revoke(LeaseID)
        case compaction(Revision)
        /// Changes users, roles or alarms, which decide whether a write is refused.
        case rules
        case members((Configuration) -> Configuration)
        case nothing
    }

    let position: LogPosition
    let effect: Effect
    /// nil for `members`, and may be for `nothing`.
    private(set) var command: Command?

    init(_ entry: Entry) throws {
        let position = LogPosition(index: entry.index, term: entry.term)
        switch entry.kind {
        case .command: try self.init(position, try Command.decode(entry.payload))
        case .configuration: self.init(position, .members { $0.applying(entryPayload: entry.payload) })
        case .empty: self.init(position, .nothing)
        }
    }

    init(etcd fields: EtcdFields) throws {
        let position = LogPosition(index: LogIndex(fields.entry.index), term: Term(fields.entry.term))
        if fields.entry.kind != 0 {
            let (kind, member) = try EtcdFields(ByteReader(fields.payload)).memberChange
            let change = { (old: Configuration) in
                Configuration(voters: old.voters.filter { kind > 1 || $0 != member } + (kind == 0 ? [member] : []))
            }
            self.init(position, .members(change))
        } else if let command = try EtcdCommand.decode(fields.payload) {
            try self.init(position, command)
        } else {
            self.init(position, .nothing)
        }
    }

    private init(_ position: LogPosition, _ effect: Effect) {
        self.position = position
        self.effect = effect
    }

    private init(_ position: LogPosition, _ command: Command) throws {
        self.init(position, try Self.effect(of: command, in: position.term))
        self.command = command
        guard case .write(let write) = effect else { return }
        guard write.puts.allSatisfy({ !$0.key.isEmpty }) else { throw DecodingFault.malformed("a put without a key") }
    }

    private static func effect(of command: Command, in term: Term) throws -> Effect {
        func fields() throws -> EtcdFields { try command.decodeBody { try EtcdFields($0) } }
        switch command.kind {
        case .put: return .write(TxnRequest(success: [.put(try command.decodeBody(PutRequest.decode))]))
        case .deleteRange:
            return .write(TxnRequest(success: [.deleteRange(try command.decodeBody(DeleteRangeRequest.decode))]))
        case .txn: return .write(try command.decodeBody { try TxnRequest.decode(&$0) })
        case .compaction: return .compaction(Revision(Int64(bitPattern: try fields().first)))
        case .leaseGrant: return .grant(LeaseID(Int64(bitPattern: try fields().second)))
        case .leaseRevoke: return .revoke(LeaseID(Int64(bitPattern: try fields().first)))
        case .leaseExpire:
            let (lease, named) = try command.decodeBody { (try $0.read(Int64.self), try $0.read(UInt64.self)) }
            return named == term.rawValue ? .revoke(LeaseID(lease)) : .nothing
        case .alarm: return try fields().first == AlarmAction.get.rawValue ? .nothing : .rules
        case .authEnable, .authDisable, .userAdd, .userDelete, .userChangePassword, .userGrantRole, .userRevokeRole,
            .roleAdd, .roleDelete, .roleGrantPermission, .roleRevokePermission:
            return .rules
        case .memberAttributes, .stateCheck, .leaseCheckpoint, .downgrade, .authenticate: return .nothing
        }
    }
}

extension TxnRequest {
    /// The operations of all branches, with those of nested transactions in their place.
    var operations: [RequestOp] {
        (success + failure).flatMap { if case .txn(let nested) = $0 { nested.operations } else { [$0] } }
    }

    var puts: [PutRequest] { operations.compactMap { if case .put(let put) = $0 { put } else { nil } } }

    /// For each of `puts`, the number of later puts that run whenever it does.
    var followingPutCounts: [Int] {
        [success, failure].flatMap { branch -> [Int] in
            var left = branch.count { if case .put = $0 { true } else { false } }
            return branch.flatMap { operation -> [Int] in
                switch operation {
                case .put:
                    left -= 1
                    return [left]
                case .txn(let nested): return nested.followingPutCounts.map { $0 + left }
                default: return []
                }
            }
        }
    }
}
