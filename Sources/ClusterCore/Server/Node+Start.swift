import Base
import LMDBBackend
import Logging
import NIOConcurrencyHelpers
import NIOCore
import Raft
import Replica
import Store

// The start of a node: open its files, connect the parts, listen, and run.
extension Node {
    /// Loads the files and starts to listen. Returns when clients and peers can connect; does not wait for a leader.
    /// Calls wait until the member is ready (`ReplicaStatus.isReady`).
    public static func start(_ configuration: NodeConfiguration, in environment: NodeEnvironment)
        async throws(NodeError) -> Node
    {
        do {
            return try await make(configuration, environment)
        } catch let error as NodeError {
            throw error
        } catch {
            throw .stopped("\(error)")
        }
    }

    private static func make(_ configuration: NodeConfiguration, _ environment: NodeEnvironment) async throws -> Node {
        let ending = NodeEnding()
        let member = try await OpenedMember(configuration, in: environment, ending: ending)
        let driver = try makeDriver(member, ending: ending, in: environment)
        let awaitsLeader = member.isFounding && environment.awaitsFirstLeader
        var listeners: [ClientListener] = []
        do {
            for (url, tls) in member.tls.peers {
                try await driver.outlets.peers.listen(at: member.ports.port(at: url), tls: tls)
            }
            if !awaitsLeader { listeners = try await listenForClients(of: member, driver: driver, in: environment) }
        } catch {
            try? await driver.loop.flatSubmit { driver.outlets.peers.close(abruptly: true) }.get()
            environment.interruptDisk()
            driver.outlets.threads.stop(abandoning: true)
            for store in member.metrics.openStores { _ = store.closeFile(timeoutSeconds: 0) }
            member.ports.removeFiles()
            throw error
        }
        let node = Node(member, driver: driver, listeners: listeners, in: environment)
        ending.connect(to: node)
        try await node.run(member, clock: environment.clock)
        if awaitsLeader { try await node.listenAfterFirstLeader(member, in: environment) }
        member.logger.info(
            "serving",
            metadata: [
                "id": "\(member.identity.member)", "cluster": "\(member.identity.cluster)",
                "clients": "\(member.configuration.listenClientURLs.map(\.description))",
                "peers": "\(member.configuration.listenPeerURLs.map(\.description))", "new": "\(member.files.isNew)",
            ])
        return node
    }

    private static func makeDriver(_ member: OpenedMember, ending: NodeEnding, in environment: NodeEnvironment) throws
        -> ReplicaDriver
    {
        let (identity, files) = (member.identity, member.files)
        var generator = SeededGenerator(seed: environment.seed)
        let incarnation = UInt32(truncatingIfNeeded: generator.next())
        let replica = Replica(
            id: identity.member, cluster: identity.cluster, options: identity.options, state: files.state,
            restart: files.restart, backend: files.backend, reader: try files.backend.makeReader(),
            incarnation: incarnation, generator: generator.split("\(identity.member)"), now: environment.clock.now())
        let life = generator.next() | 1
        let mailbox = ReplicaMailbox(loop: environment.replicaGroup.next())
        let threads = MemberThreads(member, mailbox: mailbox, ending: ending, in: environment)
        let peers = PeerTransport(
            identity: identity, loop: mailbox.loop, links: environment.links,
            generator: generator.split("links \(identity.member)"), metrics: member.metrics, logger: member.logger,
            dialer: member.tls.dialer, intake: snapshotIntake(member, on: threads.backend, mailbox: mailbox),
            post: { events in mailbox.fill { $0.events.append(contentsOf: events) } })
        peers.slowMotion = environment.slowMotion
        let snapshots = SnapshotSender(
            identity: identity, loop: mailbox.loop, links: environment.links,
            generator: generator.split("snapshots \(identity.member)"), metrics: member.metrics, logger: member.logger,
            dialer: member.tls.dialer, finished: { mailbox.post(.snapshotSent(to: $0, succeeded: $1)) })
        let outlets = ReplicaDriver.Outlets(
            threads: threads, peers: peers, snapshots: snapshots, ending: ending, observe: environment.observe,
            onReady: environment.onReady)
        let driver = ReplicaDriver(
            member, replica: replica, mailbox: mailbox, outlets: outlets, in: environment, life: life)
        peers.note = { [weak driver] in driver?.note($0) }
        peers.memberList = { [weak driver] in driver?.knownMembers ?? [] }
        peers.ownRights = { [weak driver] in driver?.reportedRightsVersion }
        peers.recordRights = { [weak driver] in driver?.recordRights($0, of: $1) }
        return driver
    }

    /// Each snapshot from a leader goes into a store file with a new number.
    private static func snapshotIntake(_ member: OpenedMember, on thread: BackendThread, mailbox: ReplicaMailbox)
        -> SnapshotIntakeFactory
    {
        let (identity, succession, logger) = (member.identity, member.succession, member.logger)
        return { channel, peer in
            SnapshotIntake(
                channel: channel, identity: identity, peer: peer, onBackendThread: { thread.submit(.run($0)) },
                logger: logger, makeBackend: succession.begin,
                completed: { received, answer in
                    guard let driver = mailbox.driver else {
                        received.discard()
                        return answer(false)
                    }
                    driver.install(received, answer: answer)
                })
        }
    }

    /// Opens all client ports, or none.
    private static func listenForClients(
        of member: OpenedMember, driver: ReplicaDriver, in environment: NodeEnvironment
    ) async throws -> [ClientListener] {
        let isSplit = !member.tls.httpClients.isEmpty
        let surfaces: [([NodePorts.Port], ClientSurface)] = [
            (member.tls.clients, isSplit ? .calls : .all), (member.tls.httpClients, .http),
            (member.tls.metrics, .metrics),
        ]
        var listeners: [ClientListener] = []
        do {
            for (served, surface) in surfaces {
                // A port for metrics also reports the calls of the ports before it.
                let counting = surface == .all ? [] : listeners
                let group =
                    surface == .metrics ? environment.metricsGroup ?? environment.clientGroup : environment.clientGroup
                for (url, tls) in served {
                    let listener = try await ClientListener.start(
                        at: member.ports.port(at: url), port: driver, group: group, tls: tls,
                        bounds: member.configuration.clientBounds, budget: member.budget, auth: member.auth,
                        surface: surface, access: member.configuration.http, counting: counting,
                        clients: environment.clients, logger: member.logger)
                    listeners.append(listener)
                }
            }
        } catch {
            for listener in listeners { try? await listener.abort().get() }
            throw error
        }
        return listeners
    }

    private func listenAfterFirstLeader(_ member: OpenedMember, in environment: NodeEnvironment) async throws {
        _ = await wait(upTo: identity.options.raft.electionTimeout) { [own = identity.member] driver in
            driver.leader != .none && driver.knownMembers.contains { $0.id == own && !$0.name.isEmpty }
        }
        do {
            await adopt(try await Self.listenForClients(of: member, driver: driver, in: environment))
        } catch {
            await kill()
            throw error
        }
    }
}
