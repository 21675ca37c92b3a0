import Base
import QuarterdeckLedger
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem

/// The ports at which the user's programs may look for their cluster, whatever `ETCDCTL_ENDPOINTS` says.
///
/// A test that clears its cluster would clear another server there. So no program starts beside such a server, unless
/// that is a temporary playground: tests run in parallel, and its data count for nothing.
enum ExpectedPorts {
    private static let temporaryMark: String = "quarterdeck-temporary"
    private static let keptMark: String = "quarterdeck-kept"
    /// The proposed base ports. They are below those that the kernel gives to connections.
    private static let spareBases: StrideTo<Int> = stride(from: 12_379, to: 22_279, by: 100)

    /// Call it before the nodes listen, and release the result after they have ended.
    static func mark(_ ports: [Int], areTemporary: Bool) -> PortClaims {
        let marks = PortClaims(name: areTemporary ? temporaryMark : keptMark)
        // Another server may have the same port of another address.
        for port in ports where !areTemporary || !LoopbackPort.isTakenAnywhere(port) { marks.claim(port) }
        return marks
    }

    /// Whether anything but a temporary playground has the port. A kept playground has it also while its node is down.
    static func hasOtherServer(_ port: Int) -> Bool {
        let temporary = PortClaims(name: temporaryMark)
        if temporary.isClaimed(port) { return LoopbackPort.isTakenOnIPv6(port) }
        // A temporary playground may have started since the first look.
        return PortClaims(name: keptMark).isClaimed(port)
            || LoopbackPort.isTakenAnywhere(port) && !temporary.isClaimed(port)
    }

    /// Empty: the user has chosen the ports.
    static func of(_ options: PlaygroundOptions, kept: PlaygroundLayout?) -> [Int] {
        let standard: Int = PlaygroundLauncher.customaryPorts[0]
        if let base = options.basePort { return base == standard ? [standard] : [] }
        if !options.projectPorts.isEmpty { return options.projectPorts }
        return kept?.hasChosenPorts == true ? [] : [standard]
    }

    /// - Throws: `NodeHostError` with the command line that chooses other ports.
    static func requireNoOtherServer(_ options: PlaygroundOptions, kept: PlaygroundLayout?) throws {
        guard let port = of(options, kept: kept).first(where: hasOtherServer) else { return }
        let cause: String =
            "port \(port) belongs to another server, and a program that does not use ETCDCTL_ENDPOINTS would write "
            + "to it. Nothing was started. Stop that server"
        // A kept cluster cannot move.
        let base: Int? = kept.map { $0.nodes[0].port } ?? spareBases.first { areFree(from: $0, options.nodeCount) }
        guard let base, base != port else { throw NodeHostError(cause) }
        var words: [String] = [OwnExecutable.calledAs] + CommandLine.arguments.dropFirst()
        words.insert(contentsOf: ["--base-port", "\(base)"], at: words.firstIndex(of: "--") ?? words.endIndex)
        let line: String = ForeignText.masked(ShellText.line(words))
        throw NodeHostError("\(cause), or, if your program uses that variable, type: \(line)")
    }

    private static func areFree(from base: Int, _ nodeCount: Int) -> Bool {
        (0..<nodeCount).flatMap { [base + 10 * $0, base + 10 * $0 + 1] }.allSatisfy {
            !PortClaims().isClaimed($0) && !LoopbackPort.isTakenAnywhere($0)
        }
    }
}
