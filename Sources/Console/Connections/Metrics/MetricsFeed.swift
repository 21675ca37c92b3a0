import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// Reads the members' `/metrics` periodically and reports the changes since the last reading.
package final class MetricsFeed: Sendable {
    /// The endpoint of a page.
    package struct Place: Hashable, Sendable {
        package var endpoint: Endpoint
        /// The member whose page is expected there. nil: not known before the page is read.
        package var member: MemberID?

        package init(endpoint: Endpoint, member: MemberID?) {
            self.endpoint = endpoint
            self.member = member
        }
    }

    package struct Finding: Sendable {
        package var member: MemberID
        /// The endpoint from which its page was read.
        package var endpoint: Endpoint
        package var startedAt: Moment?
        /// nil: this was the first reading.
        package var sample: MetricsSample?
        package var quotaBytes: Int64?
        package var clock: ClockOffset?
        /// Its connections to the other members.
        package var peers: [PeerContact] = []
        package var compactRevision: Revision?
    }

    private struct State {
        var before: [MemberID: (reading: MetricsReading, at: Int64)] = [:]
        var clocks: [MemberID: ServerClock] = [:]
        var contacts: [MemberID: PeerContacts] = [:]
        var loop: ChildTask<Void>?
        var periodMilliseconds: Int64?
    }

    private let fetch: @Sendable (Endpoint) async throws -> MetricsProbe.Page
    private let places: @Sendable () -> [Place]
    private let report: @Sendable (Result<[Finding], MetricsProbe.Failure>) -> Void
    private let state = Mutex(State())

    /// - Parameters:
    ///   - places: called before each round.
    ///   - report: receives the results of a round, by member, or a failure if no page could be read.
    package init(
        page fetch: @escaping @Sendable (Endpoint) async throws -> MetricsProbe.Page, places: @escaping @Sendable () -> [Place],
        report: @escaping @Sendable (Result<[Finding], MetricsProbe.Failure>) -> Void
    ) {
        self.fetch = fetch
        self.places = places
        self.report = report
    }

    /// For sources without the server's time.
    convenience init(
        fetch: @escaping @Sendable (Endpoint) async throws -> String, places: @escaping @Sendable () -> [Place],
        report: @escaping @Sendable (Result<[Finding], MetricsProbe.Failure>) -> Void
    ) {
        self.init(page: { MetricsProbe.Page(text: try await fetch($0)) }, places: places, report: report)
    }

    /// nil: stop.
    package func setPeriod(milliseconds: Int64?, in tasks: TaskTree) {
        state.withLock { state in
            guard state.periodMilliseconds != milliseconds else { return }
            state.periodMilliseconds = milliseconds
            state.loop?.cancel()
            state.loop = milliseconds.map { period in tasks.start { await self.run(period) } }
        }
    }

    private func run(_ periodMilliseconds: Int64) async {
        var due = Clock.monotonicNanoseconds()
        while !Task.isCancelled {
            // The first figures need a second page, so do not wait long for it.
            let isFirst = state.withLock { $0.before.isEmpty }
            await read()
            due = max(due + min(periodMilliseconds, isFirst ? 1_000 : .max) * 1_000_000, Clock.monotonicNanoseconds())
            try? await Task.sleep(for: .nanoseconds(max(0, due - Clock.monotonicNanoseconds())), tolerance: .milliseconds(10))
        }
    }

    /// One round. All pages are read in parallel, so that a slow one delays the others by the time limit at most.
    func read() async {
        let places = self.places()
        guard !places.isEmpty else { return }
        var pages: [(place: Place, page: Result<(MetricsReading, ServerTime?), MetricsProbe.Failure>)] = []
        await withTaskGroup(of: (Place, Result<(MetricsReading, ServerTime?), MetricsProbe.Failure>).self) { group in
            for place in places {
                group.addTask { [fetch] in
                    do {
                        let page = try await fetch(place.endpoint)
                        return (place, .success((MetricsReading(page.text), page.time)))
                    } catch {
                        return (place, .failure(error as? MetricsProbe.Failure ?? MetricsProbe.Failure(description: "\(error)")))
                    }
                }
            }
            for await (place, page) in group { pages.append((place, page)) }
        }
        guard !Task.isCancelled else { return }
        var failures: [String] = []
        var found: [MemberID: (MetricsReading, ServerTime?, Endpoint)] = [:]
        for (place, page) in pages {
            switch page {
            case .success(let reading):
                // The page names its member. This may not be the expected one, for example behind a load balancer.
                if let member = reading.0.member ?? place.member {
                    found[member] = (reading.0, reading.1, place.endpoint)
                } else {
                    failures.append("\(place.endpoint.text): the page does not name its member")
                }
            case .failure(let failure): failures.append("\(place.endpoint.text): \(failure)")
            }
        }
        if found.isEmpty { return report(.failure(MetricsProbe.Failure(description: failures.sorted().first ?? "nothing"))) }
        report(.success(differences(found)))
    }

    private func differences(_ found: [MemberID: (MetricsReading, ServerTime?, Endpoint)]) -> [Finding] {
        let now = Clock.monotonicNanoseconds()
        return state.withLock { state in
            found.sorted { $0.key < $1.key }.map { member, page in
                let (reading, time, endpoint) = page
                if let time { state.clocks[member, default: ServerClock()].receive(time) }
                let old = state.before.updateValue((reading, now), forKey: member)
                let sample = old.map { reading.since($0.reading, node: member, at: Clock.now(), spanMilliseconds: (now - $0.at) / 1_000_000) }
                return Finding(
                    member: member, endpoint: endpoint, startedAt: reading.startMoment, sample: sample, quotaBytes: reading.quotaBytes, clock: state.clocks[member]?.offset,
                    peers: state.contacts[member, default: PeerContacts()].read(reading, at: Clock.now()), compactRevision: reading.compactRevision)
            }
        }
    }
}
