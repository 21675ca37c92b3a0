import Base
import Store

extension WatchRequest {
    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .create(let request): writer.writeMessage(1) { request.encode(into: &$0) }
        case .cancel(let id): writer.writeMessage(2) { $0.writeField(1, id.rawValue) }
        case .progress: writer.writeMessage(3) { _ in }
        case .unknown: break
        }
    }
}

extension WatchCreateRequest {
    public func encode(into writer: inout ByteWriter) {
        writer.writeField(1, key)
        writer.writeField(2, rangeEnd)
        writer.writeField(3, startRevision.rawValue)
        writer.writeField(4, progressNotify)
        if !filters.isEmpty {
            writer.writeMessage(5) {
                if filters.contains(.noPut) { $0.writeVarint(0) }
                if filters.contains(.noDelete) { $0.writeVarint(1) }
            }
        }
        writer.writeField(6, previousKV)
        writer.writeField(7, watchID.rawValue)
        writer.writeField(8, fragment)
    }
}
