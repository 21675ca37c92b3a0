import Base
import Client
import Synchronization

/// Lengthens the timeouts of probes to an endpoint that responds slowly, up to the user's timeout.
///
/// Short timeouts show a hung member within seconds, but would call a slow one absent.
final class ProbeTimeouts: Sendable {
    /// A probe on a new connection takes several round trips.
    private static let factor: Int64 = 4
    private static let keptCount = 5
    /// Members come and go, and so do their endpoints.
    private static let endpointLimit = 1_000

    let longest: TimeSpan
    /// Of the last responses to Status.
    private let nanoseconds = Mutex<[Endpoint: [Int64]]>([:])

    init(longest: TimeSpan) { self.longest = longest }

    func record(nanoseconds took: Int64, at endpoint: Endpoint) {
        nanoseconds.withLock { all in
            if all.count >= Self.endpointLimit { all = [:] }
            all[endpoint] = (all[endpoint] ?? []).suffix(Self.keptCount - 1) + [took]
        }
    }

    func timeout(at endpoint: Endpoint?, atLeast shortest: TimeSpan) -> TimeSpan {
        let took = endpoint.flatMap { endpoint in nanoseconds.withLock { $0[endpoint]?.max() } } ?? 0
        return max(shortest, min(longest, TimeSpan(nanoseconds: Self.factor * took)))
    }
}
