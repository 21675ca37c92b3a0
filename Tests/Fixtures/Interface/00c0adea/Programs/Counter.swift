// Counts by compare-and-swap, exactly once: also when others are faster, and when the answer to its write is lost.
//   QuarterdeckExampleCounter http://127.0.0.1:2379
import QuarterdeckClient

let client = try EtcdClient(endpoints: [CommandLine.arguments[1]])
// The transaction that counts also creates this key. Its lease removes it after ten minutes.
let receipt = "receipts/\(UInt64.random(in: 0 ... .max))"
let lease = try await client.grantLease(ttlSeconds: 600).id

while true {
    if let counted = try await client.get(receipt) {
        print(counted.valueText)
        break
    }
    let old = try await client.get("visits")
    let next = "\((old.flatMap { Int($0.valueText) } ?? 0) + 1)"
    // A key that does not exist has the revision zero.
    let isUnchanged = Comparison("visits", .equal, .modRevision(old?.modRevision ?? .zero))
    let isFirst = Comparison(receipt, .equal, .createRevision(.zero))
    let count = Transaction(
        if: [isUnchanged, isFirst],
        then: [.put(PutCommand("visits", next)), .put(PutCommand(receipt, next, lease: lease))])
    switch try await WriteOutcome({ try await client.txn(count) }) {
    case .refused(let error): throw error
    case .unknown(.service(.noSpace)):
        // A full cluster may have applied it, but takes no further attempt.
        if try await client.get(receipt) == nil { throw EtcdError.service(.noSpace) }
    case .done, .unknown: continue
    }
}
