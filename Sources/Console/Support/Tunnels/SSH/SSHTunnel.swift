import Client
import NIOCore
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem

/// A reason for people why an address behind a tunnel cannot be reached.
struct TunnelFault: Error, CustomStringConvertible {
    var description: String
}

/// The way to the members through one node. Starts ssh again after it has ended, with growing delays.
///
/// Each address gets a socket file in a folder that only this user may enter. ssh leads connections there on to the address, as the node sees it.
final class SSHTunnel: ConnectionRoute, @unchecked Sendable {
    // @unchecked: everything that changes is under the lock, which is never held across a wait.

    private enum Phase {
        case open(SSHSession)
        /// nil: an attempt is being made.
        case lost(reason: String, next: ContinuousClock.Instant?)
    }

    private static let firstDelay = Duration.milliseconds(250)
    private static let longestDelay = Duration.seconds(30)
    /// ssh reports a refused connection just before it closes our end.
    private static let refusalLasts = Duration.seconds(2)

    private let node: TunnelAddress.SSHNode
    private let folder: String
    /// Opens one further tunnel at a time.
    private let queue: DispatchQueue
    private let lock = ThreadLock()
    private var phase: Phase
    /// Of the current ssh.
    private var entrances: [Endpoint.Address: String] = [:]
    private var refusals: [(reason: String, at: ContinuousClock.Instant)] = []
    /// ssh's socket for orders. Each run has another one, since a run that was killed leaves its own.
    private var control: String
    /// Confined to the thread that keeps the tunnel.
    private var attemptCount = 0
    private var entranceCount = 0
    private var isKept = false

    /// Starts ssh, and no thread. The first `session.ask` notices whether it has arrived.
    /// - Parameter asks: whether ssh may ask the person something.
    init(_ node: TunnelAddress.SSHNode, asks: Bool) throws(CommandFailure) {
        self.node = node
        folder = try SSHTunnel.makeFolder()
        queue = DispatchQueue(label: "tunnels to \(node.host)")
        control = folder + "/0"
        session = try SSHSession(node, control: control, asks: asks)
        phase = .open(session)
    }

    /// For questions to the node before the tunnel is used.
    let session: SSHSession

    /// False while ssh is being started again.
    var isOpen: Bool {
        keep()
        return !hasLost()
    }

    /// Runs a command on the node through the first connection, or through a new one after that has ended.
    var command: [String] {
        let options = ["ControlMaster=no", "BatchMode=yes", "ClearAllForwardings=yes", "RemoteCommand=none", "LogLevel=ERROR"]
        return ["ssh", "-S", folder + "/0", "-a", "-x"] + options.flatMap { ["-o", $0] } + SSHSession.target(node)
    }

    /// Removed when this process ends, also after SIGKILL.
    private static func makeFolder() throws(CommandFailure) -> String {
        // The system limits a socket's path to about 100 bytes, and ssh adds 17 for a moment.
        let parent = temporaryFolder().utf8.count <= 50 ? temporaryFolder() : "/tmp"
        var template = Array((parent + "/quarterdeck-ssh-XXXXXX").utf8CString)
        guard mkdtemp(&template) != nil else {
            throw CommandFailure(
                description: "cannot make a directory in \(parent): \(String(cString: strerror(errno)).lowercased())")
        }
        let path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        LeftOvers.removeAtEnd(path)
        return path
    }

    // MARK: Connections

    func entrance(to address: Endpoint.Address, on loop: any EventLoop) -> EventLoopFuture<Endpoint.Address> {
        keep()
        let known = lock.withLock { () -> Result<String?, TunnelFault> in
            look()
            if case .lost = phase { return .failure(TunnelFault(description: loss)) }
            return .success(entrances[address])
        }
        switch known {
        case .failure(let fault): return loop.makeFailedFuture(fault)
        case .success(let path?): return loop.makeSucceededFuture(.unix(path: path))
        case .success(.none): break
        }
        let promise = loop.makePromise(of: Endpoint.Address.self)
        queue.async { promise.completeWith(Result<Endpoint.Address, any Error> { .unix(path: try self.open(address)) }) }
        return promise.futureResult
    }

