import QuarterdeckConnections

/// All that another process needs to use a playground and to break it.
package struct PlaygroundAccess: Hashable, Codable, Sendable {
    /// The HTTP interface for faults.
    package struct Control: Hashable, Codable, Sendable {
        package static let urlVariable = "QUARTERDECK_FAULT_URL"
        package static let tokenVariable = "QUARTERDECK_FAULT_TOKEN"

        /// Of 127.0.0.1.
        package var port: Int
        package var token: String

        package init(port: Int, token: String) {
            self.port = port
            self.token = token
        }

        package var url: String { "http://127.0.0.1:\(port)" }
    }

    package var endpoints: [String]
    package var credentials: PlaygroundCredentials
    package var control: Control?
    /// The links of `CtlProgram`. nil: they could not be made.
    package var toolFolder: String?
    /// The same nodes under the host of `--advertise`.
    var advertisedEndpoints: [String]?
    /// Of removed nodes. A running script still has them in its variable.
    var formerEndpoints: [String]?

    package var connection: ConnectionOptions {
        var options = ConnectionOptions(endpoints: endpoints)
        options.usesTLS = credentials.folder != nil
        options.certificateAuthority = credentials.authorityFile
        (options.certificate, options.key) = (credentials.certificateFile, credentials.keyFile)
        options.password = credentials.password
        options.user = credentials.password.map { _ in PlaygroundCredentials.administrator }
        return options
    }

    /// etcdctl's variables, and those of the interface for faults.
    package var variables: [String: String] {
        let connection = connection
        let all: [String: String?] = [
            "ETCDCTL_ENDPOINTS": endpoints.joined(separator: ","),
            "ETCDCTL_CACERT": connection.certificateAuthority,
            "ETCDCTL_CERT": connection.certificate,
            "ETCDCTL_KEY": connection.key,
            "ETCDCTL_USER": connection.user,
            "ETCDCTL_PASSWORD": connection.password,
            Control.urlVariable: control?.url,
            Control.tokenVariable: control?.token,
        ]
        return all.compactMapValues(\.self)
    }

    var preset: PresetVariables {
        PresetVariables(
            values: variables.filter { $0.key.hasPrefix("ETCDCTL_") }, endpoints: endpoints,
            otherEndpoints: (advertisedEndpoints ?? []) + (formerEndpoints ?? []))
    }

    /// The environment of a program. It has none of the variables that name another cluster or a login there.
    package func environment(over outer: [String: String]) -> [String: String] {
        var own = outer.filter { !$0.key.hasPrefix("ETCDCTL_") && !$0.key.hasPrefix("QUARTERDECK_FAULT_") }
        own[PresetVariables.listVariable] = preset.values.keys.sorted().joined(separator: ",")
        return CtlProgram.adding(toolFolder, to: own.merging(variables) { $1 })
    }
}
