import Foundation
import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckSession
import QuarterdeckTestSupport
import Testing

/// The recordings of earlier versions in `Tests/Fixtures/StoredData`.
@Suite struct StoredRecordingTests {
    private let place =
        Checkout.fixtures + "/StoredData"

    private func lastIncident(of history: RecordedHistory) throws -> ReportDocument {
        #expect(history.rows.count == 1 && history.omissions(zone: 0).isEmpty)
        return ReportDocument(history, around: try #require(history.lastIncident), zone: 0)
    }

    @Test func aRecordersDirectoryHasItsCause() throws {
        let document = try lastIncident(of: RecordingFolder(path: place + "/recorder-ac74718f").history())
        #expect(document.cause == "process-ended" && document.member == "n1")
        #expect(document.title.hasSuffix("2026-12-26 14:58:01 UTC"))
    }

    @Test func aRecordersDirectoryOfFormat3HasItsCause() throws {
        let document = try lastIncident(of: RecordingFolder(path: place + "/recorder-23e62f2e").history())
        #expect(document.cause == "process-ended" && document.member == "n2")
        #expect(document.title.hasSuffix("2026-12-29 03:23:56 UTC"))
    }

    @Test func aRecordersDirectoryOfFormat4HasItsFacts() throws {
        let history = try RecordingFolder(path: place + "/recorder-4").history()
        let sections = history.report(.moment(try #require(history.lastIncident)), zone: 0).sections
        let lists = sections.drop { $0.title != "What changed" }.map(\.lines)
        #expect(try lastIncident(of: history).cause == "unknown")
        #expect(lists[0].contains { $0.contains("was added at http://127.0.0.1:3380") })
        #expect(lists[1].contains { $0.hasPrefix("etcd_network_peer_sent_failures_total") })
        #expect(lists[2].contains { $0.hasPrefix("WARN ") })
    }

    @Test func aRecordersDirectoryOfFormat4HasItsCause() throws {
        let document = try lastIncident(of: RecordingFolder(path: place + "/recorder-d0e494ca").history())
        #expect(document.cause == "process-ended" && document.member == "n3")
        #expect(document.opening?.hasPrefix("n3 did not run") == true)
    }

    @Test func aRecordersDirectoryOfTenMinutesHasItsCause() throws {
        let history = try RecordingFolder(path: place + "/recorder-4c2bd4fb").history()
        let document = ReportDocument(history, around: Moment(milliseconds: 1_798_757_992_000), zone: 0)
        #expect(history.omissions(zone: 0).isEmpty)
        #expect(document.title.hasSuffix("2026-12-31 22:59:50 UTC"))
        #expect(document.cause == "process-ended")
        #expect(document.member == "n1")
    }

    @Test func aRecordingHasItsFrames() throws {
        let path = place + "/recording-d0e494ca.rec"
        let recording = try Recording(path: path)
        let events = try recording.events()
        #expect(events.count == recording.lines.count)
        #expect(events.contains { if case .frames = $0.event { true } else { false } })
        #expect(try lastIncident(of: RecordingScan(path: path).history()).summary.contains("n2 replaced n3"))
    }

    @Test func theRecordingOfATestHasItsClients() throws {
        let recording = try Recording(path: place + "/test-23e62f2e.gz")
        let events = try recording.events()
        #expect(events.count == recording.lines.count)
        let names = events.flatMap { recorded -> [String] in
            guard case .clients(.reports(let reports)) = recorded.event else { return [] }
            return reports.flatMap(\.programs).map(\.identity.name)
        }
        #expect(names.contains("etcdctl"))
    }

    @Test func aConsolesRecordingHasItsCause() throws {
        let document = try lastIncident(of: RecordingScan(path: place + "/recording-5695417.gz").history())
        #expect(document.summary == "The process of n1 ended, so n2 replaced n1 as the leader, in term 2.")
    }
}
