import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// What `quarterdeck run stop web` and the like say to the process that runs the services.
package struct ControlOrder: Hashable, Codable, Sendable {
    package enum Verb: String, CaseIterable, Codable, Sendable {
        case start, stop, restart
        case stopAll = "stop-all"
        case restartAll = "restart-all"
        case list, status

        package var takesNames: Bool { [.start, .stop, .restart].contains(self) }
        package var changes: Bool { ![.list, .status].contains(self) }
    }

    package var verb: Verb
    package var names: [String]

    package init(_ verb: Verb, _ names: [String] = []) {
        self.verb = verb
        self.names = names
    }
}

package struct ControlAnswer: Hashable, Codable, Sendable {
    /// Why nothing was done.
    package var problem: String?
    /// All services, when it was done.
    package var services: [ServiceGroup.Condition] = []
}

/// Where the services of a Procfile take orders: a socket in a folder that only this user can open.
package enum ControlSocket {
    /// One line of JSON each way.
    static let limitBytes = 1 << 20

    /// - Parameter procfile: the same file gives the same place, whatever the way to it.
    package static func path(for procfile: String) -> String {
        let path = URL(fileURLWithPath: procfile).resolvingSymlinksInPath().path
        // FNV-1a: only to have a short name for a long path.
        let hash = path.utf8.reduce(0xcbf2_9ce4_8422_2325 as UInt64) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
        let digits = String(hash, radix: 16)
        return Paths.state() + "/run/" + String(repeating: "0", count: 16 - digits.count) + digits
    }

    /// - Throws: `FileFailure` when nobody listens there.
    package static func ask(_ order: ControlOrder, at path: String) throws -> ControlAnswer {
        let socket = try open(path) { connect($0, $1, $2) }
        defer { close(socket) }
        guard put(try JSONEncoder().encode(order) + [10], to: socket), let answer = line(from: socket) else {
            throw CommandFailure(description: "the process that runs the services ended before it answered")
        }
        return try JSONDecoder().decode(ControlAnswer.self, from: answer)
    }

    static func open(_ path: String, _ use: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Int32) throws(FileFailure) -> Int32 {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let bytes = Array(path.utf8)
        let fits = withUnsafeMutableBytes(of: &address.sun_path) { room in
            guard bytes.count < room.count else { return false }
            room.copyBytes(from: bytes)
            return true
        }
        guard fits else { throw FileFailure(path: path, number: ENAMETOOLONG) }
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { throw FileFailure(path: path, number: errno) }
        let result = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { use(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size)) }
        }
        guard result == 0 else {
            let number = errno
            close(descriptor)
            throw FileFailure(path: path, number: number)
        }
        return descriptor
    }

    static func put(_ bytes: Data, to socket: Int32) -> Bool {
        var rest = bytes
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { send(socket, $0.baseAddress!, $0.count, Int32(MSG_NOSIGNAL)) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return false }
            rest = rest.dropFirst(count)
        }
        return true
    }

    /// nil: the other end has gone, is too slow, or does not end its line.
    static func line(from socket: Int32) -> Data? {
        var line = Data(), piece = [UInt8](repeating: 0, count: 16 << 10)
        while line.count < limitBytes {
            let count = recv(socket, &piece, piece.count, 0)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return nil }
            line += piece[..<count]
            if line.last == 10 { return line }
        }
        return nil
    }
}

/// Takes orders until it is closed.
package final class ControlServer: Sendable {
    /// Another process runs the services of the same file.
    package struct Taken: Error {}

    /// Of orders that wait at the same time.
    private static let limit = 16

    private let path: String
    private let listener: Int32
    /// Locked as long as this process lives.
    private let lock: Int32
    private let group: ServiceGroup
    private let open = Mutex(0)
    /// Held by a thread while its order changes something.
    private let turn = ThreadLock()

    /// - Throws: `Taken`, or why there can be no socket.
    package init(_ group: ServiceGroup, at path: String) throws {
        self.path = path
        self.group = group
        let folder = path.parentFolder
        try Paths.makePrivateDirectory(folder)
        // It may have been there, with other rights.
        guard chmod(folder, 0o700) == 0 else { throw FileFailure(path: folder, number: errno) }
        lock = Glibc.open(path + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else { throw FileFailure(path: path + ".lock", number: errno) }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            close(lock)
            throw Taken()
        }
        // Of one that was killed.
        unlink(path)
        do { listener = try ControlSocket.open(path) { bind($0, $1, $2) } } catch {
            close(lock)
            throw error
        }
        listen(listener, 16)
        startThread { self.accept() }
    }

    /// Before the process ends. Threads of orders may still be there.
    package func end() {
        unlink(path)
        shutdown(listener, Int32(SHUT_RDWR))
    }

    private func accept() {
        while true {
            let socket = Glibc.accept(listener, nil, nil)
            if socket < 0 {
                if errno == EINTR || errno == ECONNABORTED { continue }
                return
            }
            _ = fcntl(socket, F_SETFD, FD_CLOEXEC)
            let isWelcome = open.withLock { open in
                guard open < ControlServer.limit else { return false }
                open += 1
                return true
            }
            guard isWelcome else {
                close(socket)
                continue
            }
            startThread {
                self.serve(socket)
                close(socket)
                self.open.withLock { $0 -= 1 }
            }
        }
    }

    private func serve(_ socket: Int32) {
        var patience = timeval(tv_sec: 5, tv_usec: 0)
        setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &patience, socklen_t(MemoryLayout<timeval>.size))
        setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &patience, socklen_t(MemoryLayout<timeval>.size))
        guard let line = ControlSocket.line(from: socket) else { return }
        let answer: ControlAnswer
        if let order = try? JSONDecoder().decode(ControlOrder.self, from: line) {
            answer = obey(order)
        } else {
            answer = ControlAnswer(problem: "this order is not known: the services run under another version of quarterdeck")
        }
        if let bytes = try? JSONEncoder().encode(answer) { _ = ControlSocket.put(bytes + [10], to: socket) }
    }

    private func obey(_ order: ControlOrder) -> ControlAnswer {
        let all = group.services.map(\.name)
        if let stranger = order.names.first(where: { !all.contains($0) }) {
            return ControlAnswer(problem: "there is no service \(stranger): \(all.joined(separator: ", "))")
        }
        if order.verb.changes {
            // One after the other, as they come; this thread is the order's own, and may wait.
            turn.lock()
            defer { turn.unlock() }
            let chosen = order.verb.takesNames ? all.indices.filter { order.names.contains(all[$0]) } : Array(all.indices)
            blocking { [group] in
                switch order.verb {
                case .start: await group.start(chosen)
                case .stop, .stopAll: await group.stop(chosen)
                case .restart, .restartAll: await group.restart(chosen)
                case .list, .status: break
                }
            }
        }
        return ControlAnswer(services: group.conditions)
    }
}
