import Base
import QuarterdeckModel
import QuarterdeckValues

extension ReceivedEvent {
    init(
        at: Moment, revision: Revision, isDelete: Bool, key: Key, value: [UInt8], previousValue: [UInt8]?,
        version: Int64, lease: LeaseID
    ) {
        let kv = KeyValue(key: key.bytes, value: value, modRevision: revision, version: version, lease: lease)
        let previous = previousValue.map { KeyValue(key: key.bytes, value: $0) }
        self.init(WatchEvent(kind: isDelete ? .delete : .put, kv: kv, previous: previous), at: at)
        compare()
    }
}
