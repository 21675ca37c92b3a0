import Base
import QuarterdeckModel
import Testing

@testable import QuarterdeckConnections

/// One member's address leads to another cluster, which has a higher revision. The other two members keep working.
@Suite struct StrangerTests {
    private typealias Fault = TroubleCase.Fault

    private static let cut = Fault(kind: "links", how: "drop", level: "packets", cuts: [[1, 2], [2, 1]])

    private func bench(_ faults: [Fault], isForced: Bool) -> ObserverBench {
        ObserverBench(TroubleCase(faults: faults), .console) {
            ($0.strangerIndex, $0.isStrangerForced) = (90_000, isForced)
        }
    }

    private func expectOwnFigures(_ bench: ObserverBench) {
        let cluster = bench.observer.cluster
        #expect(bench.observer.mismatch != nil && cluster.members.count == 3)
        #expect(cluster.revision.map { $0.rawValue < 80_000 } == true)
        #expect(cluster.leader != nil && cluster.members.compactMap(\.term).max() == cluster.leader?.term)
    }

    private func expectOnlyTheOwnCluster(_ bench: ObserverBench, hasElection: Bool = false) {
        expectOwnFigures(bench)
        let wrong = bench.events.filter { event in
            switch event {
            case .note(let text, let isBad): isBad || text.contains("was added") || text.contains("was removed")
            case .elected: !hasElection
            default: false
            }
        }
        #expect(wrong == [])
    }

    @Test(arguments: 0..<3, [false, true]) func oneThatIsThereFirstChangesNothing(member: Int, isForced: Bool) {
        let bench = bench([Fault(kind: "new-cluster", member: member)], isForced: isForced)
        bench.run(seconds: 14)
        expectOnlyTheOwnCluster(bench)
    }

    @Test(arguments: 0..<3, [false, true]) func oneThatComesLaterChangesNothing(member: Int, isForced: Bool) {
        let bench = bench([], isForced: isForced)
        for kind in ["down", "new-cluster"] {
            bench.run(seconds: 5)
            bench.cluster.trouble.faults = [Fault(kind: kind, member: member)]
        }
        bench.run(seconds: 14)
        expectOnlyTheOwnCluster(bench, hasElection: member == 0)
    }

    @Test func oneThatWasTheLeaderRemovesNobody() {
        let bench = bench([], isForced: true)
        bench.run(seconds: 5)
        bench.cluster.trouble.faults = [Fault(kind: "new-cluster", member: 0), Self.cut]
        bench.run(seconds: 2)
        bench.cluster.trouble.faults.removeLast()
        bench.run(seconds: 14)
        expectOnlyTheOwnCluster(bench, hasElection: true)
    }

    @Test(arguments: 0..<3) func itStaysAStrangerWhenTheQuorumIsLost(member: Int) {
        let bench = bench([Fault(kind: "new-cluster", member: member)], isForced: true)
        bench.run(seconds: 5)
        bench.cluster.trouble.faults.append(Fault(kind: "down", member: (member + 1) % 3))
        bench.run(seconds: 14)
        #expect(bench.observer.mismatch != nil && bench.observer.cluster.members.count == 3)
    }

    @Test func oneThatComesBetweenTwoPollsLeavesNoFigure() {
        let bench = bench([], isForced: true)
        bench.run(seconds: 5)
        bench.cluster.trouble.faults = [Fault(kind: "new-cluster", member: 2)]
        bench.run(seconds: 14)
        expectOwnFigures(bench)
    }
}
