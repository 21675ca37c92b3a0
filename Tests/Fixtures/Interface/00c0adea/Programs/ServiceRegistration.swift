// A service that is listed in etcd as long as it runs, and follows the list of the others. If it dies, its entry goes after five seconds. If etcd is away for
// longer, the service continues, and is listed again afterwards.
//   QuarterdeckExampleServiceRegistration http://127.0.0.1:2379 NAME ADDRESS
import QuarterdeckClient

let client = try EtcdClient(endpoints: [CommandLine.arguments[1]])
let name = CommandLine.arguments[2], address = CommandLine.arguments[3]

try await client.register("services/web/" + name, address, ttlSeconds: 5) {
    for try await services in client.follow(prefix: "services/web/", waitsForCluster: true) {
        for change in services.changes { print(change.kind == .put ? "\(change.kv.keyText) is at \(change.kv.valueText)" : "\(change.kv.keyText) is gone") }
    }
}
