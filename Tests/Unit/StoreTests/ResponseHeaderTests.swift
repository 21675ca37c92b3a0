import Base
import Store
import Testing

@Suite struct ResponseHeaderTests {
    @Test func aHeaderIsEncodedAsAnyOtherMessage() {
        let numbers: [UInt64] = [0, 1, 0x7f, 0x80, 1 << 56, 1 << 63, .max]
        for id in numbers {
            for count in numbers {
                let header = ResponseHeader(
                    clusterID: ClusterID(id), memberID: MemberID(~id), revision: Revision(Int64(bitPattern: count)),
                    raftTerm: Term(count))
                var (actual, expected) = (ByteWriter(), ByteWriter())
                header.encodeAsField(into: &actual)
                expected.writeMessage(1) { header.encodeFields(into: &$0) }
                #expect(actual.bytes == expected.bytes)
            }
        }
    }
}
