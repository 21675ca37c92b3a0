// Saves a member's database, as `etcdctl snapshot save` does.
//   QuarterdeckExampleBackup http://127.0.0.1:2379 FILE
import Foundation
import QuarterdeckClient

let client = try EtcdClient(endpoints: [CommandLine.arguments[1]])
let target = URL(fileURLWithPath: CommandLine.arguments[2]), part = target.appendingPathExtension("part")

try Data().write(to: part)
let file = try FileHandle(forWritingTo: part)
for try await piece in client.snapshot() { try file.write(contentsOf: piece.bytes) }
try file.synchronize()
// Under its own name only when it is whole.
try FileManager.default.moveItem(at: part, to: target)
