import ArgumentParser
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckTransfer

/// Which cluster a command without a console is for: one of those that have a name, or any by its endpoints.
package struct ClusterFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Use this named cluster (see `quarterdeck clusters`) instead of --endpoints.", valueName: "name"),
        completion: Offers.clusters)
    package var cluster: String?
    @OptionGroup package var connection: ConnectionFlags

    package init() {}

    package func reach() throws -> ReachedCluster {
        try ReachedCluster.find(resolved(), environment: ProcessInfo.processInfo.environment)
    }

    /// The flags, with the cluster's name in place of endpoints.
    package func resolved() throws -> ConnectionFlags {
        guard let cluster else { return connection }
        guard connection.endpoints == nil else {
            throw ValidationError("give the cluster either with --cluster or with --endpoints")
        }
        var flags = connection
        flags.endpoints = cluster.hasPrefix("@") ? cluster : "@" + cluster
        return flags
    }
}

/// A cluster, and all that is needed to talk to it. Passwords have been asked for.
package struct ReachedCluster: Sendable {
    package var name: String
    package var options: ConnectionOptions
    /// Why one should think twice before writing there; nil: no more than anywhere.
    package var caution: String?
    /// The logs that the cluster's file names.
    package var logs: [LogSource] = []
    /// It has a cluster file.
    package var isNamed: Bool = false

    /// - Parameter flags: with endpoints, a cluster's name in their place, or none.
    package static func find(_ flags: ConnectionFlags, environment: [String: String]) throws -> ReachedCluster {
        guard let (name, saved) = try ClusterNames().cluster(in: flags.endpoints.map { [$0] } ?? []) else {
            let options = try flags.options(environment: environment)
            try options.openTunnel()
            let name = ConnectionFlags.clusterName(options.endpoints)
            return ReachedCluster(name: name, options: options, caution: name.lowercased().hasPrefix("prod") ? "\(name) is production by its name" : nil)
        }
        let file = try flags.over(saved)
        var password = flags.givenPassword
        if password == nil, file.user != nil, let command = file.passwordCommand { password = try PasswordCommand.ask(command) }
        if password == nil, let user = file.user { password = try PasswordPrompt.ask("Password of \(user) on \(name): ") }
        let options = try file.connection(password: password)
        try options.openTunnel()
        return ReachedCluster(
            name: name, options: options, caution: file.caution(named: name), logs: file.logs, isNamed: true)
    }

    /// A backup is of the whole cluster, whatever prefix its file names.
    package var withoutPrefix: ReachedCluster {
        var whole = self
        whole.options.prefix = nil
        return whole
    }

    /// For reading and writing many keys.
    package func client(of endpoints: [Endpoint]? = nil) throws -> EtcdClient {
        do {
            var configuration = try options.configuration()
            configuration.endpoints = endpoints ?? configuration.endpoints
            configuration.maximumAnswerBytes = KeyPages.answerLimitBytes
            (configuration.waitsForFullLink, configuration.keyGuard) = (true, options.keyGuard)
            return try EtcdClient(configuration: configuration)
        } catch { throw CommandFailure(description: "\(error)") }
    }

    /// Asks every endpoint first, and refuses two clusters. The client leaves out the endpoints that did not answer,
    /// since they may belong to another one.
    package func checkedClient(_ work: CommandTask) throws -> EtcdClient {
        let all = try client()
        let identity = try work.fetch { try await all.requireOneCluster() }
        guard let identity, !identity.unanswered.isEmpty else { return all }
        let places = Format.list(identity.unanswered.map(\.text))
        Say.complain("\(places) did not answer, and will not be used")
        return try client(of: identity.endpoints)
    }
}
