// A queue of jobs. With jobs it puts them in, without it takes out what is there: the oldest first, each once, however many take.
// A taker that ends before it has printed its job leaves the job only in its receipt.
//   QuarterdeckExampleQueue http://127.0.0.1:2379 [JOB...]
import QuarterdeckClient

let client = try EtcdClient(endpoints: [CommandLine.arguments[1]])
let jobs = CommandLine.arguments.dropFirst(2)
for job in jobs { try await client.put("queue/\(UInt64.random(in: 0 ... .max))", job) }

var oldest = RangeQuery(.prefix(Key("queue/")), limit: 1)
(oldest.order, oldest.target) = (.ascending, .createRevision)
while jobs.isEmpty, let job = try await client.range(oldest).kvs.first {
    // Several may see the job. The receipt shows which of them has deleted it, also if the answer is lost.
    let receipt = "receipts/\(UInt64.random(in: 0 ... .max))"
    let lease = try await client.grantLease(ttlSeconds: 600).id
    let key = KeyRange.single(Key(job.key))
    let take = Transaction(
        if: [Comparison(key, .equal, .createRevision(job.createRevision))],
        then: [.delete(DeleteCommand(key)), .put(PutCommand(receipt, job.valueText, lease: lease))])
    sending: while true {
        switch try await WriteOutcome({ try await client.txn(take) }) {
        // A full cluster may have applied it. If not, the next lease fails.
        case .done, .unknown(.service(.noSpace)): break sending
        case .refused(let error): throw error
        case .unknown: continue
        }
    }
    if try await client.get(receipt) != nil { print(job.valueText) }
}
