import Base
import Client
import QuarterdeckWire

enum LeaseCommands {
    static let command = Command(use: "lease <subcommand>", short: "Lease related commands", subcommands: [grant, revoke, timeToLive, list, keepAlive])

    private static let grant = Command(use: "grant <ttl>", short: "Creates leases") { invocation in
        guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "lease grant command needs TTL argument") }
        var request = PBLeaseGrantRequest()
        request.ttl = try GoNumber.signed(invocation.text(0), base: 10).get {
            Failure(.badArguments, "bad TTL (\($0))")
        }
        let session = try await invocation.connect()
        try session.printer.print(try await session.call(.leaseGrant, request, PBLeaseGrantResponse.self) { "failed to grant lease (\($0))" })
    }

    private static let revoke = Command(use: "revoke <leaseID>", short: "Revokes leases") { invocation in
        guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "lease revoke command needs 1 argument") }
        var request = PBLeaseRevokeRequest()
        request.id = try id(invocation)
        let session = try await invocation.connect()
        if let keyGuard = session.configuration.keyGuard {
            // Its keys end with it.
            let keys: [[UInt8]] = try await session.client.lease(LeaseID(request.id), withKeys: true).keys
            do { for key in keys { try keyGuard.check(.single(Key(key))) } } catch {
                throw Failure(.error, "failed to revoke lease (\(error), and the lease has other keys)")
            }
        }
        let answer = try await session.call(.leaseRevoke, request, PBLeaseRevokeResponse.self) { "failed to revoke lease (\($0))" }
        try session.printer.done(answer, answer.header, "lease \(Printer.id(request.id)) revoked")
    }

    private static let timeToLive = Command(
        use: "timetolive <leaseID> [options]", short: "Get lease information", flags: [Flag("keys", "Get keys attached to this lease")],
        run: { invocation in
            guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "lease timetolive command needs lease ID as argument") }
            var request = PBLeaseTimeToLiveRequest()
            request.id = try id(invocation)
            request.keys = invocation.flags.bool("keys")
            let session = try await invocation.connect()
            var answer = try await session.call(
                .leaseTimeToLive, request, PBLeaseTimeToLiveResponse.self, status: .badConnection)
            answer.keys.removeAll { !$0.starts(with: session.configuration.keyGuard?.prefix.bytes ?? []) }
            try session.printer.print(answer, showsKeys: request.keys)
        })

    private static let list = Command(use: "list", short: "List all active leases") { invocation in
        let session = try await invocation.connect()
        try session.printer.print(try await session.call(.leaseLeases, PBLeaseLeasesRequest(), PBLeaseLeasesResponse.self, status: .badConnection))
    }

    private static let keepAlive = Command(
        use: "keep-alive [options] <leaseID>", short: "Keeps leases alive (renew)",
        flags: [Flag("once", "Resets the keep-alive time to its original value and cobrautl.Exits immediately")],
        run: { invocation in
            guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "lease keep-alive command needs lease ID as argument") }
            let lease = LeaseID(try id(invocation))
            let session = try await invocation.connect(), output = session.output
            func show(_ renewal: LeaseRenewal) throws {
                var answer = PBLeaseKeepAliveResponse()
                answer.header = PBResponseHeader(renewal.header)
                answer.id = renewal.id.rawValue
                answer.ttl = renewal.ttlSeconds
                try session.printer.print(answer)
                output.flush()
            }
            do {
                if invocation.flags.bool("once") { return try show(try await session.client.keepLeaseAliveOnce(lease, options: CallOptions(timeout: session.timeout))) }
                for try await renewal in session.client.renewLease(lease) { try show(renewal) }
            } catch EtcdError.leaseExpired {
                if invocation.flags.bool("once") { throw Failure(.badConnection, ServiceError.leaseNotFound.message) }
                if session.printer.format == .simple { output.line("lease \(Printer.id(lease.rawValue)) expired or revoked.") }
            } catch let failure as Failure { throw failure } catch {
                let reason = Reason(error)
                throw Failure(.badConnection, reason.text, hint: reason.hint)
            }
        })

    private static func id(_ invocation: Invocation) throws(Failure) -> Int64 {
        try GoNumber.signed(invocation.text(0), base: 16).get {
            Failure(.badArguments, "bad lease ID arg (\($0)), expecting ID in Hex")
        }
    }
}
