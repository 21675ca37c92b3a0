import Base
import Client
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckWire
import Synchronization

/// `make-mirror`: copies all keys to another cluster, and then every change, for as long as it runs.
enum MirrorCommand {
    static let command = Command(
        use: "make-mirror [options] <destination>", short: "Makes a mirror at the destination etcd cluster",
        flags: [
            Flag("prefix", .string, "Key-value prefix to mirror"),
            Flag("dest-prefix", .string, "destination prefix to mirror a prefix to a different prefix in the destination cluster"),
            Flag("no-dest-prefix", "mirror key-values to the root of the destination cluster"),
            Flag("dest-cert", .string, "Identify secure client using this TLS certificate file for the destination cluster"),
            Flag("dest-key", .string, "Identify secure client using this TLS key file"),
            Flag("dest-cacert", .string, "Verify certificates of TLS enabled secure servers using this CA bundle"),
            Flag("dest-insecure-transport", .bool, "true", "Disable transport security for client connections"),
            Flag("dest-user", .string, "Destination username[:password] for authentication (prompt if password is not supplied)"),
            Flag("dest-password", .string, "Destination password for authentication (if this option is used, --user option shouldn't include password)"),
            Flag("rev", .int64, "Specify the kv revision to start to mirror", isAddition: true),
            Flag("max-txn-ops", .uint, "128", "Maximum number of operations permitted in a transaction during syncing updates.", isAddition: true),
            Flag("no-leases", "Make leased keys permanent in the destination cluster", isAddition: true),
        ],
        run: { invocation in
            guard invocation.arguments.count == 1 else { throw Failure(.badArguments, "make-mirror takes one destination argument") }
            let flags = invocation.flags
            let destination = try destination(invocation)
            let session = try await invocation.connect()
            if flags.bool("no-dest-prefix"), !flags.bytes("dest-prefix").isEmpty {
                throw Failure(.badArguments, "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one")
            }
            let prefix = flags.bytes("prefix")
            let target = flags.bool("no-dest-prefix") ? [] : flags.bytes("dest-prefix").isEmpty ? prefix : flags.bytes("dest-prefix")
            try session.configuration.keyGuard?.check(.prefix(Key(prefix)))
            try destination.configuration.keyGuard?.check(.prefix(Key(target)))
            let mirror = Mirror(
                source: session.client, destination: destination, prefix: prefix, target: target,
                mostOperations: Int(clamping: max(1, flags.unsigned("max-txn-ops"))),
                leases: flags.bool("no-leases") ? nil : MirrorLeases(source: session.client, destination: destination))
            let ticker = DispatchSource.makeTimerSource()
            ticker.schedule(deadline: .now() + 30, repeating: 30)
            ticker.setEventHandler {
                session.output.line("\(mirror.total)")
                session.output.flush()
            }
            ticker.activate()
            defer { ticker.cancel() }
            do { try await mirror.run(from: Revision(flags.int("rev"))) } catch {
                if let failure = error as? Failure { throw failure }
                let text = if case EtcdError.compacted = error { ServiceError.compacted.message } else { Reason(error).text }
                throw Failure(.error, text, hint: Reason(error).hint)
            }
        })

    private static func destination(_ invocation: Invocation) throws(Failure) -> EtcdClient {
        let flags = invocation.flags
        let word: String = invocation.text(0)
        var named: ClientConfiguration?
        if word.hasPrefix("@") || (try? ClusterBook().names())?.contains(word) == true {
            try invocation.requireWritable(invocation.settings(), cluster: word)
            named = try invocation.namedCluster(word, prefix: "dest-")
        }
        do throws(EtcdError) {
            var configuration = if let named { named } else { ClientConfiguration(endpoints: [try Endpoint(word)]) }
            func path(_ name: String) -> String? { flags.text(name).isEmpty ? nil : flags.text(name) }
            let login: (user: String, password: String)?
            do throws(Failure) {
                configuration.tls = try Invocation.tls(
                    certificate: path("dest-cert"), key: path("dest-key"), authority: path("dest-cacert"), serverName: "", isWanted: !flags.bool("dest-insecure-transport"),
                    skipsVerification: false, configuration.endpoints)
                login = try invocation.login(user: flags.text("dest-user"), password: flags.text("dest-password"), prompt: "Destination Password: ")
            } catch { throw .configuration(error.message ?? "") }
            configuration.tls = named?.tls ?? configuration.tls
            if let login { (configuration.user, configuration.password) = (login.user, login.password) }
            configuration.dialTimeout = flags.duration("dial-timeout")
            return try EtcdClient(configuration: configuration)
        } catch { throw Failure(.badArguments, "\(error)") }
    }
}

/// One direction, from one cluster into another.
private final class Mirror: Sendable {
    let source: EtcdClient
    let destination: EtcdClient
    let prefix: [UInt8]
    /// Stands in place of `prefix` there.
    let target: [UInt8]
    let mostOperations: Int
    /// nil: all keys become permanent.
    private let leases: MirrorLeases?
    private let count = Mutex(0)

    init(
        source: EtcdClient, destination: EtcdClient, prefix: [UInt8], target: [UInt8], mostOperations: Int,
        leases: MirrorLeases?
    ) {
        self.leases = leases
        (self.source, self.destination, self.prefix, self.target, self.mostOperations) = (source, destination, prefix, target, mostOperations)
    }

    /// Changes that are there.
    var total: Int { count.withLock { $0 } }

    /// Returns never, and throws when it cannot go on.
    /// - Parameter start: the first change to take; 0: what there is, and then what changes.
    func run(from start: Revision) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.follow(from: start) }
            if let leases { group.addTask { try await leases.requireNoLoss() } }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func follow(from start: Revision) async throws {
        let copiesAll = start <= Revision(1)
        if !copiesAll { try await leases?.resume() }
        var history = try await MirrorSource(source, prefix: prefix, at: copiesAll ? nil : Revision(start.rawValue - 1))
        var writer = MirrorDestination(destination)
        func commit(_ operations: inout [PBRequestOp]) async throws {
            if operations.isEmpty { return }
            try await writer.commit(operations)
            count.withLock { $0 += operations.count }
            operations.removeAll()
        }
        if copiesAll {
            for try await page in source.pages(RangeQuery(.prefix(Key(prefix)), revision: history.revision)) {
                for kv in page.kvs {
                    var operations = [try await put(kv)]
                    try await commit(&operations)
                }
            }
        }
        var query = WatchQuery(.prefix(Key(prefix)), wantsProgress: true)
        query.startRevision = Revision(history.revision.rawValue + 1)
        query.reportsAcceptance = true
        for try await batch in source.watch(query) {
            try await history.receive(batch)
            var operations: [PBRequestOp] = [], revision = Revision.zero
            for event in batch.events {
                // What was one step there is one here, as far as a transaction holds it.
                if event.kv.modRevision != revision || operations.count >= mostOperations { try await commit(&operations) }
                revision = event.kv.modRevision
                var operation = PBRequestOp()
                if event.kind == .put {
                    operation = try await put(event.kv)
                } else {
                    operation.requestDeleteRange.key = .init(moved(event.kv.key))
                }
                operations.append(operation)
            }
            try await commit(&operations)
        }
    }

    private func put(_ kv: KeyValue) async throws -> PBRequestOp {
        var operation = PBRequestOp()
        operation.requestPut.key = .init(moved(kv.key))
        operation.requestPut.value = .init(kv.value)
        operation.requestPut.lease = try await leases?.copy(of: kv.lease).rawValue ?? 0
        return operation
    }

    private func moved(_ key: [UInt8]) -> [UInt8] { target + key.dropFirst(prefix.count) }
}
