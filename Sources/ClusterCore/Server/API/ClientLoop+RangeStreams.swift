import Base
import QuarterdeckAuth
import QuarterdeckGRPC
import Replica
import Store

extension ClientLoop {
    /// The store is there to be read: sends the next part.
    func send(_ call: RangeStream, _ place: Int, _ grant: ReadGrant, _ caller: Caller?, _ header: ResponseHeader, _ reader: any BackendReader) {
        let (connection, stream) = endpoint(place)
        guard let connection else { return }
        do throws(ServiceError) {
            try grant.auth.requirePermission(for: call.rest, by: caller)
            let target = min(identity.options.maxRequestBytes, max(connection.answerRoom, ClientLoop.leastShareBytes))
            let (message, isLast) = try call.next(grant.snapshot, header, target: target, reader: reader)
            connection.send(message, on: stream)
            counters.send(.rangeStream)
            counters.read()
            guard isLast else { return advance(call, place) }
            drop(place, .ok)
            connection.finish(stream, .ok, "")
        } catch {
            fail(place, error)
        }
    }

    /// Asks for the next part, unless the client has enough to read.
    func advance(_ call: RangeStream, _ place: Int) {
        let (connection, stream) = endpoint(place)
        guard let connection else { return }
        calls[place].wasDeferred = false
        let mark = connection.answerRoom > 0 ? bounds.maxBufferedRangeStreamBytes : 0
        if connection.session.bufferedBytes(stream) > mark { return connection.session.notifyWhenDrained(stream, below: mark) }
        // The first part has shown that the member is up to date, and the others are at its revision.
        ask(place, .localRead)
    }
}
