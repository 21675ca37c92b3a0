import Client

/// A sample application on etcd. Each service runs in a process of its own, with one `Shop` and one client.
///
/// The services write only keys that have the ID of their run in the name, and each of these keys has a lease. So they
/// never overwrite or delete a key of another program, and their keys disappear after them.
package struct Shop: Sendable {
    package enum Service: String, CaseIterable, Sendable {
        case mailer, checkout, catalog
        case firstScheduler = "scheduler-1"
        case secondScheduler = "scheduler-2"
    }

    /// The log line of a service that has registered.
    package static let readyLine = "ready"

    let client: EtcdClient
    /// The same for all services that were started together.
    let runID: String
    let log: @Sendable (String) -> Void

    /// It follows the playground's slow motion, and so do the client's time limits and leases.
    var clock: ClientClock { client.configuration.clock }

    package init(client: EtcdClient, runID: String, log: @escaping @Sendable (String) -> Void) {
        self.client = client
        self.runID = runID
        self.log = log
    }

    /// Runs until the task is cancelled.
    package func run(_ service: Service) async throws {
        let entry = "/shop/services/\(service.rawValue)/\(runID)"
        let address = #"{"host":"\#(service.rawValue).shop.example","port":8080}"#
        switch service {
        case .checkout: try await registered(entry, address, while: checkout)
        case .catalog: try await registered(entry, address, while: catalog)
        case .firstScheduler, .secondScheduler:
            try await registered(entry, address) { await scheduler(named: service.rawValue) }
        case .mailer: await mailer(entry, address)
        }
    }

    /// Lists a service while it works. If the lease of its entry expires, `register` gets a new one.
    private func registered(_ entry: String, _ address: String, while work: @escaping @Sendable () async throws -> Void)
        async throws
    {
        try await client.register(entry, address, ttlSeconds: 5) {
            log(Self.readyLine)
            try await work()
        }
    }

    /// Repeats `work` after errors, such as those of a cluster without a quorum. Returns when the task is cancelled.
    func retrying(_ job: String, _ work: () async throws -> Void) async {
        var lastFailure: (text: String, at: Duration)?
        while !Task.isCancelled {
            do { return try await work() } catch {
                if Task.isCancelled { return }
                // An error that lasts is logged once, and retried less often.
                let now: Duration = clock.uptime
                let isLasting = lastFailure.map { $0.text == "\(error)" && now - $0.at < .seconds(10) } ?? false
                if !isLasting { log("\(job) failed, and will be retried: \(error)") }
                lastFailure = ("\(error)", now)
                try? await clock.sleep(for: .milliseconds(isLasting ? 1_000 : 100))
            }
        }
    }
}
