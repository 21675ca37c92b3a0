import Client
import QuarterdeckModel
import QuarterdeckMonitoring

extension Observer {
    /// The settings of a consumer.
    package struct Options: Sendable {
        package var polling: Polling
        /// The pages of metrics, if they are not at the members' client addresses.
        package var metricsEndpoints: [Endpoint] = []
        package var thresholds = Thresholds()
        /// The caller starts and stops the members, so restarts and endpoints without a member are its own doing.
        package var ownsMembers = false
        /// The nodes of a playground, which are known before they respond.
        package var nodes: [KnownMember] = []
        package var audience = Audience.screen
        var survey: Survey?
        /// The endpoints of the survey's members, by name.
        var expectedEndpoints: [String: Endpoint] = [:]
        /// The client addresses of the members whose metrics port a tunnel reaches.
        var metricsPorts: Set<Endpoint.Address> = []
        /// Whether endpoints without a scheme use TLS.
        var usesTLS = false
        var hasPassword = false
        /// An inspection without any response lasts at least this long.
        var patience: TimeSpan = .zero

        package init(_ polling: Polling) { self.polling = polling }

        /// - Throws: `CommandFailure` if the user's alert levels cannot be read, or a tunnel does not open.
        package init(_ polling: Polling, _ connection: ConnectionOptions) throws {
            (self.polling, metricsEndpoints, thresholds) = (
                polling, connection.metricsEndpoints, try connection.thresholds()
            )
            guard let found = try connection.survey() else { return }
            survey = found.survey
            expectedEndpoints = found.endpoints
        }
    }

    /// How often the observer sends probes.
    package enum Polling: Hashable, Sendable {
        /// A person watches the screen.
        case console
        /// No person watches, so a busy cluster is polled no more often than a quiet one.
        case recorder
        /// No probe is sent between inspections. While all claims hold, a page is cached for `pageMilliseconds`.
        case onDemand(pageMilliseconds: Int64 = 0, hashesLargeStores: Bool = false)

        /// The interval of Status during changes, and at other times.
        package static let pollMilliseconds: (fast: Int64, normal: Int64) = (250, 1_000)
        /// The interval of `/metrics` while a screen shows each second or a member is in doubt, and at other times.
        static let pageMilliseconds: (fast: Int64, normal: Int64) = (1_000, 5_000)
        /// The interval of timed calls while a screen shows each second, and at other times.
        static let timingMilliseconds: (fast: Int64, normal: Int64) = (230, 1_000)
        /// The interval of the list of members while one has yet to start, and at other times.
        static let listMilliseconds: (fast: Int64, normal: Int64) = (2_000, 10_000)
        /// The pause after a round: when something has changed, while a check is open, and while one fails.
        static let roundMilliseconds: (changed: Int64, open: Int64, failed: Int64) = (250, 1_000, 2_000)

        var isContinuous: Bool { self == .console || self == .recorder }
        /// The pause after a round in which nothing has failed.
        var calmMilliseconds: Int64 { self == .console ? 10_000 : 30_000 }
        /// The shortest time between two counts of all keys.
        var countMilliseconds: Int64 { self == .console ? 1_000 : 60_000 }
        var hashesLargeStores: Bool { if case .onDemand(_, let hashes) = self { hashes } else { true } }
    }
}
