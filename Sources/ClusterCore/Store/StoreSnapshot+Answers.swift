import Base

// Response messages, written into a buffer whose owner limits their size.
extension StoreSnapshot {
    /// Writes a RangeResponse. Errors as for `range`, and `AnswerBuffer.stopped`.
    package func answer(
        _ request: RangeRequest, header: ResponseHeader, reader: any BackendReader, into buffer: inout AnswerBuffer
    ) throws(ServiceError) {
        do throws(ReadFault) {
            try write(request, header: header, reader: reader, into: &buffer)
        } catch {
            throw error.serviceError
        }
    }

    /// Writes the TxnResponse of a transaction that only reads. Errors as for a range.
    /// - Returns: the number of its ranges that were read.
    package func answer(
        _ request: TxnRequest, header: ResponseHeader, reader: any BackendReader, into buffer: inout AnswerBuffer
    ) throws(ServiceError) -> Int {
        let answer = try unreadAnswer(to: request, reader: reader)
        try answer.write(header: header, reader: reader, into: &buffer)
        return answer.operations
    }

    /// The answer to a range, with nothing read yet.
    package func unreadAnswer(to request: RangeRequest) -> WriteAnswer {
        WriteAnswer(outcome: .range(WriteAnswer.Read(request, on: self)), after: self)
    }

    /// The answer to a transaction that only reads. Its compares are evaluated, and its ranges are not read yet.
    package func unreadAnswer(to request: TxnRequest, reader: any BackendReader) throws(ServiceError) -> WriteAnswer {
        precondition(request.isReadOnly, "a transaction that writes was routed as read-only")
        let path: TxnPath
        do throws(ReadFault) {
            path = try choosePath(request, reader: reader)
            try checkRanges(request, path)
        } catch {
            throw error.serviceError
        }
        var reads: [WriteAnswer.Outcome] = []
        for case .range(let range) in path[0] ? request.success : request.failure {
            reads.append(.range(WriteAnswer.Read(range, on: self)))
        }
        return WriteAnswer(outcome: .txn(revision, succeeded: path[0], reads), after: self)
    }

    func write(
        _ request: RangeRequest, header: ResponseHeader, reader: any BackendReader, into buffer: inout AnswerBuffer
    ) throws(ReadFault) {
        header.at(revision).encodeAsField(into: &buffer.writer)
        guard buffer.maxBytes < .max, isDivisible(request) else {
            let outcome = try appendRange(request, reader: reader, into: &buffer)
            buffer.writer.writeField(3, outcome.more)
            buffer.writer.writeField(4, outcome.count)
            return
        }
        var rest: RangeRest? = RangeRest(request)
        while let next = rest {
            try buffer.checkpoint()
            let room = buffer.maxBytes - buffer.writer.bytes.count
            do throws(ServiceError) {
                rest = try goOn(next, maxBytes: room, reader: reader, into: &buffer.writer)
            } catch {
                throw .service(error)
            }
        }
    }

    /// Writes the current key-values of `range`, each as field `field`.
    func writeValues(
        of range: KeyRange, field: UInt32, reader: any BackendReader, into buffer: inout AnswerBuffer
    ) throws(ReadFault) {
        var fault: ReadFault?
        index.forEach(in: KeyBounds(range), skipsDead: true) { _, entry in
            guard entry.pointee.isLive else { return true }
            do throws(ReadFault) {
                try buffer.checkpoint()
                try withValue(entry.pointee.latest, reader) { buffer.writer.writeEncodedMessage(field, $0) }
            } catch {
                fault = error
            }
            return fault == nil
        }
        if let fault { throw fault }
    }
}
