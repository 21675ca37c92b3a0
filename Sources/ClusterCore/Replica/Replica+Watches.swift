import Base
import DequeModule
import Store

// What clients ask of the watch hub. It waits, in order, while a job has the hub or the turn has done its part.
extension Replica {
    enum WatchInput {
        case open(fragmentBytes: Int, at: Instant)
        case request(WatchRequest, refusal: WatchRefusal?)
        case delivered(responses: Int, bytes: Int)
        case returned(ReturnedResponses)
        case close
    }

    struct Watches {
        var waiting = Deque<(stream: WatchStreamID, input: WatchInput)>()
        /// The memory of the requests among them.
        var waitingBytes = 0
        /// The steps that inputs have taken in this turn.
        var steps = 0
        /// As the hub last reported them.
        var watcherBytes = 0
        var largeResponseBytes = 0
    }

    func takeWatch(
        _ control: WatchControl, on stream: WatchStreamID, at now: Instant, into effects: inout ReplicaEffects
    ) {
        switch control {
        case .open(let requiresLeader, let credential):
            // Without a stream its requests find nothing, so that no event comes before the refusal.
            if requiresLeader, refusesForLackOfLeader { return effects.leaderlessStreams.append(stream) }
            if credential != .none { callers.ofStreams[stream] = WatchCaller(credential: credential) }
            tellHub(.open(fragmentBytes: options.maxRequestBytes + (512 << 10), at: now), on: stream, into: &effects)
            if requiresLeader { leadership.add(stream) }
        case .requireLeader:
            if leadership.isAbsent { return effects.leaderlessStreams.append(stream) }
            leadership.add(stream)
        case .request(let request):
            takeWatchRequest(request, on: stream, at: now, into: &effects)
        case .delivered(let responses, let bytes):
            tellHub(.delivered(responses: responses, bytes: bytes), on: stream, into: &effects)
        case .close:
            closeWatchStream(stream, into: &effects)
        }
    }

    func closeWatchStream(_ stream: WatchStreamID, into effects: inout ReplicaEffects) {
        tellHub(.close, on: stream, into: &effects)
        leadership.streams.removeValue(forKey: stream)
        if !callers.ofStreams.isEmpty, let waiting = callers.ofStreams.removeValue(forKey: stream)?.waiting {
            watches.waitingBytes -= waiting.reduce(0) { $0 + $1.heldBytes }
        }
    }

    /// A connection gives back responses that its client has no room for.
    package func takeBack(_ returned: ReturnedResponses, on stream: WatchStreamID, into effects: inout ReplicaEffects) {
        if !isHalted { tellHub(.returned(returned), on: stream, into: &effects) }
    }

    private static let bytesPerWaitingInput = 256

    /// Tells the hub how much memory its responses may take now.
    package func setRoomForWatchers(bytes: Int, large hasRoomForLargeResponse: Bool) {
        guard let hub = keyspace?.hub else { return }
        // Each response causes an input. So these must not pile up while the hub continues to send.
        hub.roomBytes = bytes - watches.waiting.count * Replica.bytesPerWaitingInput
        hub.hasRoomForLargeResponse = hasRoomForLargeResponse
    }

    /// The memory that watchers wait for. While a job has the hub, they wait only for that job.
    package var watchersLackRoom: (forEvents: Bool, forLargeResponse: Bool) {
        guard !isHalted, !isRemoved, let hub = keyspace?.hub else { return (false, false) }
        return hub.lacksRoom
    }

    /// Counts a request that has to wait. Past the limit it ends the stream and returns false.
    func admitWaiting(_ request: WatchRequest, on stream: WatchStreamID, into effects: inout ReplicaEffects) -> Bool {
        guard watches.waitingBytes < options.watchLimits.watcherBytes / 2 else {
            closeWatchStream(stream, into: &effects)
            effects.report(.watchRequests)
            effects.overloadedStreams.append(stream)
            return false
        }
        watches.waitingBytes += request.heldBytes
        return true
    }

