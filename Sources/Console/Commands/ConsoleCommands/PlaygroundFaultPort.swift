import QuarterdeckHTTP
import QuarterdeckPlayground
import QuarterdeckSession
import QuarterdeckSystem
import Synchronization

/// The interface for faults at the address of `--fault-listen`. The one on 127.0.0.1 keeps its own port and token.
final class PlaygroundFaultPort: PlaygroundCompanion {
    private let address: HTTPListener.Address
    private let token: String
    private let network: PlaygroundNetwork
    private let isReadOnly: Bool
    private let listener = Mutex<HTTPListener?>(nil)

    init(address: HTTPListener.Address, token: String, network: PlaygroundNetwork, isReadOnly: Bool) {
        self.address = address
        self.token = token
        self.network = network
        self.isReadOnly = isReadOnly
    }

    func begin(on playground: RunningPlayground) async throws {
        let interface = FaultInterface(
            host: playground.host, board: playground.board, survey: playground.survey, isReadOnly: isReadOnly,
            token: token, network: network)
        do {
            let started = try await HTTPListener.start(address, nil) { await interface.answer($0) }
            listener.withLock { $0 = started }
        } catch {
            throw CommandFailure(description: "--fault-listen: \(error)")
        }
    }

    func end() async { abandon() }
    func abandon() { listener.withLock { $0.take() }?.close() }
}
