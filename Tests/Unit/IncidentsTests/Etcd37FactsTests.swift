import Base
import Testing

@testable import QuarterdeckIncidents
@testable import QuarterdeckMemberLogs
@testable import QuarterdeckModel

@Suite struct Etcd37FactsTests {
    @Test func aDeniedRangeStreamIsARefusal() {
        let labels = #"grpc_method="RangeStream",grpc_service="etcdserverpb.KV",grpc_type="server_stream""#
        let name = SeriesName("grpc_server_handled_total{grpc_code=\"PermissionDenied\",\(labels)}")
        #expect(name.isRefusal)
    }

    private let start = Moment(milliseconds: 1_000_000)

    private func trace(_ operation: String, key: String = "/a") -> LogLine {
        let fields: [(key: String, value: String)] = [
            ("trace_id", "7"), ("operation", operation), ("detail", "{range_begin:\(key); }"), ("duration", "966ms"),
        ]
        let text = "trace" + fields.map { "  \($0.key)=\($0.value)" }.joined()
        var line = LogLine(at: start, node: 0, level: .info, part: "traceutil", text: text)
        line.trace = LoggedTrace(message: "trace", fields: fields)
        return line
    }

    private func patterns(of lines: [LogLine]) -> [LogPattern] {
        var watch = LogWatch(from: start, sources: [])
        for line in lines { watch.add(line, of: "n1") }
        return watch.take(at: start).patterns
    }

    @Test func tracesAreGroupedByOperationAndAreAftermath() {
        let found = patterns(of: [trace("range"), trace("range"), trace("put")])
        #expect(found.map(\.count).sorted() == [1, 2])
        for row in found { #expect(FactLists.Pattern(rows: [row], isNew: true).isAftermath) }
    }

    @Test func tracesOfOurOwnProbesAreLeftOut() {
        #expect(patterns(of: [trace("range", key: "quarterdeck/read-check")]).isEmpty)
    }
}
