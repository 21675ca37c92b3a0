import Base
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem
import Synchronization

/// The data directory of one start of a playground. It has the directory's lock, and keeps its layout's file current.
/// Before `begin` it only undoes an interrupted restore, so a refused start changes nothing else.
package final class PlaygroundDirectory: Sendable {
    private struct State {
        /// The directory itself, with an exclusive `flock`.
        var lock: Int32?
        var layout: PlaygroundLayout?
        var isSeeded = false
        var snapshot: String?
        var isWanted = false
    }

    /// The data of a seeding that did not finish are moved to this folder, since a client may have written to them.
    package static let unfinishedFolder = "unfinished"

    /// nil: the data are temporary.
    package let path: String?
    /// nil: the playground is new.
    package let kept: KeptCluster?
    /// The nodes have data from a seeding that failed or was interrupted.
    package let isUnfinished: Bool
    /// The last run ended during a restore, and the nodes have their earlier data again.
    package let hasUndoneRestore: Bool
    private let state: Mutex<State>

    /// - Throws: `NodeHostError` with one line.
    package init(_ path: String?, basePort: Int?) throws {
        self.path = path
        guard let path, access(path, F_OK) == 0 || errno == EACCES else {
            (kept, isUnfinished, hasUndoneRestore) = (nil, false, false)
            state = Mutex(State())
            return
        }
        let lock = try Self.lock(path)
        do {
            let replaced = ReplacedData(in: path)
            hasUndoneRestore = replaced.isPending
            try replaced.putBack()
            let numbers = Self.numbersWithData(in: path)
            let recorded = numbers.isEmpty ? nil : try PlaygroundLayout.read(in: path)
            isUnfinished = recorded?.seeding == true
            kept =
                numbers.isEmpty || isUnfinished
                ? nil : try KeptCluster(in: path, numbers: numbers, recorded: recorded, basePort: basePort)
        } catch {
            close(lock)
            throw error
        }
        state = Mutex(State(lock: lock))
    }

    deinit { release() }

    private static func numbersWithData(in path: String) -> [Int] {
        PlaygroundLayout.numbers.filter { access("\(path)/n\($0)/member", F_OK) == 0 || errno == EACCES }
    }

    private static func lock(_ path: String) throws -> Int32 {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw NodeHostError("--data-dir: \(FileFailure(path: path, number: errno))") }
        // On a file system without such locks, each node still locks its own folder.
        guard flock(descriptor, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK else { return descriptor }
        close(descriptor)
        throw inUse(path)
    }

    private static func inUse(_ path: String) -> NodeHostError {
        NodeHostError("another playground runs on \(Paths.abbreviated(path)): end it, or choose another --data-dir")
    }

    func release() {
        guard let lock = state.withLock({ $0.lock.take() }) else { return }
        // A child process may still have a copy of the descriptor.
        flock(lock, LOCK_UN)
        close(lock)
    }

    // MARK: The start

    /// The playground begins with the keys of `--from`. Its data count only after `finishSeeding`.
    package func expectSeed(snapshot: String?) { state.withLock { ($0.isSeeded, $0.snapshot) = (true, snapshot) } }

    /// Records the layout, before the first node starts. The directory exists.
    /// - Throws: `NodeHostError` with one line.
    func begin(_ options: PlaygroundOptions, nodes: [PlaygroundLayout.Node]) throws {
        var layout =
            kept?.layout
            ?? PlaygroundLayout(engine: options.engine, size: nodes.count, nodes: nodes, tls: false, auth: false)
        (layout.engine, layout.tls, layout.auth) = (options.engine, options.usesTLS, options.usesAuth)
        layout.admitsWithoutCertificate = options.admitsWithoutCertificate ? true : nil
        // The data of an unfinished seeding stay in the directory, but no node serves them.
        layout.isPrivate = options.isPrivate ? true : nil
        let flags: [String] = options.etcdFlags.lastingArguments
        layout.etcdFlags = flags.isEmpty ? nil : flags
        let (isSeeded, snapshot, isLocked) = state.withLock { ($0.isSeeded, $0.snapshot, $0.lock != nil) }
        layout.seeding = isSeeded
        // The restore reports a snapshot that cannot be read.
        if options.engine == .etcd, let snapshot, let former = try? StoredMembers(database: snapshot) {
            layout.formerMembers = former.members.keys.sorted().map(\.description)
        }
        state.withLock { $0.layout = layout }
        guard let path else { return }
        if !isLocked {
            let lock = try Self.lock(path)
            state.withLock { $0.lock = lock }
            guard Self.numbersWithData(in: path).isEmpty else { throw Self.inUse(path) }
        }
        if kept == nil { try Self.refuseForeignFiles(in: path, restores: snapshot != nil) }
        if isUnfinished { try setAsideUnfinished(in: path) }
        if layout != (try? PlaygroundLayout.read(in: path)) { try layout.write(in: path) }
    }

    /// A playground replaces its layout's file, and a restore or a second seeding removes whole folders of nodes.
    /// - Parameter restores: the start removes even a plain file that has a node's name.
    private static func refuseForeignFiles(in path: String, restores: Bool) throws {
        // The layout is written first, so the rest is from an earlier start.
        guard (try? PlaygroundLayout.read(in: path)) == nil else { return }
        func exists(_ name: String) -> Bool { access(path.joined(path: name), F_OK) == 0 }
        func isUsed(_ name: String) -> Bool {
            let content = try? FileManager.default.contentsOfDirectory(atPath: path.joined(path: name))
            // An interrupted start of an earlier version has left only the node's lock.
            return content?.contains { $0 != "LOCK" } ?? (restores && exists(name))
        }
        let nodes = PlaygroundLayout.numbers.map { "n\($0)" }
        let others = [PlaygroundLayout.fileName] + nodes.flatMap { [$0 + ".old", unfinishedFolder + "/" + $0] }
        let foreign = nodes.filter(isUsed) + others.filter(exists)
        guard !foreign.isEmpty else { return }
        throw NodeHostError(
            "\(Paths.abbreviated(path)) has no playground, and a new one could replace these files: "
                + "\(foreign.joined(separator: ", ")). Move them away, or choose another --data-dir")
    }

    private func setAsideUnfinished(in path: String) throws {
        let folder = path.joined(path: Self.unfinishedFolder)
        do { try Paths.makePrivateDirectory(folder) } catch { throw NodeHostError("--data-dir: \(error)") }
        for name in PlaygroundLayout.numbers.map({ "/n\($0)" }) {
            try? FileManager.default.removeItem(atPath: folder + name)
            guard rename(path + name, folder + name) == 0 || errno == ENOENT else {
                throw NodeHostError("--data-dir: \(FileFailure(path: path + name, number: errno))")
            }
        }
    }

    /// Records the nodes after a change.
    /// - Throws: `NodeHostError` with one line.
    func record(_ nodes: [HostedNode]) throws {
        let layout = state.withLock { state in
            // An interrupted restore brings the earlier IDs back.
            let joined = Set((state.layout?.nodes ?? []).filter { $0.joined == true }.map(\.name))
            state.layout?.nodes = nodes.sorted { $0.name < $1.name }.map { node in
                PlaygroundLayout.Node(
                    number: Int(node.name.dropFirst()) ?? 0, port: node.clientPort, peerPort: node.peerPort,
                    joined: node.hasJoined || joined.contains(node.name) ? true : nil)
            }
            return state.layout
        }
        if let path { try layout?.write(in: path) }
    }

    /// - Throws: `NodeHostError` with one line.
    package func finishSeeding() throws {
        let layout = state.withLock { state in
            state.layout?.seeding = false
            return state.layout
        }
        if let path { try layout?.write(in: path) }
    }

    // MARK: Keeping temporary data

    /// Whether the user wants to keep temporary data. The nodes then stop cleanly, and their files stay for `keep`.
    package var isWanted: Bool {
        get { state.withLock(\.isWanted) }
        set { state.withLock { $0.isWanted = newValue } }
    }

    /// Moves the data of stopped nodes out of their temporary directory.
    /// - Returns: their new directory, and the reason if that is still among the temporary files.
    /// - Throws: `NodeHostError` with one line.
    package func keep(_ temporary: String) throws -> (path: String, obstacle: String?) {
        try requireData(in: temporary)
        // The old name is removed when this process ends.
        let rescued = temporary + "-kept"
        guard rename(temporary, rescued) == 0 else {
            throw NodeHostError("\(FileFailure(path: temporary, number: errno))")
        }
        let lasting = PlaygroundLayout.numbers.map { "n\($0)" } + ["credentials"]
        for name in try FileManager.default.contentsOfDirectory(atPath: rescued) where !lasting.contains(name) {
            if name == CtlProgram.folderName { CtlProgram.removeLinks(in: rescued) }
            unlink(rescued.joined(path: name))
        }
        // The file may say that only the owner is admitted, so the data must not open without it.
        try state.withLock(\.layout)?.write(in: rescued)
        do { return (try Self.moveToState(rescued), nil) } catch { return (rescued, "\(error)") }
    }

    /// A cleaner may have removed the files while the nodes ran. A node that has restarted since has made new ones.
    /// - Throws: `NodeHostError` with one line.
    package func requireData(in directory: String) throws {
        let nodes: [PlaygroundLayout.Node] = state.withLock(\.layout)?.nodes ?? []
        let whole: Int = nodes.count { node in
            let folder: String = directory.joined(path: node.name)
            let log: String = folder + (StoredMembers.isOfEtcd(folder) ? "/member/wal" : "/member/log")
            return (try? StoredMembers(node: folder)) != nil
                && (try? FileManager.default.contentsOfDirectory(atPath: log))?.isEmpty == false
        }
        guard whole <= nodes.count / 2 else { return }
        throw NodeHostError(
            "another program has removed or damaged the nodes' files in \(Paths.abbreviated(directory)): "
                + "\(whole) of \(nodes.count) nodes still have theirs")
    }

    private static func moveToState(_ source: String) throws -> String {
        try Paths.makePrivateDirectory(Paths.state())
        var number = 1
        var target: String { Paths.state().joined(path: "playground-\(number)") }
        while mkdir(target, 0o700) != 0 {
            guard errno == EEXIST else { throw FileFailure(path: target, number: errno) }
            number += 1
        }
        if rename(source, target) == 0 { return target }
        // The source is on another file system.
        do {
            for name in try FileManager.default.contentsOfDirectory(atPath: source) {
                try FileManager.default.copyItem(atPath: source.joined(path: name), toPath: target.joined(path: name))
            }
        } catch {
            try? FileManager.default.removeItem(atPath: target)
            throw NodeHostError("they could not be copied to \(Paths.abbreviated(target))")
        }
        // The copy must be on the disk before the original goes.
        sync()
        try? FileManager.default.removeItem(atPath: source)
        return target
    }
}
