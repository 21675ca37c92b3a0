import Base
import Client
import QuarterdeckModel

/// Decides which ports to read certificates from, and checks their dates. Open connections outlive a certificate, so a
/// cluster works until a member has to connect again.
struct CertificateChecks: Sendable {
    /// A port of a member that uses TLS.
    struct Port: Hashable, Sendable {
        var member: MemberID
        var topic: Check.Topic
        var endpoint: Endpoint
        /// `m1's peer certificate`.
        var subject: String
        /// Why its member does not answer. nil: it does.
        var absence: String?

        /// A member's absence does not make it another port.
        static func == (a: Port, b: Port) -> Bool { (a.endpoint, a.subject) == (b.endpoint, b.subject) }
        func hash(into hasher: inout Hasher) { hasher.combine(subject) }
    }

    private struct Reading {
        /// A certificate that cannot be read now keeps its last known dates.
        var certificate: AlertSample.Certificate?
        var readAt: Moment
        var triedAt: Moment
        /// Tries in a row that have failed.
        var failures = 0
    }

    /// etcd logs a warning for each of these connections to its peer port.
    private static let periodMilliseconds: Int64 = 3_600_000
    /// The period for a certificate that is not valid, or cannot be read.
    private static let retryMilliseconds: Int64 = 60_000

    private var readings: [Port: Reading] = [:]
    private var own: [AlertSample.Certificate] = []
    private var ownReadAt: Moment?

    /// - Parameter place: the endpoint at which the member has answered last.
    static func ports(of sighting: Sighting, place: Endpoint?, usesTLS: Bool) -> [Port] {
        var ports: [Port] = []
        if let client = place ?? sighting.member.clientEndpoints.first, client.isTLS ?? usesTLS {
            let subject = "\(sighting.name)'s certificate"
            ports.append(Port(member: sighting.id, topic: .clientCertificates, endpoint: client, subject: subject))
        }
        if let peer = sighting.member.peerURLs.compactMap({ try? Endpoint($0) }).first(where: { $0.isTLS == true }) {
            let subject = "\(sighting.name)'s peer certificate"
            ports.append(Port(member: sighting.id, topic: .peerCertificates, endpoint: peer, subject: subject))
        }
        for place in ports.indices where sighting.visit == nil { ports[place].absence = sighting.absence }
        return ports
    }

    func due(_ ports: [Port], at now: Moment) -> [Port] {
        ports.filter { port in
            guard let reading = readings[port] else { return true }
            // A busy machine may miss the time limit once.
            if reading.failures == 1, port.absence == nil { return true }
            let isFine = reading.failures == 0 && reading.certificate.map { $0.alert(at: now) == nil } == true
            return now - reading.triedAt >= (isFine ? Self.periodMilliseconds : Self.retryMilliseconds)
        }
    }

    func areOwnDue(at now: Moment) -> Bool { ownReadAt.map { now - $0 >= Self.retryMilliseconds } ?? true }

    /// The member has restarted, perhaps with new certificates.
    mutating func forget(_ member: MemberID) {
        for port in readings.keys where port.member == member { readings[port]?.triedAt = Moment(milliseconds: 0) }
    }

    mutating func take(_ certificate: AlertSample.Certificate?, from port: Port, at now: Moment) {
        let old = readings[port]
        let readAt = certificate == nil ? old?.readAt ?? now : now
        readings[port] = Reading(
            certificate: certificate ?? old?.certificate, readAt: readAt, triedAt: now,
            failures: certificate == nil ? (old?.failures ?? 0) + 1 : 0)
    }

    mutating func take(own found: [AlertSample.Certificate], at now: Moment) {
        own = found + own.filter { old in !found.contains { $0.subject == old.subject } }
        ownReadAt = now
    }

    var certificates: [AlertSample.Certificate] {
        (own + readings.values.compactMap(\.certificate)).sorted { $0.subject < $1.subject }
    }

    mutating func check(_ ports: [Port], into checks: inout RoundChecks) {
        readings = readings.filter { ports.contains($0.key) }
        let now = checks.now
        guard !ports.isEmpty else { return checks.add(.peerCertificates, .holds, [], "the members do not use TLS") }
        for (topic, side) in [(Check.Topic.clientCertificates, "client"), (.peerCertificates, "peer")] {
            let own = ports.filter { $0.topic == topic }
            let unread = own.filter { readings[$0]?.certificate == nil }
            for port in unread {
                let place = unread.count == own.count ? port.endpoint.portText : port.endpoint.text
                let isOpen = readings[port]?.failures == 1 && port.absence == nil
                let reason = port.absence ?? "\(place) is not reachable from here"
                checks.add(topic, isOpen ? .open : .unchecked, [port.member], reason)
            }
            var valid: [(member: MemberID, end: Moment, at: Moment)] = []
            for port in own {
                guard let reading = readings[port], let certificate = reading.certificate else { continue }
                if certificate.isValid(at: now) {
                    valid.append((port.member, certificate.notAfter, reading.readAt))
                } else {
                    let fault = now < certificate.notBefore ? "is not valid yet" : "has expired"
                    checks.add(topic, .fails, [port.member], "\(port.subject) \(fault)", at: reading.readAt)
                }
            }
            guard let end = valid.map(\.end).min() else { continue }
            let text = "\(side) certificates last until \(Format.day(end, zone: 0))"
            checks.add(topic, .holds, valid.map(\.member), text, at: valid.map(\.at).min())
        }
    }
}

extension Endpoint {
    fileprivate var portText: String { if case .tcp(_, let port) = address { "port \(port)" } else { text } }
}
