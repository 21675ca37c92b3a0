import Base
import QuarterdeckTestStore
import Testing

@testable import Store

/// Whoever else watches, a watcher gets the bytes of its own response.
@Suite struct WatchEncoderTests {
    private func response(_ watcher: Int64, _ events: [WatchEvent], revision: Int64 = 7) -> WatchResponse {
        WatchResponse(headerRevision: Revision(revision), watchID: WatchID(watcher), events: events)
    }

    @Test func everyWatcherGetsItsOwnResponse() {
        let shared = [WatchEvent(isDelete: false, kv: Array("a key and its value".utf8)), WatchEvent(isDelete: true, kv: [1, 2], previousKV: [3])]
        let others = [WatchEvent(isDelete: false, kv: Array("something else".utf8))]
        var created = response(4, [])
        created.created = true
        var canceled = response(5, [])
        canceled.canceled = true
        canceled.cancelReason = "why not"
        var piece = response(6, shared)
        piece.fragment = true
        let responses = [
            response(0, shared), response(1, shared), response(300, shared), created, response(0, shared), response(2, others), response(3, others),
            response(-1, others), piece, response(8, shared), response(9, shared, revision: 8), response(10, shared, revision: 8), canceled, response(1, []), response(2, []),
        ]
        var encoder = WatchEncoder()
        for (number, response) in responses.enumerated() {
            // The term changes in between.
            let header = ResponseHeader(clusterID: ClusterID(9), memberID: MemberID(8), revision: Revision(99), raftTerm: Term(number < 11 ? 2 : 3))
            var expected = ByteWriter()
            response.encode(header: header, into: &expected)
            var found = ByteWriter()
            encoder.encode(response, header: header, into: &found)
            #expect(found.bytes == expected.bytes, "response \(number)")
        }
    }

    @Test func theLastRevisionIsKnownOnlyForAResponseWithNothingButEvents() {
        func events(at revisions: Int64...) -> [WatchEvent] {
            revisions.map {
                let kv = encodeKeyValue(
                    key: [1], createRevision: Revision(1), modRevision: Revision($0), version: 1, value: [],
                    lease: .none)
                return WatchEvent(isDelete: false, kv: kv)
            }
        }
        let shared = events(at: 3, 5)
        var piece = response(1, shared)
        piece.fragment = true
        let responses = [
            response(0, shared), response(1, shared), response(2, []), response(2, shared), piece,
            response(1, events(at: 6)),
        ]
        var encoder = WatchEncoder()
        let found = responses.map { response in
            var writer = ByteWriter()
            encoder.encode(response, header: ResponseHeader(), into: &writer)
            return encoder.lastRevision?.rawValue
        }
        #expect(found == [5, 5, nil, 5, nil, 6])
    }
}
