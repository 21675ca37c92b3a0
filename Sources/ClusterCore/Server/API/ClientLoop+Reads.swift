import Base
import NIOCore
import QuarterdeckAuth
import QuarterdeckGRPC
import Replica
import Store

// Reads on the snapshots that the member grants.
extension ClientLoop {
    func reader(for backend: any Backend) throws(BackendError) -> any BackendReader {
        if let current = reads.current, current.backend === backend { return current.reader }
        // The member has a new backend after it installed a snapshot.
        let reader = try backend.makeReader()
        reads.current = (backend, reader)
        return reader
    }

    /// Serves a batch that has only plain reads, if the member allows that.
    func serveByStandingGrant() -> Bool {
        guard outgoing.plainReads > 0, outgoing.plainReads == outgoing.events.count, outgoing.returning.isEmpty,
            !life.isPaused, var grant = port.standingGrant
        else { return false }
        for case .request(let token, _, _, _) in outgoing.events { grant.tokens.append(token) }
        outgoing.events.removeAll(keepingCapacity: true)
        (outgoing.isScheduled, outgoing.requests, outgoing.plainReads, outgoing.since) = (false, 0, 0, nil)
        port.metrics.clientReceivedBytes.add(exchange(&traffic.received, with: 0), ordering: .relaxed)
        var delivery = ReplicaDelivery()
        delivery.grants = [grant]
        deliver(delivery)
        return true
    }

    func evaluate(_ grant: ReadGrant) {
        // `/livez` needs only the grant. The backend's first page may be on a disk that hangs.
        guard surface != .metrics else {
            for token in grant.tokens { if let place = find(token.slot) { answerProbe(place) } }
            return
        }
        let reader: any BackendReader
        do throws(BackendError) {
            reader = try self.reader(for: grant.backend)
            try reader.refresh()
        } catch {
            let failure = ServiceError(.internal, "etcdserver: \(error.description)")
            for token in grant.tokens { if let place = find(token.slot) { fail(place, failure) } }
            return
        }
        defer { reader.release() }
        member.revision = max(member.revision, grant.snapshot.revision)
        member.term = max(member.term, grant.term)
        let header = ResponseHeader(clusterID: identity.cluster, memberID: identity.member, raftTerm: grant.term)
        for token in grant.tokens {
            guard let place = find(token.slot) else { continue }
            if calls[place].wasDeferred, let connection = connection(place) { touch(connection) }
            let isWhole = calls[place].readsWholeMessage
            if isWhole, !hasRoom(forMessageOf: 1, orPutsOff: place) { continue }
            let caller = grant.callers[token]
            func read(_ kind: PendingRead.Kind, _ permit: () throws(ServiceError) -> Void) {
                do throws(ServiceError) { try permit() } catch { return fail(place, error) }
                answer(
                    PendingRead(
                        token: token, kind: kind, snapshot: grant.snapshot, backend: grant.backend, header: header),
                    place, reader)
            }
            switch calls[place].work {
            case .range(let call):
                if port.metrics.stages.isOn { calls[place].granted = time }
                read(.range(call)) { () throws(ServiceError) in
                    try grant.auth.requirePermission(for: call.request, by: caller)
                }
            case .readTxn(let body):
                let request = TxnRequest(checked: body)
                if isWhole, !hasRoom(forMessageOf: request.decodedBytes, orPutsOff: place) { continue }
                // Nothing is put, so no lease is concerned.
                read(.txn(request)) { () throws(ServiceError) in
                    try grant.auth.requirePermission(for: request, by: caller, keysOfLease: { _ in [] })
                }
            case .weighedTxn(let body): weigh(TxnRequest(checked: body), body, place, grant, caller)
            case .rangeStream(let call): send(call, place, grant, caller, header, reader)
            case .probe(let probe):
                probe.granted?(grant)
                answerProbe(place, caller)
            case .hash: read(.hash(through: nil)) { () throws(ServiceError) in try grant.auth.requireRoot(caller) }
            case .hashKV(let revision):
                read(.hash(through: revision)) { () throws(ServiceError) in try grant.auth.requireRoot(caller) }
            case .authQuery(let query): answer(query, place, grant, caller, header)
            case .login(let call): compare(call, place, grant)
            case .snapshot(let call) where call.hasBegun: advance(call, place)
            case .snapshot(let call):
                do throws(ServiceError) {
                    try grant.auth.requireRoot(caller)
                    begin(call, place, token, of: grant.backend)
                } catch {
                    fail(place, error)
                }
            case .lockElection(let call): look(call, place, grant, caller, header, reader)
            case .free, .answered, .answeredWith, .renewal, .watch, .keepAlive, .healthWatch, .observe, .admission,
                .held:
                preconditionFailure("the member granted a read to \(calls[place].method)")
            }
        }
    }

    func hasRoom(forMessageOf bytes: Int, orPutsOff place: Int) -> Bool {
        connection(place)?.takesMessage(of: bytes, orPutsOff: place) ?? true
    }

    private func answerProbe(_ place: Int, _ caller: Caller? = nil) {
        guard case .probe(let probe) = calls[place].work else {
            preconditionFailure("\(calls[place].method) is no probe")
        }
        close(place)
        if probe.identified == nil, probe.granted == nil { counters.read() }
        if let caller { probe.identified?(caller.user) }
        probe.finish(nil)
    }

    /// Every member evaluates the compares of a write, and all later writes wait for that.
    /// These take about a second.
    private static let maxCompareSteps = 128 << 20

    /// Proposes a transaction that compares ranges, unless they are too large.
    private func weigh(_ request: TxnRequest, _ body: [UInt8], _ place: Int, _ grant: ReadGrant, _ caller: Caller?) {
        let steps = grant.snapshot.compareSteps(of: request)
        guard steps > ClientLoop.maxCompareSteps else {
            setWork(place, .answered)
            return ask(place, .propose(.txn, body: body, cost: request.quotaCost))
        }
        do throws(ServiceError) {
            try grant.auth.requirePermission(for: request, by: caller, keysOfLease: { _ in [] })
        } catch {
            return fail(place, error)
        }
        let facts = "they take \(steps) steps, and a transaction that writes may take \(ClientLoop.maxCompareSteps)"
        fail(
            place,
            ServiceError(
                .resourceExhausted,
                "etcdserver: the compares cover too many keys: \(facts); compare fewer or smaller ranges"))
    }

    /// Asks the member for a read and says whether it succeeded.
    func probe(linearizable: Bool, _ body: @escaping (ServiceError?) -> Void) {
        guard !life.isClosed else { return body(.stopped) }
        ask(open(nil, 0, .range, .probe(ReadProbe(body))), linearizable ? .read : .localRead)
    }

    func endpoint(_ place: Int) -> (connection: GRPCConnection?, stream: StreamID) { (calls[place].connection, calls[place].stream) }
}
