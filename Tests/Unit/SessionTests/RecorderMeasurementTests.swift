import Base
import Synchronization
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckMemberLogs
@testable import QuarterdeckModel
@testable import QuarterdeckSession

/// The parts of the recorder that measure loads and its own pauses.
@Suite struct RecorderMeasurementTests {
    private static let start = Moment(milliseconds: 1_798_167_600_000)

    private func line(_ text: String) throws -> LogLine {
        var reader = SourceLineReader(name: "n1")
        let line = reader.line(text, names: [:], now: Self.start)
        return try #require(line)
    }

    /// The lines have the form of etcd 3.5 and 3.4.
    @Test(arguments: [
        (
            #"{"level":"warn","msg":"request stats","start time":"x","time spent":"1s","remote":"10.0.0.9:4711","#
                + #""response type":"/etcdserverpb.KV/Range","request count":0,"request size":18,"response count":9,"#
                + #""response size":5000000,"request content":"key:\"/a/\" range_end:\"/a0\" "}"#,
            "get /a/ 5000000 10.0.0.9"
        ),
        (
            #"{"level":"warn","msg":"apply request took too long","took":"1s","prefix":"","#
                + #""request":"header:<ID:1 > put:<key:\"/b/1\" value_size:1400000 >","response":"size:5"}"#,
            "put /b/1 1400000 -"
        ),
        (
            #"2026-12-25 03:00:00.000000 W | etcdserver: read-only range request "key:\"/c/\" range_end:\"/c0\" " "#
                + #"with result "range_response_count:9 size:70000" took too long (1s) to execute"#,
            "get /c/ 70000 -"
        ),
        (
            #"{"level":"warn","msg":"apply request took too long","request":"header:<ID:1 > put:<key:\"/e\" >","#
                + #""response":"size:5"}"#,
            "put /e 0 -"
        ),
        (
            #"{"level":"warn","msg":"request stats","remote":"10.0.0.9:1","response type":"/etcdserverpb.KV/Put","#
                + #""response size":0,"request content":"key:\"/e\" "}"#,
            "put /e 0 10.0.0.9"
        ),
        (
            #"{"level":"warn","msg":"apply request took too long","request":"key:\"/z\\303\\274rich/\\\"put:<\" ","#
                + #""response":"range_response_count:1 size:9"}"#,
            #"get /zürich/"put:< 9 -"#
        ),
        (
            #"2026-12-25 03:00:00.000000 W | etcdserver: read-only range request "key:\"/z\\303\\274rich/\" " "#
                + #"with result "range_response_count:9 size:7" took too long (1s) to execute"#,
            "get /zürich/ 7 -"
        ),
        (
            "2026-12-25T03:00:00.000000Z\twarn\ttxn/util.go:93\tapply request took too long\t"
                + #"{"took": "1s", "request": "key:\"/f/\" ", "response": "range_response_count:9 size:70"}"#,
            "get /f/ 70 -"
        ),
    ])
    func aSlowRequestIsReadBeforeItsLineIsShortened(text: String, expected: String) throws {
        let request = try #require(try line(text).request)
        let key = String(decoding: request.keyBytes, as: UTF8.self)
        #expect("\(request.operation) \(key) \(request.bytes) \(request.caller ?? "-")" == expected)
    }

    /// The first three are of etcd 3.6, and the last one is of our own node.
    @Test(arguments: [
        (
            "warn\tembed/serve.go:195\tstopping grpc\t{\"error\": \"closed\", \"password\": \"hunter22\"}",
            #""level":"warn","caller":"embed/serve.go:195","msg":"stopping grpc","error":"closed","password":"x""#
        ),
        (
            "info\traft\tv3@v3.6.0/raft.go:970\t1 became leader",
            #""level":"info","logger":"raft","caller":"v3@v3.6.0/raft.go:970","msg":"1 became leader""#
        ),
        ("fatal\tetcdmain/etcd.go:1\t\"a\" failed", #""level":"fatal","caller":"etcdmain/e","msg":"\"a\" failed""#),
        ("info\tstopping", #""level":"info","msg":"stopping""#),
    ])
    func theConsoleFormatGivesTheSameLinesAsJSON(console: String, json: String) throws {
        let time = "2026-12-25T03:00:01.107250Z"
        #expect(try line("\(time)\t\(console)") == line(#"{"ts":"\#(time)",\#(json)}"#))
    }

    @Test func everySeriesOfAPageTravelsWithItsSampleAndNoneIsRecorded() throws {
        func page(_ count: Int) -> MetricsReading {
            MetricsReading(
                """
                # TYPE unheard_of_total counter
                unheard_of_total{kind="a b"} \(count)
                unheard_of_total{kind="still"} 7
                # TYPE wait_seconds histogram
                wait_seconds_bucket{le="1"} \(count)
                wait_seconds_sum \(count).5
                # TYPE open_things gauge
                open_things \(count)0
                """)
        }
        let sample = page(5).since(page(2), node: 1, at: Self.start, spanMilliseconds: 5_000)
        let growth: [String: Double] = [#"unheard_of_total{kind="a b"}"#: 3, "wait_seconds_sum": 3]
        #expect(sample.series == SeriesSample(growth: growth, levels: ["open_things": 50]))
        let line = try RecordingEncoder().encode(RecordedEvent(at: Self.start, event: .metrics([sample])))
        #expect(!String(decoding: line, as: UTF8.self).contains("unheard"))
    }

    @Test func theCauseAtTheEndOfALongErrorOutlastsAFlood() throws {
        let fields = (1...9).map { #""field\#($0)":"\#(String(repeating: "x", count: 80))""# }.joined(separator: ",")
        let error = "write /\(String(repeating: "long/", count: 100))wal: no space left on device"
        let fatal = try line(#"{"level":"warn","msg":"failed to save",\#(fields),"error":"\#(error)"}"#)
        var thinner = LogThinner(from: Self.start)
        let flood = [LogLine](repeating: try line(#"{"level":"warn","msg":"dropped a message"}"#), count: 5_000)
        thinner.receive(flood + [fatal], at: Self.start)
        #expect(thinner.takeLines().last.flatMap(LogSign.init) == .diskFull)
    }

    @Test func aPauseIsAGapAndCountsAsLostTime() {
        let gaps = Mutex<[RecorderGap]>([])
        let detector = PauseDetector(at: Self.start) { gap in gaps.withLock { $0.append(gap) } }
        let lost = [250, 510, 1_260].map { detector.lostMilliseconds(at: Self.start.later(by: .milliseconds($0))) }
        #expect(lost == [0, 0, 500])
        #expect(gaps.withLock { $0.map { $0.until.since($0.from).milliseconds } } == [750])
    }

    @Test func aRestartOfTheRecorderIsAGapHoweverShort() {
        let lastEnd = Self.start.earlier(by: .milliseconds(300))
        var thinner = RecordingThinner(ClusterState(name: "shop", kind: .attached), at: Self.start, after: lastEnd)
        let gaps = thinner.take(at: Self.start).flatMap { line -> [RecorderGap] in
            if case .measured(let measured) = line.event { measured.gaps ?? [] } else { [] }
        }
        #expect(gaps == [RecorderGap(.notRunning, from: lastEnd, until: Self.start)])
    }
}
