import Foundation
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckSession
import QuarterdeckTestSupport
import Testing

/// Compares the verdict on recordings of real clusters with the findings of a judge that used those clusters.
/// See `Tests/Fixtures/Trouble`.
@Suite struct RecordedTroubleTests {
    private struct Judgement: Decodable {
        struct Finding: Decodable {
            var text: String
            /// A green verdict is not wrong if it names one of these claims as not checked.
            var excuses: Set<String>
        }

        var `case`: String
        var isHealthy: Bool
        var findings: [Finding]
        /// The findings after the judge killed a voter, by its name. Empty: the cluster survived.
        var failovers: [String: [Finding]]
    }

    @Test(arguments: [9, 14, 20, 29, 42, 44, 47, 64, 67, 77])
    func theVerdictAgreesWithTheJudge(seed: Int) throws {
        let folder = "\(Checkout.fixtures)/Trouble/\(seed)"
        let text = try Data(contentsOf: URL(fileURLWithPath: folder + "/judgement.json"))
        let judgement = try JSONDecoder().decode(Judgement.self, from: text)
        let health = try lastHealth(in: folder)
        let context: Comment = "\(judgement.case). Verdict: \(health.sentence)"

        let unchecked = health.claims.filter { $0.state == .notChecked }.map(\.kind.rawValue)
        let unexcused = judgement.findings.filter { $0.excuses.isDisjoint(with: unchecked) }.map(\.text)
        // A cluster whose voter does not respond to the recorder is not known to be healthy.
        let hasSilentVoter = judgement.case.contains("is unreachable")
        if judgement.isHealthy {
            #expect(health.status == (hasSilentVoter ? .unknown : .ok), context)
        } else if health.status == .ok {
            // A fault without a finding, such as an expired peer certificate, harms the next failover.
            #expect(!judgement.findings.isEmpty && unexcused.isEmpty, context)
        }
        #expect(health.status != .unknown || hasSilentVoter, context)
        let survived = judgement.failovers.filter(\.value.isEmpty).keys
        #expect(Set(health.mayFail) == Set(survived), context)
    }

    /// The verdict at the end of the recording, just before the judge began.
    private func lastHealth(in folder: String) throws -> Health {
        let files = try FileManager.default.contentsOfDirectory(atPath: folder)
        let file = try #require(files.filter { $0.contains(".jsonl") }.max())
        let states = try Recording(path: "\(folder)/\(file)").events().compactMap { line -> (ClusterState, Moment)? in
            guard case .cluster(let cluster) = line.event else { return nil }
            return (cluster, line.at)
        }
        let (cluster, at) = try #require(states.last)
        return cluster.health(at: at)
    }
}
