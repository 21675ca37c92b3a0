// Prints every change once, over any number of runs: the place is kept in a file. If a compaction or a restore has
// removed changes, it says so and prints all keys.
//   QuarterdeckExampleResumedWatch http://127.0.0.1:2379 FILE
import Foundation
import QuarterdeckClient

let client = try EtcdClient(endpoints: [CommandLine.arguments[1]])
let file = CommandLine.arguments[2]
var query = WatchQuery(.prefix(Key("orders/")))
query.startRevision = Revision((try? String(contentsOfFile: file, encoding: .utf8)).flatMap { Int64($0) } ?? 1)
query.reportsMemberBehind = true

@MainActor func save(_ next: Revision) throws {
    query.startRevision = next
    try "\(next.rawValue)".write(toFile: file, atomically: true, encoding: .utf8)
}

@MainActor func readAll() async throws -> FollowedKeys {
    for try await keys in client.follow(query.range, waitsForCluster: true) { return keys }
    throw CancellationError()
}

func show(_ kind: WatchEvent.Kind, _ kv: KeyValue) { print(kv.modRevision.rawValue, kind, kv.keyText, kv.valueText) }

while true {
    do {
        for try await batch in client.watch(query) {
            // One member may lag. If the whole cluster is behind, it was restored.
            if batch.isMemberBehind, try await readAll().revision.next < batch.nextRevision { break }
            for event in batch.events { show(event.kind, event.kv) }
            try save(batch.nextRevision)
        }
    } catch EtcdError.compacted {}
    let keys = try await readAll()
    print("changes are lost, and these are all keys now:")
    for kv in keys.kvs { show(.put, kv) }
    try save(keys.revision.next)
}
