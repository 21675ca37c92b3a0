import Base
import QuarterdeckWire

// Finds the program that waits for an entry of the log. The log does not name it, so the key connects the two.
extension ClientLedger {
    /// The key under which the ledger counts a put, a deletion or a transaction.
    package static func key(of method: MethodID, request: UnsafeRawBufferPointer) -> [UInt8] {
        guard method == .txn else { return KeyOperation.cut(ProtobufFields(request)[1].bytes) }
        let call = OpenCall()
        call.begin(0, method, token: [], revision: .zero, at: 0)
        call.read(request, keepsValue: false, listsWrites: false)
        return call.operation.key
    }

    /// The writes that wait for their answer from a member. Empty if it has more than `limit` open calls.
    package func openWrites(at member: MemberID, limit: Int) -> [(key: [UInt8], program: ProgramIdentity)] {
        var writes: [(key: [UInt8], program: ProgramIdentity)] = []
        var count = 0
        for account in accounts {
            for connection in account.connections.values where connection.member == member {
                count += connection.calls.count
                guard count <= limit else { return [] }
                for call in connection.calls where [.put, .deleteRange, .txn].contains(call.method) {
                    writes.append((call.operation.key, account.report.identity))
                }
            }
        }
        return writes
    }
}
