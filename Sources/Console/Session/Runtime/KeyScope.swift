import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// The keys that the console's user may read. At first all, until a read is refused. Then the permissions that the
/// servers report, or else the keys that were found by trying.
final class KeyScope: Sendable {
    private struct State {
        var access: KeyAccess
        /// The last value that was sent to the console.
        var reported: KeyAccess
        var tried: [KeyRange] = []
        var learning: ChildTask<KeyAccess>?
        var onChange: @Sendable (KeyAccess) -> Void = { _ in }
    }

    /// For a user who may not read all keys, each poll adds entries to etcd's log.
    private static let pollInterval = Duration.seconds(10)

    private let client: EtcdClient
    private let tasks: TaskTree
    /// All keys, or those of `--prefix`.
    private let widest: KeyAccess
    private let state: Mutex<State>

    init(client: EtcdClient, in tasks: TaskTree) {
        self.client = client
        self.tasks = tasks
        widest = KeyAccess.all.limited(to: client.configuration.keyGuard?.prefix)
        state = Mutex(State(access: widest, reported: widest))
    }

    var prefix: Key? { widest.prefix }

    /// - Parameter listener: called after each change, on any thread.
    func onChange(_ listener: @escaping @Sendable (KeyAccess) -> Void) { state.withLock { $0.onChange = listener } }

    /// As the screen has it. `onChange` reports each change of this.
    var reported: KeyAccess { state.withLock { $0.reported } }
    var access: KeyAccess { state.withLock { $0.access } }

    /// A client without a name has no separate permissions.
    var mayBeLimited: Bool { client.configuration.user != nil || client.configuration.tls?.certificateFile != nil }

    /// Assumes again that everything is readable, since permissions may have been granted.
    func forget() { state.withLock { $0.access = widest } }

    /// Finds the readable part now.
    func refresh() {
        if mayBeLimited || reported != widest { tasks.add { _ = try? await self.learn(insteadOf: self.access) } }
    }

    /// Starts again for another user.
    func startAnew() {
        let call = state.withLock { state -> (@Sendable (KeyAccess) -> Void)? in
            (state.access, state.tried) = (widest, [])
            defer { state.reported = widest }
            return state.reported == widest ? nil : state.onChange
        }
        call?(widest)
    }

    /// Reads many keys within the readable part. If that turns out to be wrong, finds the right part and repeats the
    /// read once.
    func within<Result: Sendable>(_ read: @Sendable (KeyAccess) async throws -> Result) async throws -> Result {
        let access = access
        do {
            return try await read(access)
        } catch let error as EtcdError where error.isService(.permissionDenied) {
            let now = try await learn(insteadOf: access)
            guard now != access else { throw error }
            return try await read(now)
        }
    }

    /// Finds the readable part after `refused` turned out to be wrong.
    @discardableResult
    func learn(insteadOf refused: KeyAccess) async throws -> KeyAccess {
        let task = state.withLock { state -> ChildTask<KeyAccess>? in
            if state.access != refused { return nil }
            if let learning = state.learning { return learning }
            let task = tasks.start { try await self.learned(.awaiting { try await self.ask().limited(to: self.prefix) }) }
            state.learning = task
            return task
        }
        guard let task else { return access }
        return try await task.value
    }

    /// Finds the readable part again and again, until the task is cancelled. No server reports a changed role.
    func poll() async {
        while (try? await Clock.sleep(for: Self.pollInterval)) != nil {
            // The observer reports a cluster that does not respond, and the last result stays until then.
            if mayBeLimited, access.isCertain { _ = try? await learn(insteadOf: access) }
        }
    }

    private func learned(_ answer: Result<KeyAccess, any Error>) throws -> KeyAccess {
        let call = state.withLock { state -> (@Sendable (KeyAccess) -> Void)? in
            state.learning = nil
            guard case .success(let access) = answer else { return nil }
            state.access = access
            defer { state.reported = access }
            return state.reported == access ? nil : state.onChange
        }
        let access = try answer.get()
        call?(access)
        return access
    }

    private func ask() async throws -> KeyAccess {
        if try await mayRead(.prefix(prefix ?? Key([]))) { return .all }
        let tried = state.withLock { $0.tried }
        guard let user = client.configuration.user else { return KeyAccess(tried, isCertain: false) }
        do {
            let permissions = try await client.permissions(ofAll: client.roles(of: user))
            return KeyAccess(permissions.filter { $0.kind != .write }.map(\.range))
        } catch let error as EtcdError where error.isService(.permissionDenied) {
            return KeyAccess(tried, isCertain: false)
        }
    }

    /// Any member can answer this, even without a leader. It checks the permission before the revision, so it does
    /// not walk over the keys.
    private func mayRead(_ range: KeyRange) async throws -> Bool {
        do {
            _ = try await client.range(
                RangeQuery(range, limit: 1, revision: Revision(.max), isSerializable: true, keysOnly: true))
            return true
        } catch let error as EtcdError where error.isService(.futureRev) {
            return true
        } catch let error as EtcdError where error.isService(.permissionDenied) {
            return false
        }
    }

    /// Tries a key or prefix that the person named, since the servers do not report the permissions. Returns false if
    /// it is not readable, either.
    func tryReading(_ key: Key) async throws -> Bool {
        for range in [KeyRange.prefix(key), .single(key)] where try await mayRead(range) {
            let (access, call) = state.withLock { state in
                state.tried.append(range)
                state.access = KeyAccess(
                    state.access == widest ? state.tried : state.access.keys.intervals.map(\.range) + [range],
                    isCertain: false
                ).limited(to: prefix)
                state.reported = state.access
                return (state.access, state.onChange)
            }
            call(access)
            return true
        }
        return false
    }
}

extension EtcdClient {
    func permissions(ofAll roles: [String]) async throws -> [Permission] {
        try await roles.concurrentMap(width: 16) { try await self.permissions(of: $0) }.flatMap(\.self)
    }
}
