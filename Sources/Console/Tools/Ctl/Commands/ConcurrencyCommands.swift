import Base
import Client
import QuarterdeckWire

/// `lock` and `elect`: held until ^C, the end of a command, or the loss of the lease.
enum ConcurrencyCommands {
    static let lock = Command(
        use: "lock <lockname> [exec-command arg1 arg2 ...]", short: "Acquires a named lock", flags: [Flag("ttl", .int, "10", "timeout for session")], handlesSignals: true,
        run: { invocation in
            guard let name = invocation.arguments.first else { throw Failure(.badArguments, "lock takes a lock name argument and an optional command to execute") }
            let command = Array(invocation.arguments.dropFirst())
            let session = try await invocation.connect()
            try await withLease(session, ttl: invocation.flags.int("ttl"), lost: "session expired") { lease in
                let lock = LockQueue(name, lease: lease, client: session.client)
                guard let revision = try await invocation.stopped.orEnd(of: { try await lock.waitForTurn() }) else { throw Failure(.error, "context canceled") }
                guard command.isEmpty else {
                    let variables = [("ETCD_LOCK_KEY", lock.key), ("ETCD_LOCK_REV", Array("\(revision.rawValue)".utf8))]
                    // ^C reaches it as well; the lock is held until it ends.
                    return try await invocation.stopped.withoutDeadline {
                        try await ChildCommand.run(command, environment: invocation.environment, added: variables)
                    }
                }
                let held = try await read(session, lock.key)
                if held.kvs.isEmpty { throw Failure(.error, "lock lost on init") }
                try session.printer.print(held)
                session.output.flush()
                await invocation.stopped.wait()
            }
        })

    static let elect = Command(
        use: "elect <election-name> [proposal]", short: "Observes and participates in leader election", flags: [Flag("listen", short: "l", "observation mode")],
        handlesSignals: true,
        run: { invocation in
            let words = invocation.arguments, listens = invocation.flags.bool("listen")
            guard (1...2).contains(words.count) else { throw Failure(.badArguments, "elect takes one election name argument and an optional proposal argument") }
            if words.count == 1, !listens { throw Failure(.badArguments, "no proposal argument but -l not set") }
            if words.count == 2, listens { throw Failure(.badArguments, "proposal given but -l is set") }
            let session = try await invocation.connect()
            if listens { return try await observe(words[0], session, invocation) }
            // etcd's sessions last a minute.
            try await withLease(session, ttl: 60, lost: "elect: session expired") { lease in
                let election = LockQueue(words[0], lease: lease, client: session.client)
                guard try await invocation.stopped.orEnd(of: { try await election.waitForTurn(value: words[1]) }) != nil else { throw Failure(.error, "context canceled") }
                try session.printer.print(try await read(session, election.key))
                session.output.flush()
                await invocation.stopped.wait()
            }
        })

    private static func observe(_ election: [UInt8], _ session: Session, _ invocation: Invocation) async throws {
        try session.configuration.keyGuard?.check(.prefix(Key(election + "/".utf8)))
        _ = try await invocation.stopped.orEnd {
            do {
                for try await leader in session.client.observe(election: election) {
                    var answer = PBRangeResponse()
                    // Who tells it is in no message of an observer, and `simple` does not say it.
                    if session.printer.format != .simple { answer.header = try await read(session, leader.key).header }
                    answer.kvs = [PBKeyValue(leader)]
                    answer.count = 1
                    try session.printer.print(answer)
                    session.output.flush()
                }
            } catch let error as EtcdError { throw Failure(.error, Reason(error).text) }
            throw Failure(.error, "elect: observer lost")
        }
    }

    private static func read(_ session: Session, _ key: [UInt8]) async throws -> PBRangeResponse {
        var request = PBRangeRequest()
        request.key = .init(key)
        return try await session.call(.range, request, PBRangeResponse.self)
    }

    /// What is held goes with its lease, at once and whatever happens: nobody else has to wait for its end.
    private static func withLease(_ session: Session, ttl: Int64, lost: String, _ body: @escaping @Sendable (LeaseID) async throws -> Void) async throws {
        do { try await session.client.withLease(ttlSeconds: ttl, body) } catch EtcdError.leaseExpired { throw Failure(.error, lost) } catch let error as EtcdError {
            throw Failure(Reason(error).isWrongPassword ? .badConnection : .error, Reason(error).text, hint: Reason(error).hint)
        }
    }
}
