import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import enum Server.DescriptorLimit
import Synchronization

/// Polls all named clusters while their page is open, and prepares the session when the console switches to one of them.
///
/// Each cluster has its own task, so that a dead or slow one does not delay the others.
package final class NamedClusterMonitor: Sendable {
    private struct State {
        var clusters: [NamedCluster] = []
        var followers: [ChildTask<Void>] = []
        /// Increases with each `watch` command. Results of earlier rounds are dropped.
        var round = 0
        var opened: OpenedCluster?
        /// Read at the first poll.
        var memory: TroubleMemory?
    }

    /// The polling period of a cluster. Each poll takes three small requests to each member.
    private static let periodMilliseconds: Int64 = 5_000
    /// Between two attempts to open a tunnel.
    private static let tunnelPauseMilliseconds = 30_000

    /// A separate mailbox, since it stays in use when the console leaves a cluster.
    package let mailbox = Mailbox()
    private let book: ClusterBook
    private let lookMilliseconds: Int64
    private let tasks = TaskTree.started()
    private let state = Mutex(State())

    /// - Parameter lookMilliseconds: the longest time for deciding the claims of a cluster before its row is updated.
    package init(_ book: ClusterBook = ClusterBook(), lookMilliseconds: Int64 = 5_000) {
        self.book = book
        self.lookMilliseconds = lookMilliseconds
    }

    package func open(_ id: RequestID, _ name: String, _ password: Secret?) {
        tasks.add { await self.open(id, name, password?.revealed) }
    }

    // MARK: Polling

    /// Reads the files again, and starts or stops polling.
    package func watch(_ isWatched: Bool) {
        let round = state.withLock { state in
            for follower in state.followers { follower.cancel() }
            state.followers = []
            state.round += 1
            return state.round
        }
        // Each member takes a connection.
        if isWatched { DescriptorLimit.raise() }
        tasks.add { [self] in
            let pages: [ClusterBook.Page]
            do { pages = try book.pages() } catch { return mailbox.post(.clusters(.unreadable("\(error)"))) }
            state.withLock { state in
                guard state.round == round else { return }
                let former = state.clusters
                state.clusters = pages.map { page in
                    var cluster = NamedCluster(page)
                    let known = former.first { $0.name == page.name && $0.endpoints == cluster.endpoints }
                    (cluster.sight, cluster.silence, cluster.troubleSince) = (known?.sight, known?.silence, known?.troubleSince)
                    return cluster
                }
                mailbox.post(.clusters(.list(state.clusters)))
                guard isWatched else { return }
                state.followers = pages.compactMap { page in
                    guard case .success(let file) = page.content else { return nil }
                    return tasks.start { await self.follow(page.name, file, round) }
                }
            }
        }
    }

    private func follow(_ name: String, _ file: ClusterFile, _ round: Int) async {
        while file.endpoints.contains(where: ConnectionOptions.isTunnel) {
            do {
                try await file.connection(password: nil).openTunnelInBackground()
                break
            } catch {
                // The node may come back.
                update(name, round) { $0.silence = ClusterSilence(since: $0.silence?.since ?? Clock.now(), reason: "\(error)") }
                do { try await Clock.sleep(for: .milliseconds(Self.tunnelPauseMilliseconds)) } catch { return }
            }
        }
        var probe: ClusterProbe
        do { probe = try ClusterProbe(file, name: name, password: nil) } catch { return update(name, round) { $0.fault = "\(error)" } }
        var unusedCommand = file.user == nil ? nil : file.passwordCommand
        var passwordFailure: String?
        while !Task.isCancelled {
            // Try without a login first: many clusters answer everything, and the command may ask the person for input.
            var view = await probe.look(within: lookMilliseconds, canLogIn: unusedCommand != nil)
            if probe.lacksRights, let command = unusedCommand.take() {
                do {
                    let password = try await PasswordCommand.run(command)
                    let other = try ClusterProbe(file, name: name, password: password)
                    await probe.close()
                    probe = other
                } catch { passwordFailure = "\(error)" }
                view = await probe.look(within: lookMilliseconds)
            }
            if let passwordFailure, case .success(var sight) = view {
                sight.refusal = sight.refusal.map { _ in passwordFailure }
                view = .success(sight)
            }
            update(name, round) { cluster in
                switch view {
                case .success(let sight): (cluster.sight, cluster.silence) = (sight, nil)
                case .failure(let silence): cluster.silence = ClusterSilence(since: cluster.silence?.since ?? Clock.now(), reason: silence.reason)
                }
            }
            // Wait until the console's thread has taken the last update.
            await mailbox.room()
            try? await Clock.sleep(for: .milliseconds(Self.periodMilliseconds), tolerance: .milliseconds(500))
        }
        await probe.close()
    }

    private func update(_ name: String, _ round: Int, _ change: (inout NamedCluster) -> Void) {
        state.withLock { state in
            guard state.round == round, let index = state.clusters.firstIndex(where: { $0.name == name }) else { return }
            change(&state.clusters[index])
            if let health = state.clusters[index].health {
                var memory = state.memory.take() ?? TroubleMemory()
                state.clusters[index].troubleSince = memory.note(health, of: name, at: Clock.now())
                memory.save()
                state.memory = memory
            }
            mailbox.post(.clusters(.list(state.clusters)))
        }
    }

    // MARK: Opening

    private func open(_ id: RequestID, _ name: String, _ password: String?) async {
        do {
            guard let file = try book.cluster(named: name) else { throw book.unknown(name) }
            var password = password
            if password == nil, file.user != nil, let command = file.passwordCommand { password = try await PasswordCommand.run(command) }
            let connection = try file.connection(password: password)
            try await connection.openTunnelInBackground()
            let opened = try OpenedCluster(file.state(named: name), connection, alerts: file.alerts, logs: file.logs)
            state.withLock { $0.opened = opened }
            mailbox.post(.finished(CommandResult(request: id, outcome: .done(revision: nil, detail: nil))))
        } catch {
            mailbox.post(.finished(CommandResult(request: id, outcome: .failed(errorText(error)))))
        }
    }

    /// The cluster to which the console has to switch now.
    package func takeOpened() -> OpenedCluster? { state.withLock { $0.opened.take() } }
}

