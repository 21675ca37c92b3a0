// A service of swift-service-lifecycle that is listed in etcd until it is told to stop (SIGTERM or ^C).
//   QuarterdeckExampleLifecycleService http://127.0.0.1:2379 ADDRESS
#if SERVICE_SUPPORT // the trait `ServiceSupport` of the package, on by default
import QuarterdeckClient
import ServiceLifecycle

struct Listing: Service {
    let client: EtcdClient
    let address: String

    func run() async throws {
        try await client.register("services/api/\(address)", "ready") {
            print("listed")
            try await gracefulShutdown()
        }
        print("not listed any more")
    }
}

let client = try EtcdClient(endpoints: [CommandLine.arguments[1]])
// The group shuts down from the last to the first, so the client closes when nobody needs it any more.
let group = ServiceGroup(services: [client, Listing(client: client, address: CommandLine.arguments[2])], gracefulShutdownSignals: [.sigterm, .sigint])
try await group.run()
#endif
