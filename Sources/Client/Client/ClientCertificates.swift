import Base
import Logging
import NIOCore
import NIOPosix
import QuarterdeckTLS

/// What a client trusts and shows in TLS. Certificates are renewed while programs run, so the files are looked at again for each new connection.
/// Confined to the client's loop.
final class ClientCertificates {
    typealias Answer = (Result<TLSContext, EtcdError>) -> Void

    private enum Reading {
        case none
        case running([Answer])
        /// It takes so long that nobody waits for it any more.
        case late(TLSContext)
    }

    /// A disk may hang. Connections are made with what is there then.
    private static let patience = TimeAmount.milliseconds(500)

    private let loop: any EventLoop
    private let settings: ClientConfiguration.TLS
    private let logger: Logger
    private let protocols: [String]
    private let byHost: [String: ClientCertificates]
    private var loaded: LoadedCertificates?
    private var reading = Reading.none
    private var timer: Scheduled<Void>?
    /// Of the last reading; told once.
    private var lastFault: EtcdError?

    /// Reads the files, if any endpoint of the configuration needs them.
    convenience init(loop: any EventLoop, configuration: ClientConfiguration) throws(EtcdError) {
        self.init(loop: loop, configuration: configuration, protocols: ["h2"])
        if configuration.tls != nil || configuration.endpoints.contains(where: { $0.isTLS == true }) {
            loaded = try LoadedCertificates(settings)
        }
    }

    /// The first connection reads the files.
    init(loop: any EventLoop, configuration: ClientConfiguration, protocols: [String]) {
        self.loop = loop
        settings = configuration.tls ?? .init()
        logger = configuration.logger
        self.protocols = protocols
        byHost = configuration.hostTLS.mapValues { tls in
            var own = configuration
            (own.tls, own.hostTLS) = (tls, [:])
            return ClientCertificates(loop: loop, configuration: own, protocols: protocols)
        }
    }

    /// Calls `answer` with what a new connection should use, at once or later.
    func context(for endpoint: Endpoint, _ answer: @escaping Answer) {
        if let own = endpoint.tlsHost(override: nil).flatMap({ byHost[$0] }) { return own.context(for: endpoint, answer) }
        if let loaded, !settings.hasFiles { return answer(.success(loaded.context)) }
        switch reading {
        case .running(let others): reading = .running(others + [answer])
        case .late(let context): answer(.success(context))
        case .none:
            reading = .running([answer])
            let settings = self.settings, before = loaded, protocols = self.protocols
            let bound = NIOLoopBound(self, eventLoop: loop)
            if before != nil { timer = loop.scheduleTask(in: ClientCertificates.patience) { bound.value.giveUpWaiting() } }
            NIOSingletons.posixBlockingThreadPool.runIfActive(eventLoop: loop) { () -> Result<LoadedCertificates, EtcdError> in
                do throws(EtcdError) {
                    guard let before else { return .success(try LoadedCertificates(settings, protocols: protocols)) }
                    return .success(try before.renewed(settings))
                } catch {
                    return .failure(error)
                }
            }.whenSuccess { bound.value.finish($0) }
        }
    }

    private func giveUpWaiting() {
        guard case .running(let waiting) = reading, let loaded else { return }
        reading = .late(loaded.context)
        for answer in waiting { answer(.success(loaded.context)) }
    }

    private func finish(_ result: Result<LoadedCertificates, EtcdError>) {
        timer?.cancel()
        let waiting = if case .running(let waiting) = reading { waiting } else { [Answer]() }
        reading = .none
        let isRenewal = loaded != nil
        var fault: EtcdError?
        switch result {
        case .success(let new):
            if new.fault == nil, let loaded, new.found != loaded.found { logger.info("renewed certificates are in use") }
            loaded = new
            fault = new.fault
        case .failure(let error): fault = error
        }
        if isRenewal, let fault, fault != lastFault {
            logger.warning("renewed certificates cannot be used yet; those from before stay in use", metadata: ["reason": "\(fault)"])
        }
        lastFault = fault
        let outcome: Result<TLSContext, EtcdError> = if let loaded { .success(loaded.context) } else { result.map(\.context) }
        for answer in waiting { answer(outcome) }
    }
}

extension ClientConfiguration.TLS {
    fileprivate var hasFiles: Bool { caFile != nil || certificateFile != nil || keyFile != nil }
}
