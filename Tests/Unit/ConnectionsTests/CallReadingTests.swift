import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel

@Suite struct CallReadingTests {
    /// A histogram whose records all took 7 ms.
    private func histogram(_ name: String, _ labels: String, count: Int) -> String {
        [("0.005", 0), ("0.01", count), ("+Inf", count)].map { "\(name)_bucket{\(labels),le=\"\($0)\"} \($1)\n" }
            .joined()
            + "\(name)_sum{\(labels)} \(Double(count) * 0.007)\n\(name)_count{\(labels)} \(count)\n"
    }

    private func sample(_ page: (Int) -> String) -> MetricsSample {
        MetricsReading(page(15)).since(
            MetricsReading(page(5)), node: 1, at: Moment(milliseconds: 0), spanMilliseconds: 1)
    }

    @Test func wholeCallsAreReadByKind() {
        let sample = sample { count in
            ["Put", "Range", "Status", "LeaseGrant", "LeaseRevoke"].map {
                histogram("grpc_server_handling_seconds", "grpc_method=\"\($0)\",grpc_type=\"unary\"", count: count)
            }.joined()
        }
        #expect(sample.calls?.mapValues(\.counts) == ["put": [0, 10, 0], "get": [0, 10, 0], "lease": [0, 20, 0]])
        #expect(sample.calls?["put"]?.mean == .milliseconds(7) && sample.storeWork == nil)
    }

    @Test func theStoresPartIsNotTakenForTheWholeCall() {
        let sample = sample { count in
            histogram("etcd_server_apply_duration_seconds", #"op="Txn",success="true",version="v3""#, count: count)
                + histogram(
                    "etcd_server_apply_duration_seconds", #"op="PUT",success="true",version="v2""#, count: count)
                + histogram("etcd_server_range_duration_seconds", #"success="true""#, count: count)
        }
        #expect(sample.calls == nil && sample.storeWork?.mapValues(\.total) == ["txn": 10, "get": 10])
    }

    private func requests(_ type: String, success: Bool = true, count: Int) -> String {
        histogram("etcd_server_request_duration_seconds", "success=\"\(success)\",type=\"\(type)\"", count: count)
    }

    @Test func etcd37TimesWholeCallsByDefault() {
        let sample = sample { count in
            ["Put", "Range", "ReadonlyTxn", "Alarm"].map { requests($0, count: count) }.joined()
                + requests("Range", success: false, count: count)
        }
        #expect(sample.calls?.mapValues(\.total) == ["put": 10, "get": 20])
        #expect(sample.calls?["get"]?.mean == .milliseconds(7))
    }

    @Test func anIdleEtcd37IsKnownToTimeWholeCalls() {
        let sample = sample { _ in requests("ClusterMemberAttrSet", count: 1) }
        #expect(sample.calls?.isEmpty == true)
    }

    private static let stream = #"grpc_method="RangeStream",grpc_service="etcdserverpb.KV",grpc_type="server_stream""#

    @Test func rangeStreamsAreGetsAndNoCallCountsTwice() {
        let sample = sample { count in
            let name = "grpc_server_handling_seconds"
            return requests("Range", count: count) + histogram(name, #"grpc_method="Range""#, count: count)
                + histogram(name, Self.stream, count: count)
        }
        #expect(sample.calls?.mapValues(\.total) == ["get": 20])
    }

    @Test func failedRangeStreamsAreCounted() {
        let sample = sample { "grpc_server_handled_total{grpc_code=\"Unavailable\",\(Self.stream)} \($0)\n" }
        #expect(sample.failedCalls == 10)
    }
}