extension ClusterFile {
    /// The state of the cluster before the first answer.
    package func state(named name: String) -> ClusterState {
        var state = ClusterState(name: name, kind: .attached, mode: openingMode(named: name))
        state.colour = colour
        return state
    }
}

/// A session with a cluster, ready for a console. It connects when it is started.
package struct OpenedCluster: Sendable {
    package let cluster: ClusterState
    package let mailbox: Mailbox
    package let runner: ClusterSession

    /// - Throws: `CommandFailure` if the endpoints or TLS files cannot be used.
    package init(_ cluster: ClusterState, _ connection: ConnectionOptions, alerts: AlertSettings = AlertSettings(), logs: [LogSource] = [], recording: RecordingFolder? = nil)
        throws
    {
        self.cluster = cluster
        mailbox = Mailbox()
        runner = try ClusterSession(cluster: cluster, connection: connection, host: nil, mailbox: mailbox, alerts: alerts, logSources: logs, recording: recording)
    }
}

/// The sessions that the console has left, until they have ended.
package final class EndingSessions: Sendable {
    private struct State {
        var last = 0
        var ending: [Int: (runner: any CommandRunner, task: ChildTask<Void>)] = [:]
    }

    private let tasks = TaskTree.started()
    private let state = Mutex(State())

    package init() {}

    /// Ends a session in the background.
    package func leave(_ runner: any CommandRunner) {
        state.withLock { state in
            state.last += 1
            let number = state.last
            let task = tasks.start {
                await runner.finishWrites()
                await runner.stop()
                self.state.withLock { _ = $0.ending.removeValue(forKey: number) }
            }
            state.ending[number] = (runner, task)
        }
    }

    package func ended() async { for (_, task) in state.withLock({ Array($0.ending.values) }) { await task.ended() } }

    package func abandon() { for (runner, _) in state.withLock({ Array($0.ending.values) }) { runner.abandon() } }
}
