import Client
import Testing

@testable import QuarterdeckTunnels

@Suite struct StrangerTests {
    /// - Parameter lists: for each of three nodes, the numbers of the members that it lists. nil: it does not respond.
    private func strangers(_ lists: [[Int]?]) throws -> [String] {
        let endpoints = try (1...3).map { try Endpoint("10.0.0.\($0):2379") }
        let members = endpoints.enumerated().map { ConfiguredMember(name: "m\($0 + 1)", endpoints: [$1], peerURLs: []) }
        let found = Tunnels.strangers(among: members, lists: lists.map { $0?.map { endpoints[$0 - 1] } })
        return found.map { [$0, $1] } ?? []
    }

    @Test func aNodeThatHasBecomeItsOwnClusterIsFound() throws {
        #expect(try strangers([[1, 2, 3], [1, 2, 3], [3]]) == ["m3", "m1"])
        #expect(try strangers([[1, 2], nil, [3]]) == ["m1", "m3"])
    }

    @Test func silenceAndUnknownAddressesAreNoEvidence() throws {
        #expect(try strangers([[1, 2, 3], [1, 2, 3], [1, 2, 3]]).isEmpty)
        #expect(try strangers([[1], nil, nil]).isEmpty)
        #expect(try strangers([[1, 2], [1, 2], [1, 2]]).isEmpty)
    }
}
