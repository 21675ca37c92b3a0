import CQuarterdeckProcesses
import Client
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckShop
import QuarterdeckSystem

/// One service of the sample shop as a process of this program: the command that starts it, and its `main`.
package struct ShopProcess: Sendable {
    private static let flag = "--shop-service"

    let service: Shop.Service
    let runID: String
    let connection: ConnectionOptions

    var command: [String] { [OwnExecutable.path, Self.flag, service.rawValue, runID, "\(getpid())"] }

    /// Other users can read a command line, so the login is in the environment.
    var environment: [String: String] {
        let own: [String: String?] = [
            "SHOP_ENDPOINTS": connection.endpoints.joined(separator: ","),
            "SHOP_CACERT": connection.certificateAuthority, "SHOP_CERT": connection.certificate,
            "SHOP_KEY": connection.key, "SHOP_USER": connection.user, "SHOP_PASSWORD": connection.password,
            // NIO would start a thread for each core.
            "NIO_SINGLETON_GROUP_LOOP_COUNT": "1",
        ]
        return ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("SHOP_") }
            .merging(own.compactMapValues(\.self)) { $1 }
    }

    /// nil: the command line is not that of a service. Otherwise the process now has the service's name, and ends with
    /// the playground.
    package static func entered(by line: [String]) -> ShopProcess? {
        guard line.count == 5, line[1] == flag, let service = Shop.Service(rawValue: line[2]),
            let parent = pid_t(line[4])
        else { return nil }
        let variables = ProcessInfo.processInfo.environment
        guard let endpoints = variables["SHOP_ENDPOINTS"] else { return nil }
        guard qd_end_with_parent(parent) else { exit(1) }
        if line[0] != service.rawValue {
            // The ledger takes a program's name from the first word of its command line.
            var words = ([service.rawValue] + line.dropFirst()).map { strdup($0) } + [nil]
            execv(OwnExecutable.path, &words)
        }
        var connection = ConnectionOptions(endpoints: [endpoints])
        (connection.user, connection.password) = (variables["SHOP_USER"], variables["SHOP_PASSWORD"])
        (connection.certificate, connection.key) = (variables["SHOP_CERT"], variables["SHOP_KEY"])
        connection.certificateAuthority = variables["SHOP_CACERT"]
        connection.usesTLS = connection.certificateAuthority != nil
        return ShopProcess(service: service, runID: line[3], connection: connection)
    }

    /// Runs until the task is cancelled. Each line of the standard input is a `ClientClock.Pace` of the nodes.
    package func run() async throws {
        var configuration = try connection.configuration()
        // Spread the services over the nodes, so that a fault of one node affects some of them.
        let first = (Shop.Service.allCases.firstIndex(of: service) ?? 0) % max(1, configuration.endpoints.count)
        configuration.endpoints = Array(configuration.endpoints[first...] + configuration.endpoints[..<first])
        configuration.clock = .adjustable()
        startThread(name: "pace") { [clock = configuration.clock] in
            while let line = readLine() {
                if let pace = ClientClock.Pace(line: line) { clock.follow(pace) }
            }
        }
        let client = try EtcdClient(configuration: configuration)
        try await Shop(client: client, runID: runID) { StandardStream.output.say($0) }.run(service)
    }
}
