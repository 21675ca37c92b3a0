import Base
import Client
import QuarterdeckModel
import QuarterdeckTunnels

/// Decides which ports to read certificates from, and checks their chains. Open connections outlive a certificate, so a
/// cluster works until a member has to connect again.
struct CertificateChecks: Sendable {
    /// A port of a member that uses TLS.
    private struct Port {
        var member: MemberID
        var name: String
        var topic: Check.Topic
        var endpoint: Endpoint
        /// A port that cannot be read now keeps its last known certificates.
        var found: (certificates: PortCertificates, at: Moment)?
        var triedAt: Moment?
        /// The reasons of the tries in a row that have failed, the last two at most.
        var failures: [String] = []

        /// `m1's peer certificate`, and the same for its intermediates.
        var dates: [CertificateDates] {
            let noun = topic == .peerCertificates ? "peer certificate" : "certificate"
            return (found?.certificates.chain ?? []).enumerated().map { place, link in
                var link = link
                link.subject = place == 0 ? "\(name)'s \(noun)" : "\(name)'s intermediate \(noun) \"\(link.subject)\""
                return link
            }
        }
    }

    /// etcd logs a warning for each of these connections to its peer port.
    private static let intervalMilliseconds: Int64 = 3_600_000
    /// The interval for a certificate that ends soon, has a fault or cannot be read, and for this client's files.
    private static let retryMilliseconds: Int64 = 60_000
    /// The interval for an invalid one, and while the member does not respond: a new certificate may be the cause.
    private static let troubleMilliseconds: Int64 = 15_000

    private var ports: [Port] = []
    private var own: [CertificateDates] = []
    private var ownSentAt: Moment?

    mutating func probes(about members: [ProbedMember], given: [Endpoint], usesTLS: Bool, at now: Moment) -> [Probe] {
        ports = members.flatMap { ports(of: $0, usesTLS: usesTLS) }
        var probes: [Probe] = []
        // The files may have been renewed, so they are read again before the old dates count against them.
        let endsSoon = own.contains { $0.alert(at: now) != nil }
        if endsSoon || ownSentAt.map({ !(0..<Self.retryMilliseconds).contains(now.since($0).milliseconds) }) ?? true {
            ownSentAt = now
            probes.append(.ownCertificates)
        }
        guard members.contains(where: { $0.endpointStatus != nil }) else { return probes }
        // Through a forwarded port or a container's, a member's 127.0.0.1 is not ours.
        let isLocal = members.contains { ($0.endpointStatus?.endpoint).map($0.known.owns) == true }
        for port in ports where isLocal || given.contains(port.endpoint) || !port.endpoint.isLoopback {
            guard let member = members.first(where: { $0.id == port.member }) else { continue }
            let interval = interval(of: port, member, at: now)
            if port.triedAt.map({ !(0..<interval).contains(now.since($0).milliseconds) }) ?? true {
                probes.append(.certificates(port.endpoint))
            }
        }
        return probes
    }

    private func interval(of port: Port, _ member: ProbedMember, at now: Moment) -> Int64 {
        // A busy machine may miss the timeout once.
        if port.failures.count == 1, member.endpointStatus != nil { return 0 }
        let isInTrouble = member.endpointStatus == nil || member.endpointStatus?.read?.silence != nil
        let isInvalid = port.dates.contains { !$0.isValid(at: now) }
        // A new connection has just accepted it, so it was renewed, or this client does not verify.
        if isInvalid, port.topic == .clientCertificates, member.hasServed { return 0 }
        if isInTrouble || isInvalid, port.found != nil { return Self.troubleMilliseconds }
        let isFine = port.failures.isEmpty && port.dates.allSatisfy { $0.alert(at: now) == nil }
        return isFine && objection(to: port) == nil ? Self.intervalMilliseconds : Self.retryMilliseconds
    }

    private func ports(of member: ProbedMember, usesTLS: Bool) -> [Port] {
        let client = (member.lastEndpoint ?? member.known.endpoints.first).flatMap { $0.isTLS ?? usesTLS ? $0 : nil }
        let peer = member.known.peerURLs?.compactMap { try? Endpoint($0) }.first { $0.isTLS == true }
        return [(Check.Topic.clientCertificates, client), (.peerCertificates, peer)].compactMap { topic, endpoint in
            guard let endpoint else { return nil }
            var port =
                ports.first { $0.member == member.id && $0.endpoint == endpoint }
                ?? Port(member: member.id, name: "", topic: topic, endpoint: endpoint)
            port.name = member.name
            return port
        }
    }

    /// The member has restarted, perhaps with new certificates.
    mutating func forget(_ member: MemberID) {
        for place in ports.indices where ports[place].member == member {
            (ports[place].triedAt, ports[place].failures) = (nil, [])
        }
    }