    /// Tells ssh to listen at a new socket file. Blocks for some milliseconds.
    private func open(_ address: Endpoint.Address) throws -> String {
        let (known, control, number) = lock.withLock { () -> (String?, String, Int) in
            entranceCount += 1
            return (entrances[address], self.control, entranceCount)
        }
        if let known { return known }
        let path = folder + "/t\(number)", target = SSHTunnel.place(address)
        // Without the person's configuration: ssh would open the tunnels that are listed there, too.
        let answer = try TunnelProcess.run(["ssh", "-F", "none", "-S", control, "-O", "forward", "-L", "\(path):\(target)", "quarterdeck"], seconds: 10)
        guard answer.status == 0 else {
            let reason = answer.errors.split(whereSeparator: \.isNewline).last.map(String.init) ?? "status \(answer.status)"
            throw TunnelFault(description: "ssh to \(node.host) opens no tunnel to \(target): \(reason)")
        }
        return lock.withLock {
            if control == self.control { entrances[address] = path }
            return path
        }
    }

    func fault(on address: Endpoint.Address, mayBeRefusal: Bool) -> String? {
        lock.withLock {
            look()
            if case .lost = phase { return loss }
            let now = ContinuousClock.now
            refusals.removeAll { now - $0.at > SSHTunnel.refusalLasts }
            guard mayBeRefusal, let last = refusals.last else { return nil }
            return SSHTunnel.explained(Set(refusals.map(\.reason)).count == 1 ? last.reason : nil, address, node.host)
        }
    }

    private static func place(_ address: Endpoint.Address) -> String {
        switch address {
        case .tcp(let host, let port): host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        case .unix(let path): path
        }
    }

    /// - Parameter reason: ssh's, which does not name the address. nil: several connections failed at the same time, for different reasons.
    static func explained(_ reason: String?, _ address: Endpoint.Address, _ host: String) -> String {
        let place = place(address)
        guard let reason else { return "the tunnel works, but \(host) does not reach \(place)" }
        // The beginning makes it a refusal for `isConnectionRefused`.
        if reason.contains("Connection refused") {
            return "connection refused (the tunnel works; nothing listens at \(place), seen from \(host))"
        }
        if reason.contains("administratively prohibited") { return "sshd on \(host) forbids tunnels: set AllowTcpForwarding yes there" }
        return "the tunnel works, but \(host) does not reach \(place): \(reason.replacing("connect failed: ", with: "").lowercased())"
    }

    // MARK: Keeping it. The lock is held.

    private var loss: String {
        guard case .lost(let reason, let next) = phase else { return "" }
        let words = "\(SSHSession.words(node.host)) is interrupted: \(reason)"
        guard let next, next > .now else { return words + "; connecting again" }
        return words + "; next attempt in \(max(1, (next - .now).components.seconds)) s"
    }

    /// Takes in what ssh has said, and notices its end.
    private func look() {
        guard case .open(let session) = phase else { return }
        let lasts = session.look()
        for line in session.takeNews() {
            // channel 2: open failed: connect failed: Connection refused
            if let range = line.firstRange(of: "open failed: ") { refusals = Array((refusals + [(reason: String(line[range.upperBound...]), at: ContinuousClock.now)]).suffix(50)) }
        }
        guard !lasts else { return }
        phase = .lost(reason: session.reason ?? "ssh has ended", next: nil)
        entrances = [:]
    }

    /// Watches ssh in a thread of its own from now on. Not before the first connection: a command may still have to block signals in all threads.
    private func keep() {
        if lock.withLock({ exchange(&isKept, with: true) }) { return }
        startThread { [self] in
            var session = session
            while true {
                waitForNews(session)
                guard hasLost() else { continue }
                session.end()
                session = reconnect()
            }
        }
    }

    private func hasLost() -> Bool {
        lock.withLock {
            look()
            if case .lost = phase { return true }
            return false
        }
    }

    private func waitForNews(_ session: SSHSession) {
        var waits = lock.withLock { session.descriptors }.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        // Somebody else may have taken the news, or seen the end.
        _ = poll(&waits, nfds_t(waits.count), 250)
    }

    /// Tries until it succeeds.
    private func reconnect() -> SSHSession {
        var delay = SSHTunnel.firstDelay
        while true {
            let next = ContinuousClock.now + delay
            lock.withLock { if case .lost(let reason, _) = phase { phase = .lost(reason: reason, next: next) } }
            sleepThread(seconds: delay / .seconds(1))
            delay = min(delay * 2, SSHTunnel.longestDelay)
            attemptCount += 1
            let control = folder + "/\(attemptCount)"
            do throws(CommandFailure) {
                // Nobody sees a question now.
                let session = try SSHSession(node, control: control, asks: false)
                _ = try session.ask("")
                lock.withLock {
                    self.control = control
                    refusals = []
                    phase = .open(session)
                }
                return session
            } catch {
                let reason = error.description.replacing(SSHSession.words(node.host) + ": ", with: "")
                lock.withLock { phase = .lost(reason: reason, next: nil) }
            }
        }
    }
}
