import Base
import Client
import QuarterdeckSystem
import QuarterdeckWire

enum EndpointCommands {
    static let clusterFlag = Flag("cluster", "use all endpoints from the cluster member list")

    static let command = Command(use: "endpoint <subcommand>", short: "Endpoint related commands", sharedFlags: [clusterFlag], subcommands: [health, status, hashKV])

    /// Those of the flags, or of all members.
    static func endpoints(_ session: Session) async throws -> [String] {
        guard session.settings.bool("cluster") else { return session.endpoints }
        var request = PBMemberListRequest()
        request.linearizable = true
        let answer = try await session.call(.memberList, request, PBMemberListResponse.self) { "failed to fetch endpoints from etcd cluster member list: \($0)" }
        return answer.members.flatMap(\.clientUrls)
    }

    private static let health = Command(use: "health", short: "Checks the healthiness of endpoints specified in `--endpoints` flag") { invocation in
        let session = try await invocation.connect()
        let endpoints = try await endpoints(session)
        // All at once: a dead one takes its whole time.
        let clients = try endpoints.map(session.client(for:))
        let answers = await clients.concurrentMap(width: clients.count) { await examine($0, session) }
        try session.printer.print(zip(endpoints, answers).map { EndpointAnswer(endpoint: $0, answer: $1) })
        if answers.contains(where: { !$0.error.isEmpty }) { throw Failure(.error, "unhealthy cluster") }
    }

    /// Well is who can read through a quorum, and has no alarm.
    private static func examine(_ client: EtcdClient, _ session: Session) async -> Health {
        let start = ContinuousClock.now
        var health = Health(isHealthy: true, took: .zero)
        var request = PBRangeRequest()
        request.key = .init((session.configuration.keyGuard?.prefix.bytes ?? []) + "health".utf8)
        do { _ = try await session.call(.range, request, PBRangeResponse.self, on: client) } catch {
            let text = (error as? Failure)?.message ?? "\(error)"
            // Without a permission, the cluster has agreed that there is none.
            if text != ServiceError.permissionDenied.message { health = Health(isHealthy: false, took: .zero, error: text) }
        }
        health.took = TimeSpan(ContinuousClock.now - start)
        guard health.isHealthy else { return health }
        do {
            let alarms = try await session.call(.alarm, PBAlarmRequest(), PBAlarmResponse.self, on: client).alarms
            let names: [PBAlarmType: String] = [.nospace: "NOSPACE ", .corrupt: "CORRUPT "]
            if !alarms.isEmpty { (health.isHealthy, health.error) = (false, "Active Alarm(s): " + alarms.map { names[$0.alarm] ?? "UNKNOWN " }.joined()) }
        } catch { (health.isHealthy, health.error) = (false, "Unable to fetch the alarm list") }
        return health
    }

    private static let status = Command(
        use: "status", short: "Prints out the status of endpoints specified in `--endpoints` flag",
        long: """
            When --write-out is set to simple, this command prints out comma-separated status lists for each endpoint.
            The items in the lists are endpoint, ID, version, db size, is leader, is learner, raft term, raft index, raft applied index, errors.

            """,
        run: { invocation in
            let session = try await invocation.connect()
            let (answers, failure) = try await each(session, "status") { try await session.call(.status, PBStatusRequest(), PBStatusResponse.self, on: $0) }
            try session.printer.print(answers)
            if failure != nil { throw Failure(.error, nil) }
        })

    private static let hashKV = Command(
        use: "hashkv", short: "Prints the KV history hash for each endpoint in --endpoints",
        sharedFlags: [Flag("rev", .int64, "maximum revision to hash (default: all revisions)")],
        run: { invocation in
            var request = PBHashKVRequest()
            request.revision = invocation.flags.int("rev")
            let session = try await invocation.connect()
            let (answers, failure) = try await each(session, "hash") { [request] in try await session.call(.hashKV, request, PBHashKVResponse.self, on: $0) }
            try session.printer.print(answers)
            if let failure { throw failure }
        })

    /// Asks one endpoint after the other, and says who does not answer.
    private static func each<Answer: Sendable>(_ session: Session, _ what: String, _ ask: (EtcdClient) async throws -> Answer) async throws -> ([EndpointAnswer<Answer>], Failure?)
    {
        var answers: [EndpointAnswer<Answer>] = [], last: Failure?
        for endpoint in try await endpoints(session) {
            do { answers.append(EndpointAnswer(endpoint: endpoint, answer: try await ask(session.client(for: endpoint)))) } catch let failure as Failure {
                if let hint = failure.hint { session.output.hint(hint) }
                session.output.complain("Failed to get the \(what) of endpoint \(endpoint) (\(failure.message ?? ""))")
                last = Failure(code: 1, failure.message)
            }
        }
        return (answers, last)
    }
}
