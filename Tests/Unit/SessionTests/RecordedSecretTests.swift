import Base
import Foundation
import Testing

@testable import QuarterdeckMemberLogs
@testable import QuarterdeckModel
@testable import QuarterdeckSession

@Suite struct RecordedSecretTests {
    private static let now = Moment(milliseconds: 1_700_000_000_000)

    private static func json(_ value: some Encodable) throws -> String {
        String(decoding: try JSONEncoder().encode(value), as: UTF8.self)
    }

    private static func recorded(_ event: DataEvent) throws -> String {
        String(decoding: try RecordingEncoder().encode(RecordedEvent(at: now, event: event)), as: UTF8.self)
    }

    /// The lines in which etcd 3.4 to 3.6 log a secret. `filler` moves it across the places at which lines are cut.
    private static func lines(secret: String, filler: String) throws -> [String] {
        let request = "header:<ID:\(filler) > authenticate:<name:root simple_token:\(secret)>"
        let zap = #"{"level":"warn","ts":"2023-11-14T22:13:20Z","msg":"#
        let old = "2023-11-14 22:13:20.000001 W | "
        return [
            zap + #""apply request took too long","request":\#(try json(request))}"#,
            zap + #""invalid auth token \#(filler)","token":"\#(secret)"}"#,
            zap + #""Running: ","args":\#(try json(["etcd", filler, "--discovery-password", secret]))}"#,
            zap + #""recognized","variable-name":"ETCD_DISCOVERY_PASSWORD","variable-value":"\#(secret)"}"#,
            zap + #""failed","error":"\#(filler) Get https://a:\#(secret)@b: \#(filler)"}"#,
            old + "etcdserver: request \(try json(request)) with result \"\(filler)\" took too long (1s) to execute",
            old + "auth: \(filler) deleting token \(secret).12 for user \(filler)",
            old + "password: \(secret)",
            "2023-11-14T22:13:20Z\twarn\tauth/store.go:1\t\(filler)\t{\"token\": \"\(secret)\", \"a\": \"\(filler)\"}",
        ]
    }

    /// The line as files, journald, Docker, containerd and syslog have it.
    private static func wrapped(_ line: String) throws -> [String] {
        [
            line, try json(["MESSAGE": line, "__REALTIME_TIMESTAMP": "1"]),
            #"{"__REALTIME_TIMESTAMP":"1","MESSAGE":\#(try json(Array(line.utf8)))}"#,
            try json(["log": line + "\n", "stream": "stderr", "time": "2023-11-14T22:13:20Z"]),
            "2023-11-14T22:13:20Z stderr F " + line, "Nov 14 22:13:20 host etcd[8]: " + line,
        ]
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>) func noPartOfASecretSurvivesTheReaderOfLogs(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        for limit in [20, 100, 200, 300] {
            let secret = String((0..<16).compactMap { _ in "JKQX".randomElement(using: &dice) })
            let filler = String(repeating: "1", count: Int.random(in: limit * 2 / 3...limit, using: &dice))
            for text in try Self.lines(secret: secret, filler: filler).flatMap(Self.wrapped) {
                var reader = SourceLineReader(name: "n1")
                let read = reader.line(text, names: [:], now: Self.now)
                let kept = try Self.json(try #require(read))
                #expect(!kept.contains { "JKQX".contains($0) }, "\(text) became \(kept)")
            }
        }
    }

    @Test func everyStringOfARecordingIsMasked() throws {
        let url = "https://app:Qsecret@db:2379"
        var member = MemberState(id: 1, name: "n1", endpoint: "db:2379")
        member.clientURLs = [url]
        member.errors = ["a \"quote\\\" and\npassword=\"Qsecret\""]
        let lost = ConnectionState.lost(since: Self.now, reason: url)
        let events: [DataEvent] = [
            .cluster(ClusterState(name: "c", kind: .attached, connection: lost, members: [member])),
            .events([ClusterEvent(id: 1, at: Self.now, kind: .note(url, isBad: true))]),
            .scenario(ScenarioProgress(name: "a", title: "b", step: 1, steps: 1, caption: "get --user=app:Qsecret /a")),
        ]
        for event in events {
            let line = try Self.recorded(event)
            #expect(!line.contains("Qsec") && line.contains("app:(hidden)"), "\(line)")
            #expect(try JSONDecoder().decode(RecordedEvent.self, from: Data(line.utf8)).at == Self.now)
        }
    }

    @Test func aRecordingHasTheConsolesWritesWithoutTheirValues() throws {
        let call = EtcdctlText.put(Key("/db"), Array("Qsecret".utf8))
        let line = LogLine(at: Self.now, node: 0, level: .info, part: "journal", text: "put: rev 8, 2 ms · " + call)
        #expect(line.text.contains("Qsecret"))
        #expect(try Self.recorded(.logs([line])).contains(#""text":"put: rev 8, 2 ms""#))
    }

    @Test func secretsInOldRecordingsAreMaskedWhenTheyAreRead() throws {
        let alert = Alert(.alarm, .critical, since: Self.now, reason: "TEXT", remedy: "TEXT")
        let events: [DataEvent] = [
            .logs([LogLine(at: Self.now, node: 0, level: .error, part: "auth", text: "TEXT")]),
            .alerts(AlertNews(active: [alert])),
        ]
        for event in events {
            let old = try Self.recorded(event).replacing("TEXT", with: "simple_token:Qsecret…")
            let read = try Self.json(JSONDecoder().decode(RecordedEvent.self, from: Data(old.utf8)))
            #expect(!read.contains("Qsec") && read.contains("simple_token:(hidden)"), "\(read)")
        }
        let text = "worker --password=Qsecret"
        #expect(!Report(title: text, summary: text, sections: [.init("Callers", [text])]).markdown.contains("Qsec"))
    }
}
