import Base
import NIOCore
import QuarterdeckGRPC
import QuarterdeckWire

/// Finds out whether a member can serve when its answer to a call is overdue. It reads a key that the member has itself, and asks for a leader: a member that
/// works answers at once, however long the call takes. Calls that are overdue at the same time share one check. Confined to the client's loop.
final class HealthCheck: CallReceiver {
    /// A call without an answer for this long is overdue. A member that does not answer the check for as long is left.
    static let patience = TimeAmount.seconds(1)

    private static let request: [UInt8] = {
        var writer = ByteWriter(capacity: 64)
        RangeQuery(.single(Key([0])), isSerializable: true, keysOnly: true).encode(into: &writer)
        return writer.bytes
    }()

    private let core: ClientCore
    private let connection: ClientConnection
    private let bytesBefore: Int
    private var stream: StreamID?
    private var timer: Scheduled<Void>?
    private var waiting: [(Bool) -> Void]

    private init(_ connection: ClientConnection, _ core: ClientCore, _ answer: @escaping (Bool) -> Void) {
        self.connection = connection
        self.core = core
        bytesBefore = connection.receivedBytes
        waiting = [answer]
    }

    /// Calls `answer` later, with false if the member cannot serve. Further calls go to other members then.
    /// - Parameter token: without one the member may refuse the check. That is an answer, too.
    static func run(
        on connection: ClientConnection, core: ClientCore, token: MetadataField?, _ answer: @escaping (Bool) -> Void
    ) {
        if let check = connection.healthCheck { return check.waiting.append(answer) }
        let check = HealthCheck(connection, core, answer)
        let metadata: [MetadataField] = ClientCore.onlyHasLeader + [token].compactMap(\.self)
        guard connection.hasRoom(stays: false),
            let stream = connection.start(ClientCore.path(.range), metadata: metadata, timeout: nil, receiver: check)
        else { return }
        connection.healthCheck = check
        check.stream = stream
        connection.send(stream, request, endsStream: true)
        let bound = NIOLoopBound(check, eventLoop: core.loop)
        check.timer = core.loop.scheduleTask(in: patience) { bound.value.timeUp() }
    }

    private func timeUp() {
        guard connection.healthCheck === self else { return }
        // The check waits behind a large response. Another member would send it over the same link again.
        let isWell = connection.receivedBytes - bytesBefore >= InboundTraffic.bulkBytes
        // This comes before the cancellation, because the check may be the connection's last call.
        if !isWell { core.pool.gaveNoAnswer(connection, within: HealthCheck.patience) }
        if let stream { connection.cancel(stream) }
        end(isWell: isWell)
    }

    override func finished(_ status: CallStatus, from connection: ClientConnection) {
        if status.isNoLeader { core.pool.avoid(connection.endpoint, .unavailable) }
        end(isWell: !status.isNoLeader)
    }

    private func end(isWell: Bool) {
        guard connection.healthCheck === self else { return }
        connection.healthCheck = nil
        timer?.cancel()
        for answer in waiting { answer(isWell) }
    }
}
