import ArgumentParser
import Base
import CQuarterdeckProcesses
import Logging
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import PosixDisk
import QuarterdeckLedger
import QuarterdeckPlatform
import QuarterdeckSystem
import Replica
import Server

/// Runs one node in the foreground until a signal ends it.
enum ServeRunner {
    /// What became of the start. It lives as long as the process: a node that is up when its process is already ending must not be torn down halfway.
    private static let outcome = NIOLockedValueBox<Result<Node, NodeError>?>(nil)

    /// - Returns: the process's exit status.
    /// - Throws: `CommandFailure` with one line (port in use, unreadable directory, data of another cluster).
    static func run(_ options: ServeOptions) throws -> Int32 {
        // Before anything starts a thread.
        let signals = SignalInbox.install()
        DescriptorLimit.raise()
        if options.locksMemory { try MemoryLock.take() }
        let sinks = try options.log.open()
        defer { for sink in sinks { sink.flush(withinSeconds: 1) } }
        let disk = PosixDisk(syncs: options.syncsDisk)
        let console = try options.console.map { try SupervisingConsole($0, options.node, disk) }
        let logger = Logger(label: "quarterdeck") { _ in JSONLogHandler(level: options.log.level, sinks: sinks, format: options.log.format) }
        if let path: String = options.configurationFile {
            let rule: String = "other configuration command line flags and environment variables will be ignored"
            logger.info("loaded server configuration from \(path), \(rule) if provided")
        }
        for warning in options.warnings { logger.warning("\(warning)") }
        let manager = options.console == nil ? ServiceManager() : nil
        let readyPath = ProcessInfo.processInfo.environment[ReadyFile.variable]
        let readiness = console == nil ? Readiness(logger: logger, file: ReadyFile(readyPath)) : nil
        defer { readiness?.noteStopping() }
        let replicaGroup = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        // Lists are made on the clients' loops, so two cores get two of them. A playground's nodes share the cores.
        let leastLoops = console == nil ? min(2, System.coreCount) : 1
        let clientGroup = MultiThreadedEventLoopGroup(numberOfThreads: max(leastLoops, min(4, System.coreCount / 2)))
        let configuration = options.node
        let logWrite: @Sendable (LoggedWrite) -> Void = { logger.log($0) }
        // A playground counts its clients itself, in a proxy.
        let clients =
            console == nil ? ClientMonitor(isPlayground: false, logWrite: options.logsWrites ? logWrite : nil) : nil
        // A console that does not say how things stand is not there any more, and its end is ours.
        if let console, wait(for: console.hasOrdered, or: signals) { return 130 }
        let isRunning = NIOLockedValueBox(false)
        let started = Completion.after {
            var environment = NodeEnvironment(clientGroup: clientGroup, replicaGroup: replicaGroup, logger: logger)
            environment.disk = disk
            environment.clients = clients
            console?.faults.govern(&environment)
            // A playground shows the first election.
            environment.awaitsFirstLeader = console == nil
            if !configuration.listenMetricsURLs.isEmpty {
                environment.metricsGroup = MultiThreadedEventLoopGroup(numberOfThreads: 1)
            }
            environment.observe = { note, _ in
                isRunning.withLockedValue { $0 = true }
                guard case .raft(.leaderChanged(let leader, _)) = note else { return }
                readiness?.noteLeader(isKnown: leader != .none)
            }
            environment.onReady = {
                readiness?.noteReady()
                manager?.tell("READY=1")
            }
            do throws(NodeError) {
                var configuration = configuration
                // With data a member knows its cluster.
                let isNew = !MemberFiles.hasLog(in: configuration.dataDirectory, logDirectory: configuration.logDirectory.isEmpty ? nil : configuration.logDirectory, disk: environment.disk)
                if let discovery = options.discovery, isNew { configuration.initialCluster = try await found(by: discovery, configuration, logger) }
                if let records = options.records, isNew {
                    do throws(CommandFailure) {
                        configuration.initialCluster = try records.members(name: configuration.name, own: configuration.initialAdvertisePeerURLs)
                    } catch { throw .configuration(error.description) }
                    // All members know this one by its record's name, so it does too.
                    configuration.initialAdvertisePeerURLs = configuration.initialCluster.filter { $0.name == configuration.name }.map(\.url)
                    let cluster = configuration.initialCluster.map { "\($0.name)=\($0.url)" }.joined(separator: ",")
                    logger.info("got bootstrap from DNS", metadata: ["cluster": "\(cluster)"])
                }
                let node = try await Node.start(configuration, in: environment)
                outcome.withLockedValue { $0 = .success(node) }
            } catch {
                outcome.withLockedValue { $0 = .failure(error) }
            }
        }
        let isInterrupted = wait(for: started, or: signals)
        // A member that runs may serve clients already, and its start returns within an election timeout.
        if isInterrupted, isRunning.withLockedValue({ $0 }), wait(for: started, or: signals) { return 130 }
        guard let result = outcome.withLockedValue({ $0 }) else { return 130 }
        let node: Node
        switch result {
        case .success(let running): node = running
        case .failure(let error): throw CommandFailure(description: error.description)
        }
        readiness?.noteListening()
        let ended = Completion()
        let failure = NIOLockedValueBox<NodeError?>(nil)
        node.ended.whenSuccess { error in
            failure.withLockedValue { $0 = error }
            ended.complete()
        }
        // The signal may have come with the last step of the start, and comes once.
        if isInterrupted || wait(for: ended, or: signals, or: console?.hasAskedToStop) {
            logger.info("stopping")
            manager?.tell("STOPPING=1")
            let isAlone = console?.hasAskedToStop.isComplete != true
            _ = Completion.after { await node.stop(handingOver: isAlone) }
            // A second signal ends the wait for a clean stop.
            if wait(for: ended, or: signals) { return 130 }
        }
        // A member that was removed ends well, as etcd does: that was the wish.
        if case .removed? = failure.withLockedValue({ $0 }) { return 0 }
        if let error = failure.withLockedValue({ $0 }) { throw CommandFailure(description: error.description) }
        logger.info("stopped")
        return 0
    }

