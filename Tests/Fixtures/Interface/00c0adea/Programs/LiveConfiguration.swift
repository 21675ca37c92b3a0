// Configuration that changes while the program runs: prints what is there, then each change.
//   QuarterdeckExampleLiveConfiguration http://127.0.0.1:2379
import QuarterdeckClient

let client = try EtcdClient(endpoints: [CommandLine.arguments[1]])
for try await settings in client.follow(prefix: "config/", waitsForCluster: true) {
    if !settings.isConnected { print("the settings may be out of date") }
    // `settings.entries` has them all, whatever has changed.
    for change in settings.changes { print(change.kind == .put ? "\(change.kv.keyText) is \(change.kv.valueText)" : "\(change.kv.keyText) is gone") }
}
