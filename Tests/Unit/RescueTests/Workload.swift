import Base
import Replica
import Store

/// Requests from a seed, with a slow and obvious model of what they do.
struct Workload {
    struct Stored: Equatable {
        var value: [UInt8]
        var revision: Int64
        var lease: Int64
    }
    typealias Keys = [[UInt8]: Stored]

    private(set) var commands: [Command] = []
    /// By revision.
    private(set) var states: [Keys] = [[:], [:]]
    private var leases: [Int64] = []
    private var generator: SeededGenerator

    var keys: Keys { states[states.count - 1] }
    var revision: Int64 { Int64(states.count - 1) }

    init(seed: UInt64, count: Int) {
        generator = SeededGenerator(seed: seed)
        for step in 0..<count {
            if step % 150 == 149 {
                add(.compaction, CompactionRequest(revision: Revision(revision - 30)).encode)
            } else {
                addRequest(step)
            }
        }
    }

    mutating func add(_ kind: Command.Kind, _ encode: (inout ByteWriter) -> Void) {
        var body = ByteWriter()
        encode(&body)
        commands.append(Command(kind: kind, proposer: .none, number: 0, body: body.bytes))
    }

    /// Puts `key N`, outside of the model. About six of them fill a page.
    mutating func addPuts(_ numbers: Range<Int>) {
        for number in numbers {
            add(.put, PutRequest(key: Array("key \(number)".utf8), value: Self.value(number)).encode)
        }
    }

    static func value(_ number: Int) -> [UInt8] { Array("value \(number) ".utf8) + repeatElement(0x2e, count: 600) }

    private mutating func number(_ range: Range<Int>) -> Int { Int.random(in: range, using: &generator) }

    private mutating func addRequest(_ step: Int) {
        let key = Array("/app/\(number(0..<3))/\(number(0..<60))".utf8)
        let size = number(0..<40) == 0 ? 5_000 : number(0..<200)
        let value = Array("value \(step) ".utf8) + [UInt8](repeating: 0x2e, count: size)
        switch number(0..<20) {
        case 0:
            leases.append(Int64(step + 1))
            add(.leaseGrant) {
                $0.writeField(1, Int64(600))
                $0.writeField(2, Int64(step + 1))
            }
        case 1 where leases.count > 2:
            let lease = leases.removeFirst()
            add(.leaseRevoke) { $0.writeField(1, lease) }
            change(to: keys.filter { $0.value.lease != lease })
        case 2, 3:
            // Without a lease that was granted, the put fails.
            let lease = leases.randomElement(using: &generator)
            add(.put, PutRequest(key: key, value: value, lease: LeaseID(lease ?? 99_999)).encode)
            if let lease { put(key, value, lease: lease) }
        case 4, 5:
            add(.deleteRange, DeleteRangeRequest(key: key).encode)
            change(to: keys.filter { $0.key != key })
        case 6..<14:
            let isStale = number(0..<6) == 0
            let seen = (keys[key]?.revision ?? 0) + (isStale ? 1 : 0)
            let compare = Compare(key: key, target: .modRevision, operand: .modRevision(seen))
            add(.txn, TxnRequest(compare: [compare], success: [.put(PutRequest(key: key, value: value))]).encode)
            if !isStale { put(key, value) }
        default:
            add(.put, PutRequest(key: key, value: value).encode)
            put(key, value)
        }
    }

    private mutating func put(_ key: [UInt8], _ value: [UInt8], lease: Int64 = 0) {
        change(to: keys.merging([key: Stored(value: value, revision: revision + 1, lease: lease)]) { $1 })
    }

    private mutating func change(to next: Keys) { if next != keys { states.append(next) } }
}
