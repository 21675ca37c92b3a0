import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import Synchronization

/// Makes a linearizable read through each member once a second, and reports those without an answer. Such a read needs a leader and a majority, as a write does,
/// and changes nothing.
struct ReadCheck: Sendable {
    /// It need not exist.
    private static let key = Array("quarterdeck/read-check".utf8)

    let client: EtcdClient
    let members: @Sendable () -> [MemberID: Endpoint]
    let post: @Sendable ([StalledRead]) -> Void

    func run() async {
        while !Task.isCancelled {
            let next = ContinuousClock.now + .milliseconds(StalledRead.limitMilliseconds), askedAt = Clock.now()
            let stalled = await withTaskGroup(of: MemberID?.self) { group in
                for (member, endpoint) in members() { group.addTask { await answers(endpoint) ? nil : member } }
                return await group.reduce(into: [MemberID]()) { if let member = $1 { $0.append(member) } }
            }
            // A pause of this process ends every time limit, and is not the members' fault.
            let isSound = Clock.now() - askedAt < 2 * StalledRead.limitMilliseconds
            if !stalled.isEmpty, isSound, !Task.isCancelled { post(stalled.sorted().map { StalledRead(node: $0, askedAt: askedAt) }) }
            try? await Task.sleep(until: next, tolerance: .milliseconds(100))
        }
    }

    private func answers(_ endpoint: Endpoint) async -> Bool {
        do {
            let options = CallOptions(timeout: .milliseconds(StalledRead.limitMilliseconds), endpoint: endpoint)
            _ = try await client.range(RangeQuery(.single(Key(ReadCheck.key)), countOnly: true), options: options)
            return true
        } catch EtcdError.service(let refusal) {
            // A server checks permissions after a majority has confirmed the read. Other refusals come at once, and show nothing.
            return ![.unavailable, .deadlineExceeded, .unknown].contains(refusal.code)
        } catch {
            return false
        }
    }
}