    mutating func take(_ outcome: Outcome<PortCertificates>, from endpoint: Endpoint, at now: Moment) {
        for place in ports.indices where ports[place].endpoint == endpoint {
            ports[place].triedAt = now
            ports[place].failures = outcome.failure.map { ports[place].failures.suffix(1) + [$0] } ?? []
            if let found = outcome.value { ports[place].found = (found, now) }
        }
    }

    mutating func take(own found: [CertificateDates]) {
        own = found + own.filter { old in !found.contains { $0.subject == old.subject } }
    }

    /// Of a bundle of authorities, the one in use that ends first.
    var certificates: [CertificateDates] {
        let all = own + ports.flatMap(\.dates) + ports.compactMap(\.found?.certificates.authority)
        return Dictionary(grouping: all, by: \.subject).values.compactMap { $0.min { $0.notAfter < $1.notAfter } }
            .sorted { $0.subject < $1.subject }
    }

    // MARK: Checks

    func check(_ members: [ProbedMember], into checks: inout RoundChecks) {
        if members.contains(where: { $0.known.peerURLs == nil }) {
            checks.add(.peerCertificates, .unchecked, [], "the members are listed only after a login")
        } else if ports.isEmpty {
            checks.add(.peerCertificates, .holds, [], "no TLS, so no certificate can block a restart")
        }
        for (topic, side) in [(Check.Topic.clientCertificates, "client"), (.peerCertificates, "peer")] {
            let own = ports.filter { $0.topic == topic }
            let sound = own.filter { port in
                guard let member = members.first(where: { $0.id == port.member }) else { return false }
                return check(port, of: member, isAnyRead: own.contains { $0.found != nil }, into: &checks)
            }
            guard let end = sound.flatMap(\.dates).map(\.notAfter).min() else { continue }
            let text = "\(side) certificates last until \(Format.day(end, zone: 0))"
            checks.add(topic, .holds, sound.map(\.member), text, at: sound.compactMap(\.found?.at).min())
        }
    }

    /// - Returns: whether nothing is wrong with it.
    private func check(_ port: Port, of member: ProbedMember, isAnyRead: Bool, into checks: inout RoundChecks) -> Bool {
        let isPresent = member.endpointStatus != nil
        guard let (found, at) = port.found else {
            let place = isAnyRead ? port.endpoint.text : port.endpoint.portText
            let reason = isPresent ? "\(place) is not reachable from here" : member.absence
            checks.add(port.topic, port.failures.count == 1 && isPresent ? .open : .unchecked, [port.member], reason)
            return false
        }
        if isPresent, port.failures.count > 1, let reason = port.failures.last {
            let text = "\(port.dates[0].subject) cannot be read any more (\(reason))"
            checks.add(.answers, .fails, [port.member], text)
        }
        let links = port.dates + [found.authority].compactMap(\.self)
        if let invalid = links.first(where: { !$0.isValid(at: checks.now) }) {
            let fault = checks.now < invalid.notBefore ? "is not valid yet" : "has expired"
            checks.add(port.topic, .fails, [port.member], "\(invalid.subject) \(fault)", at: at)
            return false
        }
        guard let (text, isCertain) = objection(to: port) else { return true }
        // The member has started with this certificate, and its peers have accepted it.
        let hasRejoined =
            member.hasServed && member.metrics?.reading.startMoment.map { $0 > links[0].notBefore } == true
        let state: Check.State = isCertain || !hasRejoined ? .fails : .unchecked
        checks.add(port.topic, state, [port.member], "\(port.dates[0].subject) \(text)", at: at)
        return false
    }

    /// Why the peers may reject a certificate. Each round's new connection tries those of the client ports.
    ///
    /// Only a member's flags show whether it connects with another certificate, and which authorities it trusts.
    private func objection(to port: Port) -> (text: String, isCertain: Bool)? {
        guard port.topic == .peerCertificates, let found = port.found?.certificates, !found.isSelfSigned else {
            return nil
        }
        if !found.namesHost { return ("does not name the host of \(port.endpoint.text)", true) }
        if !found.allowsServer { return ("lacks the usage serverAuth", true) }
        if !found.allowsClient { return ("lacks the usage clientAuth", false) }
        let peers = ports.filter { $0.topic == .peerCertificates }
        let others = peers.compactMap(\.found?.certificates).filter { other in
            let areKeysKnown = !other.issuerKey.isEmpty && !found.issuerKey.isEmpty
            return other.issuer != found.issuer || areKeysKnown && other.issuerKey != found.issuerKey
        }
        guard others.count > peers.count / 2 else { return nil }
        return ("is from another authority than most of the others (\(found.issuer))", false)
    }
}

extension Endpoint {
    fileprivate var portText: String { if case .tcp(_, let port) = address { "port \(port)" } else { text } }
}
