import Base
import Client
import QuarterdeckModel

/// The calls and the clock of `EvidenceCollector`. Tests put a model of a cluster behind it.
package protocol ClusterAccess: Sendable {
    var now: Moment { get }
    /// Whether endpoints without a scheme use TLS.
    var usesTLS: Bool { get }
    func pause(milliseconds: Int64) async

    func status(at endpoint: Endpoint) async -> Result<MemberProbe.Answer, MemberSilence>
    /// The member's own list, which may be old. nil: it does not return one.
    func members(at endpoint: Endpoint) async -> MemberList?
    /// The other members that a load balancer at the same endpoint leads to.
    func others(behind identity: EndpointIdentity) async -> [EndpointIdentity]
    func read(at endpoint: Endpoint) async -> ReadResult
    /// - Parameter revision: 0: the newest.
    func hash(at endpoint: Endpoint, revision: Revision, limit: TimeSpan) async -> Result<KeyValueHash, EtcdError>
    func page(at endpoint: Endpoint) async -> Result<MetricsProbe.Page, MetricsProbe.Failure>
    /// The dates of the certificate that a port presents, whether it is trusted or not. nil: no answer.
    func certificate(at endpoint: Endpoint, subject: String) async -> AlertSample.Certificate?
    /// The certificates in this client's files.
    func ownCertificates() -> [AlertSample.Certificate]
}

/// The end of a linearizable read.
package enum ReadResult: Hashable, Sendable {
    /// The header is nil if the user may not read. A server checks that after a majority has confirmed the read.
    case served(ResponseHeader?)
    case failed(String)
}

/// A real cluster, through a client.
package struct ClientAccess: ClusterAccess {
    /// It need not exist.
    private static let key = Key("quarterdeck/read-check")

    private let client: EtcdClient
    private let limit: TimeSpan
    private let probe: MemberProbe
    private let metrics: MetricsProbe
    private let certificates: CertificateDates

    /// - Parameter limit: the time limit of one call.
    package init(_ client: EtcdClient, metricsEndpoints: [Endpoint] = [], limit: TimeSpan = .seconds(2)) {
        self.client = client
        self.limit = limit
        probe = MemberProbe(client, limit: limit)
        metrics = MetricsProbe(client.configuration, endpoints: metricsEndpoints)
        certificates = CertificateDates(client.configuration)
    }

    package var now: Moment { Clock.now() }
    package var usesTLS: Bool { client.configuration.tls != nil }

    package func pause(milliseconds: Int64) async { try? await Task.sleep(for: .milliseconds(milliseconds)) }

    package func status(at endpoint: Endpoint) async -> Result<MemberProbe.Answer, MemberSilence> {
        do throws(MemberSilence) {
            let answer = try await probe.ask(endpoint)
            return .success(answer)
        } catch {
            return .failure(error)
        }
    }

    package func members(at endpoint: Endpoint) async -> MemberList? {
        try? await client.members(isLinearizable: false, options: CallOptions(timeout: limit, endpoint: endpoint))
    }

    package func others(behind identity: EndpointIdentity) async -> [EndpointIdentity] {
        await client.others(behind: identity, timeout: limit)
    }

    package func read(at endpoint: Endpoint) async -> ReadResult {
        do {
            let query = RangeQuery(.single(ClientAccess.key), countOnly: true)
            let result = try await client.range(query, options: CallOptions(timeout: limit, endpoint: endpoint))
            return .served(result.header)
        } catch EtcdError.service(let refusal) where MemberProbe.isAboutRights(refusal) {
            return .served(nil)
        } catch {
            return .failed(probe.silence(error).reason)
        }
    }

    package func hash(
        at endpoint: Endpoint, revision: Revision, limit: TimeSpan
    ) async -> Result<KeyValueHash, EtcdError> {
        do {
            let options = CallOptions(timeout: limit)
            let hash = try await client.hashKV(of: endpoint, revision: revision, options: options)
            return .success(hash)
        } catch {
            return .failure(error as? EtcdError ?? .closed)
        }
    }

    package func page(at endpoint: Endpoint) async -> Result<MetricsProbe.Page, MetricsProbe.Failure> {
        do throws(MetricsProbe.Failure) {
            let page = try await metrics.page(at: endpoint)
            return .success(page)
        } catch {
            return .failure(error)
        }
    }

    package func certificate(at endpoint: Endpoint, subject: String) async -> AlertSample.Certificate? {
        await certificates.read(at: endpoint, subject: subject)
    }

    package func ownCertificates() -> [AlertSample.Certificate] { certificates.ofFiles() }
}
