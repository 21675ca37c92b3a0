import Base
import Client
import QuarterdeckModel
import Synchronization

/// The cheapest call that a member answers only after a majority has confirmed its leader.
///
/// It counts a key. If the user may not read that key, it asks for a linearizable list of the members instead:
/// a steady stream of PermissionDenied would hide real refusals in the servers' metrics.
package final class LinearizableRead: Sendable {
    /// It need not exist.
    private let key: Key

    private let client: EtcdClient
    /// The user who was refused, and whether the servers know linearizable lists. Releases before 3.5 do not.
    private let denial = Mutex<(user: String?, mayList: Bool)?>(nil)

    package init(_ client: EtcdClient) {
        self.client = client
        key = client.configuration.keyGuard?.prefix ?? Key("quarterdeck/read-check")
    }

    /// - Returns: nil if the answer has no revision.
    package func run(_ options: CallOptions) async throws -> ResponseHeader? {
        let user = client.configuration.user
        let known = denial.withLock { $0?.user == user ? $0 : nil }
        if known?.mayList == true {
            _ = try await client.members(isLinearizable: true, options: options)
            return nil
        }
        do {
            return try await client.range(RangeQuery(.single(key), countOnly: true), options: options).header
        } catch let error as EtcdError where error.isService(.permissionDenied) {
            // A server checks permissions after the confirmation, so the read was served.
            if known == nil, let mayList = await knowsLinearizableLists(options) {
                denial.withLock { $0 = (user, mayList) }
            }
            return nil
        }
    }

    /// nil: no answer, so the next read asks again.
    private func knowsLinearizableLists(_ options: CallOptions) async -> Bool? {
        do {
            return Release(try await client.status(options: options).version) >= Release("3.5.0")
        } catch {
            // Only releases after 3.5.0 have refused Status to users without the root role.
            return (error as? EtcdError)?.isService(.permissionDenied) == true ? true : nil
        }
    }
}
