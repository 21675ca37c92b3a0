import NIOCore
import QuarterdeckPlatform
import QuarterdeckSystem

/// One `kubectl port-forward` to a port of a pod. It starts when a connection needs it, with growing delays.
final class PortForward: @unchecked Sendable {
    // @unchecked: everything that changes is under the lock, which is never held across a wait.

    /// The longest pause after a kubectl that opened no tunnel, and after one that did. kubectl ends at each refused
    /// connection, so the second also delays the news of a member's return.
    private static let longestPause: (closed: Duration, opened: Duration) = (.seconds(30), .seconds(5))

    private let command: [String]
    private let pod: String
    private let podPort: Int
    /// Starts one kubectl at a time.
    private let queue: DispatchQueue
    private let lock = ThreadLock()
    private var process: TunnelProcess?
    private var localPort: Int?
    /// The end of kubectl's standard error.
    private var errors: [UInt8] = []
    /// The starts that have followed each other closely.
    private var starts: Int = 0
    private var nextAttempt = ContinuousClock.now

    init(context: String, namespace: String, pod: String, port: Int) {
        command =
            Kubectl.command(context: context)
            + ["port-forward", "--namespace=\(namespace)", "--address=127.0.0.1", "pod/" + pod, ":\(port)"]
        self.pod = pod
        podPort = port
        queue = DispatchQueue(label: "tunnel to \(pod)")
    }

    /// The port of 127.0.0.1 that leads to the pod.
    func port(on loop: any EventLoop) -> EventLoopFuture<Int> {
        let known = lock.withLock {
            look()
            return localPort
        }
        if let known { return loop.makeSucceededFuture(known) }
        let promise = loop.makePromise(of: Int.self)
        queue.async { promise.completeWith(Result { try self.start() }) }
        return promise.futureResult
    }

    /// See `ConnectionRoute.fault`.
    func fault(mayBeRefusal: Bool) -> String? {
        lock.withLock {
            look()
            return (mayBeRefusal ? refusal : nil) ?? (process == nil && !errors.isEmpty ? interruption : nil)
        }
    }

    /// A refusal by the kubelet or the API server says nothing about etcd. The lock is held.
    private var refusal: String? {
        let isRefused: Bool = text.split(whereSeparator: \.isNewline).contains { line in
            line.contains("error forwarding port \(podPort) ") && line.lowercased().contains("connection refused")
        }
        return isRefused ? "connection refused (the tunnel works; nothing listens at port \(podPort) in \(pod))" : nil
    }

    private var interruption: String { "kubectl to \(pod) is interrupted: \(Kubectl.reason(in: text))" }
    private var text: String { String(decoding: errors, as: UTF8.self) }

    /// Reads kubectl's output, and notices its end. The lock is held.
    private func look() {
        guard let process else { return }
        var output: [UInt8] = []
        process.output.read(into: &output)
        // After the output: if that has ended, the reason is there.
        process.errors.read(into: &errors)
        errors = Array(errors.suffix(8 << 10))
        if !process.output.isOpen { (self.process, localPort) = (nil, nil) }
    }

    /// Starts kubectl, and waits until it listens.
    private func start() throws -> Int {
        let (known, wait) = lock.withLock { (localPort, nextAttempt - .now) }
        if let known { return known }
        if wait > .zero { throw TunnelFault(description: lock.withLock { refusal ?? interruption }) }
        let started = try TunnelProcess(command, asks: false)
        let deadline = ContinuousClock.now + .seconds(Kubectl.limitSeconds)
        var output: [UInt8] = []
        var complaints: [UInt8] = []
        var port: Int?
        while port == nil, started.output.isOpen, ContinuousClock.now < deadline {
            _ = started.wait(milliseconds: 200)
            started.output.read(into: &output)
            started.errors.read(into: &complaints)
            port = String(decoding: output, as: UTF8.self).firstMatch(of: /:([0-9]+) ->/).flatMap { Int($0.1) }
        }
        if port == nil { started.end() }
        return try lock.withLock {
            starts = wait + Self.longestPause.closed < .zero ? 1 : starts + 1
            let longest: Duration = port == nil ? Self.longestPause.closed : Self.longestPause.opened
            nextAttempt = .now + min(.milliseconds(250 << min(starts, 10)), longest)
            (process, localPort, errors) = (port == nil ? nil : started, port, complaints)
            if let port { return port }
            throw TunnelFault(description: "kubectl to \(pod) opens no tunnel: \(Kubectl.reason(in: text))")
        }
    }
}