    func tellHub(_ input: WatchInput, on stream: WatchStreamID, into effects: inout ReplicaEffects) {
        if watches.waiting.isEmpty, tellHubNow(input, on: stream, into: &effects) { return }
        if case .request(let request, _) = input, !admitWaiting(request, on: stream, into: &effects) { return }
        watches.waiting.append((stream, input))
    }

    private func tellHubNow(_ input: WatchInput, on stream: WatchStreamID, into effects: inout ReplicaEffects) -> Bool {
        guard let hub = keyspace?.hub else { return false }
        let steps = hub.steps(of: input, on: stream)
        guard watches.steps + steps <= options.stepsPerTurn else { return false }
        watches.steps += steps
        hub.take(input, on: stream, into: &effects.watch)
        return true
    }

    func takeWaitingWatchInputs(into effects: inout ReplicaEffects) {
        while let (stream, input) = watches.waiting.first, tellHubNow(input, on: stream, into: &effects) {
            _ = nextWaitingWatchInput()
        }
    }

    private func nextWaitingWatchInput() -> (stream: WatchStreamID, input: WatchInput)? {
        guard let next = watches.waiting.popFirst() else { return nil }
        if case .request(let request, _) = next.input { watches.waitingBytes -= request.heldBytes }
        if watches.waiting.isEmpty { watches.waiting = [] }
        return next
    }

    func startWatchInputJob(at now: Instant, into effects: inout ReplicaEffects) {
        var inputs: [(stream: WatchStreamID, input: WatchInput)] = []
        var steps = 0
        // Writes wait for the job, so it does about as much as some turns.
        while steps < 4 * options.stepsPerTurn, let next = nextWaitingWatchInput() {
            steps += hub.steps(of: next.input, on: next.stream)
            inputs.append(next)
        }
        runJob(at: now, into: &effects) { keyspace in
            var outputs: [WatchOutput] = []
            for (stream, input) in inputs { keyspace.hub.take(input, on: stream, into: &outputs) }
            return outputs
        } then: { _, outputs, _, effects in
            effects.watch += outputs
        }
    }

    func startCatchUpJob(at now: Instant, into effects: inout ReplicaEffects) {
        // Writes wait for the job, so it is short. Fewer bytes would cut responses that etcd sends whole.
        let budget = WatchCatchUpBudget(revisions: 2_000, passes: 4)
        runJob(at: now, into: &effects) { keyspace in
            Result { () throws(ServiceError) in
                var outputs: [WatchOutput] = []
                _ = try keyspace.hub.catchUp(budget, history: keyspace.historyWithGrace, into: &outputs)
                return outputs
            }
        } then: { replica, result, _, effects in
            switch result {
            case .success(let outputs): effects.watch += outputs
            case .failure(let error):
                replica.halt(replica.applied.index, "history cannot be read: \(error)", into: &effects)
            }
        }
    }
}

extension WatchHub {
    fileprivate func take(_ input: Replica.WatchInput, on stream: WatchStreamID, into outputs: inout [WatchOutput]) {
        switch input {
        case .open(let fragmentBytes, let now): openStream(stream, fragmentBytes: fragmentBytes, at: now)
        case .request(let request, let refusal): handle(request, on: stream, refusal: refusal, into: &outputs)
        case .delivered(let responses, let bytes): delivered(stream, responses: responses, bytes: bytes)
        case .returned(let returned): takeBack(returned, on: stream, into: &outputs)
        case .close: closeStream(stream)
        }
    }

    fileprivate func steps(of input: Replica.WatchInput, on stream: WatchStreamID) -> Int {
        switch input {
        case .delivered: 0
        case .open, .request(.create, _): 1
        case .request, .returned, .close: steps(on: stream)
        }
    }
}

extension WatchRequest {
    /// About the memory that it takes while it waits.
    package var heldBytes: Int {
        guard case .create(let request) = self else { return 128 }
        return 256 + request.key.count + request.rangeEnd.count
    }
}
