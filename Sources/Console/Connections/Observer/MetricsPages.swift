import Base
import Client
import QuarterdeckModel

/// A member's `/metrics`.
package struct MemberPage: Sendable {
    package var text: String
    var reading: MetricsReading
    var serverTime: ServerTime?
    var at: Moment
    /// The start of its process, by our clock. It stays the same until the member restarts. nil: not reported.
    fileprivate(set) var startedAt: Moment?

    init(_ page: MetricsProbe.Page, at now: Moment) {
        (text, reading, serverTime, at) = (page.text, MetricsReading(page.text), page.time, now)
        startedAt = process?.startedAt
    }

    var totals: StallTotals {
        StallTotals(
            fsyncs: MetricsReading.difference(reading.walFsync, nil),
            commits: MetricsReading.difference(reading.backendCommit, nil), uptimeMilliseconds: uptimeMilliseconds)
    }

    var uptimeMilliseconds: Int64? { startedAt.map { max(0, at.since($0).milliseconds) } }

    private var process: ProcessStart? {
        // The member has read its clock between request and response. Take the least offset that this allows.
        let offset: Int64? = serverTime.map { time in
            let second = Moment(milliseconds: time.seconds * 1_000)
            return max(second.since(time.answered).milliseconds, min(0, second.since(time.asked).milliseconds + 999))
        }
        return reading.startMoment.map { ProcessStart(reported: $0, seenAt: at, offsetMilliseconds: offset ?? 0) }
    }

    fileprivate func isRestart(after earlier: MemberPage) -> Bool {
        let haveFallen: Bool = reading.hasLowerCounters(than: earlier.reading)
        guard let new = process, let old = earlier.process else { return haveFallen }
        return new.isRestart(after: old, haveCountersFallen: haveFallen)
    }
}

/// Finds each member's `/metrics`, and compares each page with the one before.
struct MetricsPages: Sendable {
    /// The last page of one member, and the values that need earlier ones.
    struct Series {
        /// Over a shorter time, rates would be noise.
        private static let shortestSampleMilliseconds: Int64 = 500

        private(set) var page: MemberPage
        private(set) var peers: [PeerContact] = []
        private(set) var clock = ServerClock()
        private(set) var hasSample = false
        private var contacts = PeerContacts()
        /// The page at which the last sample has ended.
        private var base: MemberPage

        init(_ first: MemberPage) { (page, base) = (first, first) }

        fileprivate mutating func take(_ new: MemberPage, of member: MemberID) -> MetricsSample? {
            // An embedded node restarts within its process.
            let isNewProcess: Bool = new.isRestart(after: page) && new.reading.startedAt != page.reading.startedAt
            let known: Moment? = exchange(&page, with: new).startedAt
            if !isNewProcess, let known { page.startedAt = known }
            peers = contacts.read(new.reading, at: new.at)
            if let time = new.serverTime { clock.receive(time) }
            let span = new.at.since(base.at).milliseconds
            guard !(0..<Self.shortestSampleMilliseconds).contains(span) else { return nil }
            let old = exchange(&base, with: new)
            hasSample = true
            // A clock that was set back leaves no span.
            guard span >= 0 else { return nil }
            return new.reading.since(
                old.reading, node: member, at: new.at, spanMilliseconds: span, isRestarted: new.isRestart(after: old))
        }
    }

    /// Addresses that the user has named for metrics.
    private let named: [Endpoint]
    /// If there is one for each given endpoint, they belong together by their order.
    private let paired: [Endpoint: Endpoint]
    /// The client addresses of the members that have another port for their page.
    private let separate: Set<Endpoint.Address>
    private(set) var outcomes: [Endpoint: Outcome<MemberPage>] = [:]
    private(set) var series: [MemberID: Series] = [:]

    init(named: [Endpoint], given: [Endpoint], separate: Set<Endpoint.Address> = []) {
        (self.named, self.separate) = (named, separate)
        paired = named.count == given.count ? Dictionary(zip(given, named)) { first, _ in first } : [:]
    }

    /// The named addresses, and the client addresses of the members whose page is at none of them.
    func endpoints(for statuses: [EndpointStatus]) -> [Endpoint] {
        guard named.allSatisfy({ outcomes[$0] != nil }) else { return named }
        let others = statuses.filter {
            ($0.silence == nil || hasOwnPort($0.endpoint)) && !$0.isProxy && page(of: $0, among: named) == nil
        }
        return (named + others.map(\.endpoint)).distinct
    }

    func hasOwnPort(_ client: Endpoint) -> Bool { separate.contains(client.address) }

    /// Also of a member whose client port is silent.
    func recent(of member: MemberID, at now: Moment) -> MemberPage? {
        series[member].flatMap { now.since($0.page.at) < .seconds(15) ? $0.page : nil }
    }

    /// nil: it has not been read yet.
    func page(of probed: EndpointStatus) -> Outcome<MemberPage>? {
        if let page = page(of: probed, among: named + [probed.endpoint]) { return .success(page) }
        guard let own = outcomes[probed.endpoint] else { return nil }
        let address = paired[probed.endpoint] ?? probed.endpoint
        let reason = (outcomes[address] ?? own).failure ?? "it has the page of another member"
        return .noResponse(Silence(.unknown, "\(address.text): \(reason)"))
    }

    /// A page names its member. Behind a load balancer, that may not be the expected one.
    private func page(of probed: EndpointStatus, among addresses: [Endpoint]) -> MemberPage? {
        addresses.lazy.compactMap { address -> MemberPage? in
            guard let page = outcomes[address]?.value else { return nil }
            if let named = page.reading.member, let member = probed.namedMember { return named == member ? page : nil }
            let isAtItsAddress = address == probed.endpoint || address == paired[probed.endpoint]
            return isAtItsAddress || probed.member != nil && page.reading.member == probed.member ? page : nil
        }.first
    }

    func owner(at endpoint: Endpoint, among statuses: [EndpointStatus]) -> MemberID? {
        guard let page = outcomes[endpoint]?.value else { return nil }
        return page.reading.member
            ?? statuses.first { $0.endpoint == endpoint || paired[$0.endpoint] == endpoint }?.member
    }

    /// Why no page can be read. nil: one can, or one has not been tried yet.
    func failure(for statuses: [EndpointStatus]) -> String? {
        let addresses = endpoints(for: statuses)
        let failures = addresses.compactMap { address in outcomes[address]?.failure.map { "\(address.text): \($0)" } }
        return failures.count == addresses.count ? failures.first : nil
    }

    /// - Returns: the changes since the member's last sample.
    mutating func take(_ outcome: Outcome<MemberPage>, from endpoint: Endpoint, _ statuses: [EndpointStatus])
        -> MetricsSample?
    {
        outcomes[endpoint] = outcome
        guard let page = outcome.value, let member = owner(at: endpoint, among: statuses) else { return nil }
        var sample: MetricsSample? = series[member, default: Series(page)].take(page, of: member)
        sample?.totals = page.totals
        outcomes[endpoint] = .success(series[member]?.page ?? page)
        return sample
    }

    mutating func keep(endpoints: [Endpoint]) { outcomes = outcomes.filter { endpoints.contains($0.key) } }
    mutating func keep(members: [MemberID]) { series = series.filter { members.contains($0.key) } }
}
