import Base
import Client
import QuarterdeckWire

/// `alarm`, `compaction`, `defrag`, `move-leader` and `downgrade`.
enum MaintenanceCommands {
    static let alarm = Command(
        use: "alarm <subcommand>", short: "Alarm related commands",
        subcommands: [
            Command(use: "disarm", short: "Disarms all alarms") { try await alarms($0, "disarm", .deactivate) },
            Command(use: "list", short: "Lists all alarms") { try await alarms($0, "list", .get) },
        ])

    private static func alarms(_ invocation: Invocation, _ name: String, _ action: PBAlarmRequest.AlarmAction) async throws {
        guard invocation.arguments.isEmpty else { throw Failure(.badArguments, "alarm \(name) command accepts no arguments") }
        let session = try await invocation.connect()
        var answer = try await session.call(.alarm, PBAlarmRequest(), PBAlarmResponse.self)
        if action == .deactivate {
            // One by one, since a request names one. The answer has those that are gone.
            let armed = answer.alarms
            answer = PBAlarmResponse()
            for alarm in armed {
                var request = PBAlarmRequest()
                (request.action, request.memberID, request.alarm) = (action, alarm.memberID, alarm.alarm)
                answer.alarms += try await session.call(.alarm, request, PBAlarmResponse.self).alarms
            }
        }
        try session.printer.print(answer)
    }

    static let compaction = Command(
        use: "compaction [options] <revision>", short: "Compacts the event history in etcd",
        flags: [Flag("physical", "'true' to wait for compaction to physically remove all old revisions")],
        run: { invocation in
            guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "compaction command needs 1 argument") }
            var request = PBCompactionRequest()
            request.revision = try GoNumber.signed(invocation.text(0), base: 10).get { Failure(.error, $0) }
            request.physical = invocation.flags.bool("physical")
            let session = try await invocation.connect()
            _ = try await session.call(.compact, request, PBCompactionResponse.self)
            session.output.line("compacted revision \(request.revision)")
        })

    static let defragment = Command(
        use: "defrag", short: "Defragments the storage of the etcd members with given endpoints",
        flags: [Flag("data-dir", .string, "Optional. If present, defragments a data directory not in use by etcd.")], sharedFlags: [EndpointCommands.clusterFlag],
        run: { invocation in
            let directory = invocation.flags.text("data-dir")
            if !directory.isEmpty {
                invocation.output.complain("Use `etcdutl defrag` instead. The --data-dir is going to be decomissioned in v3.6.\n")
                return try StoredFiles.rewrite(directory, invocation.output)
            }
            let session = try await invocation.connect()
            var hasFailed = false
            for endpoint in try await EndpointCommands.endpoints(session) {
                do {
                    _ = try await session.call(.defragment, PBDefragmentRequest(), PBDefragmentResponse.self, on: session.client(for: endpoint))
                    session.output.line("Finished defragmenting etcd member[\(endpoint)]")
                } catch let failure as Failure {
                    if let hint = failure.hint { session.output.hint(hint) }
                    session.output.complain("Failed to defragment etcd member[\(endpoint)] (\(failure.message ?? ""))")
                    hasFailed = true
                }
            }
            if hasFailed { throw Failure(.error, nil) }
        })

    static let moveLeader = Command(use: "move-leader <transferee-member-id>", short: "Transfers leadership to another etcd cluster member.") { invocation in
        guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "move-leader command needs 1 argument") }
        var request = PBMoveLeaderRequest()
        request.targetID = try GoNumber.unsigned(invocation.text(0), base: 16).get { Failure(.badArguments, $0) }
        let session = try await invocation.connect()
        for endpoint in session.endpoints {
            let client = try session.client(for: endpoint)
            let status = try await session.call(.status, PBStatusRequest(), PBStatusResponse.self, on: client)
            guard status.header.memberID == status.leader else { continue }
            let answer = try await session.call(.moveLeader, request, PBMoveLeaderResponse.self, on: client)
            return try session.printer.only(answer) {
                session.output.line("Leadership transferred from \(String(status.leader, radix: 16)) to \(String(request.targetID, radix: 16))")
            }
        }
        throw Failure(.badArguments, "no leader endpoint given at [\(session.endpoints.joined(separator: " "))]", hint: "name all members in --endpoints")
    }

    static let downgrade = Command(
        use: "downgrade <TARGET_VERSION>", short: "Downgrade related commands",
        subcommands: [
            Command(use: "validate <TARGET_VERSION>", short: "Validate downgrade capability before starting downgrade") { try await downgradeStep($0, "validate", .validate) },
            Command(use: "enable <TARGET_VERSION>", short: "Start a downgrade action to cluster") { try await downgradeStep($0, "enable", .enable) },
            Command(use: "cancel", short: "Cancel the ongoing downgrade action to cluster") { try await downgradeStep($0, "cancel", .cancel) },
        ], isAddition: true)

    private static func downgradeStep(_ invocation: Invocation, _ name: String, _ action: PBDowngradeRequest.DowngradeAction) async throws {
        var request = PBDowngradeRequest()
        request.action = action
        if action != .cancel {
            if invocation.arguments.isEmpty { throw Failure(.badArguments, "TARGET_VERSION not provided") }
            if invocation.arguments.count > 1 { throw Failure(.badArguments, "too many arguments") }
            request.version = invocation.text(0)
            if request.version.isEmpty { throw Failure(.badArguments, "target version not provided") }
        }
        let session = try await invocation.connect()
        let answer = try await session.call(.downgrade, request, PBDowngradeResponse.self)
        try session.printer.only(answer) { session.output.line("Downgrade \(name) success, cluster version \(answer.version)") }
    }
}
