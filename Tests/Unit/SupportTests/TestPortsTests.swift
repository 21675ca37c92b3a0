import QuarterdeckProcesses
import Testing

@testable import QuarterdeckTestSupport

@Suite struct TestPortsTests {
    /// An allocator stands for a process: the kernel keeps their claims apart in the same way.
    @Test func twoAllocatorsNeverShareAPort() throws {
        var allocators = [TestPorts.Allocator(), TestPorts.Allocator()]
        var seen: Set<Int> = []
        for (turn, count) in [1, 1, 30, 70, 70, 2, 100, 30, 1, 1].enumerated() {
            let first = try allocators[turn % 2].take(consecutive: count)
            for port in first..<first + count { #expect(seen.insert(port).inserted && TestPorts.range.contains(port)) }
        }
    }

    @Test func aLongRunReusesItsOwnBlocks() throws {
        var allocator = TestPorts.Allocator()
        let blocks = try (0..<3 * TestPorts.blockLimit).map { _ in try allocator.take(consecutive: TestPorts.blockSize)
        }
        #expect(Set(blocks).count <= TestPorts.blockLimit)
    }

    @Test func aPlaygroundThatGrowsStaysInItsBlock() throws {
        for nodes in [3, 3, 3, 1, 5, 1, 1, 7, 3] {
            let first = try TestPorts.base(nodes)
            let lastPeerPort = first + 61
            #expect(first / TestPorts.blockSize == lastPeerPort / TestPorts.blockSize)
            #expect(!(23_790..<24_790).contains(first))
        }
    }

    @Test func aPlaygroundCanClaimItsPorts() throws {
        var allocator = TestPorts.Allocator()
        let first = try allocator.take(consecutive: 10)
        withExtendedLifetime(allocator) { #expect(PortClaims().claimFree(Array(first..<first + 10))) }
    }
}
