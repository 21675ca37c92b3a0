import Foundation
import QuarterdeckProcesses
import QuarterdeckTestSupport
import Server
import Synchronization
import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckPlayground
@testable import QuarterdeckTestProgram

extension Integration {
    /// The owner of nodes that are processes, without a console and with a program that starts and ends at once.
    @Suite(.serialized) struct ProcessHostTests {
        /// The word of a process's end may come when the next one is under way already: it must not end that.
        @Test func nodesRestartedOverAndOverRun() async throws {
            let scratch = try Scratch()
            let listener = try Listener()
            let nodes = (1...8).map { HostedNode(id: MemberID(UInt64($0)), name: "n\($0)", clientEndpoint: "127.0.0.1:1", peerEndpoint: "127.0.0.1:2") }
            let host = ProcessNodeHost(
                program: Sleeper(port: listener.port), site: .of(nodes, in: scratch),
                funnel: LogFunnel(deliver: { _ in }))
            try await host.start()
            // Somebody who looks all the time stretches the moments between a process's end and the word of it.
            let isOver = Mutex(false)
            for _ in 0..<2 { Thread.detachNewThread { while !isOver.withLock({ $0 }) { _ = host.statuses() } } }
            defer { isOver.withLock { $0 = true } }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for (place, node) in nodes.enumerated() {
                    group.addTask {
                        for round in 1...60 {
                            try await host.restart(node.id)
                            #expect(host.statuses()[place].process == .running, "\(node.name) after restart \(round)")
                        }
                    }
                }
                try await group.waitForAll()
            }
            await host.shutDown()
        }

        /// Otherwise the election that follows a kill can appear before its cause.
        @Test func aKillIsReportedBeforeTheProcessEnds() async throws {
            let scratch = try Scratch()
            let listener = try Listener()
            let node = HostedNode(id: 1, name: "n1", clientEndpoint: "127.0.0.1:1", peerEndpoint: "127.0.0.1:2")
            let host = ProcessNodeHost(
                program: Sleeper(port: listener.port), site: .of([node], in: scratch),
                funnel: LogFunnel(deliver: { _ in }))
            let wasRunning = Mutex<[Bool]>([])
            host.observe { [unowned host] event in
                guard case .dead = event.process else { return }
                let isRunning = host.processID(node.id) != nil
                wasRunning.withLock { $0.append(isRunning) }
            }
            try await host.start()
            try await host.kill(node.id)
            #expect(wasRunning.withLock { $0 } == [true])
            #expect(host.processID(node.id) == nil)
            await host.shutDown()
        }

        @Test(arguments: [false, true]) func aRestoreReplacesTheDataOfAllNodesOrOfNone(works: Bool) async throws {
            let scratch = try Scratch()
            let nodes = (1...2).map { HostedNode(id: MemberID($0), name: "n\($0)", clientEndpoint: "", peerEndpoint: "") }
            for node in nodes {
                try FileManager.default.createDirectory(atPath: scratch.file(node.name + "/old"), withIntermediateDirectories: true)
            }
            // The words are `snapshot restore FILE --name NAME --data-dir FOLDER`.
            let tool = ["/bin/sh", "-c", "mkdir -p \"$7/new\" && { \(works) || [ $5 = n1 ]; }", "sh"]
            let site = try PlaygroundSite.of(nodes, in: scratch)
            let result = try? await site.restore(from: "file", with: tool, flags: [])
            let left = try FileManager.default.subpathsOfDirectory(atPath: scratch.path).filter { $0.hasPrefix("n") }
            let data = works ? "new" : "old"
            #expect((result != nil) == works && left.sorted() == ["n1", "n1/\(data)", "n2", "n2/\(data)"], "\(left)")
        }
    }
}

extension PlaygroundSite {
    fileprivate static func of(_ nodes: [HostedNode], in scratch: Scratch) -> PlaygroundSite {
        PlaygroundSite(
            roster: NodeRoster(nodes), dataDirectory: scratch.path, isTemporary: false, credentials: PlaygroundCredentials(),
            claims: PortClaims())
    }
}

/// Its nodes do nothing; what listens for them is the test.
private struct Sleeper: NodeProgram {
    let port: Int
    let engine = "sleep"
    let takesOrders = false
    let canBumpRevision = false
    let faultSupport = FaultSupport()
    func command(for node: HostedNode) -> [String] { ["/bin/sleep", "1000"] }
    func address(of node: HostedNode) -> InnerAddress { InnerAddress(port: port) }
    func prepare(_ nodes: [HostedNode]) async throws {}
    func hasStarted(_ node: HostedNode, as process: pid_t) {}
    func obey(_ plan: FaultPlan) async {}
    func tearLog(of node: HostedNode) throws {}
    func restorer() throws -> [String] { [] }
    func shutDown() async {}
}

/// A port that takes connections, and never responds.
final class Listener {
    let port: Int
    private let descriptor: Int32

    init() throws {
        port = try TestPorts.free()[0]
        descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        // A free port may still have connections of an earlier test in TIME_WAIT.
        var reuse: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(UInt16(port).bigEndian)
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        let isBound = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) }
        } == 0
        guard isBound, listen(descriptor, 4_096) == 0 else { throw Late(description: "listen: \(String(cString: strerror(errno)))") }
    }

    var hasCaller: Bool {
        var wait = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        return poll(&wait, 1, 0) == 1
    }

    deinit { close(descriptor) }
}