    private static func found(by discovery: DiscoveryOptions, _ configuration: NodeConfiguration, _ logger: Logger) async throws(NodeError) -> [(name: String, url: NodeURL)] {
        let urls = configuration.initialAdvertisePeerURLs.map(\.description)
        let own = urls.map { "\(configuration.name)=\($0)" }.joined(separator: ",")
        do {
            let text = try await Discovery.join(discovery, member: Identifiers.member(peerURLs: urls, token: discovery.token), own: own, logger: logger)
            logger.info("discovery joined cluster successfully", metadata: ["cluster": "\(text)"])
            return try NodeConfiguration.parseInitialCluster(text)
        } catch let error as NodeError { throw error } catch { throw .configuration("\(error)") }
    }

    /// True when a signal to end, or the order to stop, came first.
    private static func wait(for completion: Completion, or signals: SignalInbox, or order: Completion? = nil) -> Bool {
        var descriptors = [signals.descriptor, completion.descriptor] + (order.map { [$0.descriptor] } ?? [])
        while !completion.isComplete {
            _ = qd_wait(&descriptors, Int32(descriptors.count), 1_000_000_000)
            if order?.isComplete == true { return true }
            if signals.take().contains(where: \.asksToEnd) { return true }
        }
        return false
    }
}

/// What a node's process knows of the console that started it.
private struct SupervisingConsole {
    /// Here, at the seams of the node, the console's faults act.
    let faults: NodeFaults
    /// The first order has come: how links, disk and clock are from the start.
    let hasOrdered = Completion()
    let hasAskedToStop = Completion()

    /// - Throws: `ExitCode` when the console has ended already.
    init(_ console: pid_t, _ configuration: NodeConfiguration, _ disk: PosixDisk) throws {
        guard Supervision.bind(to: console) else { throw ExitCode(137) }
        let urls = configuration.initialAdvertisePeerURLs.map(\.description)
        let faults = NodeFaults(member: Identifiers.member(peerURLs: urls, token: configuration.initialClusterToken), disk: disk)
        self.faults = faults
        Supervision.obey { [hasOrdered, hasAskedToStop] order in
            if let plan = order.plan { faults.obey(plan) }
            if order.stops == true, !hasAskedToStop.isComplete { hasAskedToStop.complete() }
            if !hasOrdered.isComplete { hasOrdered.complete() }
        }
    }
}
