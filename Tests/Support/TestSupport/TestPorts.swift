import QuarterdeckProcesses
import Synchronization

/// Allocates the ports of 127.0.0.1 for all servers of tests.
///
/// A port is unbound until its server starts, and again while that server restarts. No other process takes it in that
/// time: the range is below the ports of outgoing connections, and a process claims whole blocks of it until it ends.
/// Claims are visible to the tests of other users and checkouts.
public enum TestPorts {
    /// It excludes the ports of a playground's second and third node, 22379 and 32379. It also excludes 23790 to 24789,
    /// where a lesson's spare node takes any port that is not bound.
    static let range = 25_000..<32_000
    static let blockSize = 100
    /// A process with this many blocks reuses its oldest one, so a long run leaves ports for other processes.
    static let blockLimit = 8

    private static let shared = Mutex(Allocator())

    /// Ports on which no server listens.
    public static func free(_ count: Int = 1) throws -> [Int] {
        try shared.withLock { allocator in try (0..<count).map { _ in try allocator.take(consecutive: 1) } }
    }

    /// The `--base-port` for a playground. Each node gets ten ports. A playground can grow to seven nodes, and their
    /// ports then still are in a block of this process.
    public static func base(_ nodes: Int) throws -> Int {
        while true {
            let first = try shared.withLock { try $0.take(consecutive: 10 * nodes) }
            if first % blockSize + 10 * 7 <= blockSize { return first }
        }
    }

    struct Allocator {
        /// A playground claims its own ports inside a block, so blocks have another name.
        private let claims = PortClaims(name: "quarterdeck-test-ports")
        /// The first port of each block, oldest first.
        private var blocks: [Int] = []
        private var unused = 0..<0

        /// Returns the first of the ports.
        mutating func take(consecutive count: Int) throws -> Int {
            precondition(count <= blockSize, "a block has \(blockSize) ports, not \(count)")
            for _ in 0..<blockLimit * blockSize {
                if unused.count < count { unused = try nextBlock() }
                let ports = unused.prefix(count)
                unused = unused.dropFirst(count)
                if ports.allSatisfy(LoopbackPort.isFree) { return ports.lowerBound }
            }
            throw Late(description: "the blocks at \(blocks) do not have \(count) free ports in a row")
        }

        private mutating func nextBlock() throws -> Range<Int> {
            let all = stride(from: range.lowerBound, to: range.upperBound, by: blockSize)
            guard let first = blocks.count == blockLimit ? blocks.removeFirst() : all.first(where: claims.claim) else {
                throw Late(description: "other tests have claimed all ports in \(range)")
            }
            blocks.append(first)
            return first..<first + blockSize
        }
    }
}
