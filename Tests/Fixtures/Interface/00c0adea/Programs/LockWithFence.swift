// One at a time, across all machines, and no write of somebody who has lost the lock without knowing.
//   QuarterdeckExampleLockWithFence http://127.0.0.1:2379 TEXT
import QuarterdeckClient

let client = try EtcdClient(endpoints: [CommandLine.arguments[1]])
let line = CommandLine.arguments[2] + "\n"

try await client.withLock("locks/journal") { lock in
    let journal = try await client.get("journal")?.valueText ?? ""
    // Outside of etcd, give `lock.revision` along and have smaller ones refused.
    let written = try await client.txn(Transaction(if: [lock.isHeld], then: [.put(PutCommand("journal", journal + line))]))
    print(written.succeeded ? "written under lock \(lock.revision.rawValue)" : "the lock was lost, nothing is written")
}
