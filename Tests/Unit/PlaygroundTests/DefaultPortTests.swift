import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckPlayground

@Suite struct DefaultPortTests {
    @Test func aPlaygroundSaysThatAnotherProgramHasTheDefaultPort() throws {
        let port: Int = try TestPorts.base(2) + 1
        func warning(at own: Int) -> String? {
            PlaygroundLauncher.defaultPortWarning(for: [PlaygroundLayout.Node(number: 1, port: own).hosted], port: port)
        }
        #expect(warning(at: port + 10) == nil)
        let other: Int32 = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(other) }
        // An earlier test may have left the port in TIME_WAIT.
        var reuse: Int32 = 1
        try #require(setsockopt(other, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size)) == 0)
        var address = sockaddr_in()
        (address.sin_family, address.sin_port) = (sa_family_t(AF_INET), UInt16(port).bigEndian)
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        let status: Int32 = withUnsafeBytes(of: address) {
            bind(other, $0.bindMemory(to: sockaddr.self).baseAddress, socklen_t($0.count))
        }
        try #require(status == 0 && listen(other, 1) == 0)
        let expected = "port \(port) belongs to another program, and the playground is at 127.0.0.1:\(port + 10)"
        #expect(warning(at: port + 10)?.hasPrefix(expected) == true)
        #expect(warning(at: port) == nil)
        let moved: HostedNode = PlaygroundLayout.Node(number: 1, port: port + 10).hosted

        // A compose file has asked for the node's port, so the other program is not the reason for it.
        let asked: String? = PlaygroundLauncher.defaultPortWarning(for: [moved], published: [port + 10], port: port)
        #expect(asked?.hasPrefix("port \(port) belongs to another program. A client") == true)
        #expect(PlaygroundLauncher.defaultPortWarning(for: [moved], published: [port + 10], port: port - 1) == nil)

        // Seen from the port before it, the other program has the peer port.
        let beside: String? = PlaygroundLauncher.defaultPortWarning(for: [moved], port: port - 1)
        #expect(beside == "the peer \(expected)")
    }
}
