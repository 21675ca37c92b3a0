import Base
import Testing

@testable import QuarterdeckIncidents
@testable import QuarterdeckModel

@Suite struct Etcd37FactsTests {
    @Test func aDeniedRangeStreamIsARefusal() {
        let labels = #"grpc_method="RangeStream",grpc_service="etcdserverpb.KV",grpc_type="server_stream""#
        let name = SeriesName("grpc_server_handled_total{grpc_code=\"PermissionDenied\",\(labels)}")
        #expect(name.isRefusal)
    }
}
