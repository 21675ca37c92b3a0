// Reads a key as a user. The password comes from the environment, where other users do not see it.
//   ETCD_PASSWORD=... QuarterdeckExampleLogin http://127.0.0.1:2379 USER KEY
import Foundation
import QuarterdeckClient

var configuration = try ClientConfiguration(CommandLine.arguments[1])
configuration.user = CommandLine.arguments[2]
configuration.password = ProcessInfo.processInfo.environment["ETCD_PASSWORD"]

let client = try EtcdClient(configuration: configuration)
do {
    print(try await client.get(CommandLine.arguments[3])?.valueText ?? "no such key")
} catch EtcdError.service(.permissionDenied) {
    print("\(CommandLine.arguments[2]) may not read that")
}
