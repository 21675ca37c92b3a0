import ArgumentParser
import Client
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// The clusters that have a name, as kubectl has contexts.
package struct ClustersCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "clusters",
        abstract: "List, add, remove and import named clusters.",
        discussion: """
            `quarterdeck attach NAME` opens one, and @ in the console shows them all. Each is a file NAME.yaml in the \
            clusters directory of the configuration.

            Example:
              quarterdeck clusters add staging host1:2379,host2:2379
            """,
        subcommands: [List.self, Add.self, Remove.self, Import.self],
        defaultSubcommand: List.self,
        aliases: ["contexts", "ctx"]
    )

    package init() {}

    /// Adds it, and says where and what else there is to know.
    private static func add(_ name: String, _ file: ClusterFile, notes: [String] = []) throws {
        let path = try ClusterBook().add(name, file)
        Say.out("\(name) added: \(Paths.abbreviated(path))")
        for note in notes { Say.out("  \(note)") }
        for path in [file.certificateAuthority, file.certificate, file.key].compactMap(\.self) where access(path, R_OK) != 0 {
            Say.out("  \(Paths.abbreviated(path)) cannot be read: \(String(cString: strerror(errno)).lowercased())")
        }
    }
}

/// What a file has beyond how to connect.
struct ClusterFileFlags: ParsableArguments {
    @Option(
        name: .customLong("password-command"),
        help: ArgumentHelp("A command that prints the password, such as: pass show etcd/prod", valueName: "command"))
    var passwordCommand: String?
    @Option(name: .customLong("metrics-endpoints"), help: ArgumentHelp("Where members serve /metrics, if not at their client address.", valueName: "urls"))
    var metricsEndpoints: String?
    @Option(
        name: [.customLong("colour"), .customLong("color")],
        help: "The cluster's colour in the console: \(ClusterColour.allCases.map(\.rawValue).joined(separator: ", ")).")
    var colour: ClusterColour?
    @Option(help: "Write mode: read-only, ask (before each write) or read-write. (default: ask)")
    var mode: WriteMode?
    @OptionGroup var prefix: PrefixFlag
    @Flag(
        inversion: .prefixedNo,
        help: "Mark the cluster as production, so it opens read-only. (default: inferred from its name)")
    var production: Bool?
    @OptionGroup var logs: LogFlags
    @OptionGroup var alerts: AlertHookFlags
    @OptionGroup var levels: AlertLevelsFlag

    func over(_ file: ClusterFile) throws -> ClusterFile {
        var result = file
        if let passwordCommand { result.passwordCommand = passwordCommand }
        if let metricsEndpoints { result.metricsEndpoints = metricsEndpoints }
        if let colour { result.colour = colour }
        if let mode { result.mode = mode }
        result.prefix = prefix.text ?? file.prefix
        if let production { result.isProduction = production }
        result.logs = try logs.over(file.logs)
        result.alerts = alerts.over(file.alerts)
        result.alertLevels = levels.text ?? file.alertLevels
        return result
    }
}

extension ClustersCommand {
    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the named clusters. Only --alerts connects to them.",
            discussion: """
                Example:
                  quarterdeck clusters list --alerts
                """,
            aliases: ["ls"]
        )
        @Flag(help: "Print JSON instead of a table.") var json = false
        @Flag(
            help:
                """
                Check each cluster, and print its health and worst problem. Exit status: 0 (healthy), 1 (warnings), 2 \
                (critical) or 3 (not known).
                """
        )
        var alerts = false

        private struct Line: Encodable {
            var name: String
            var path: String
            var endpoints: [String] = []
            var user: String?
            var mode: String?
            var production: Bool?
            var colour: String?
            var fault: String?
        }

        func run() throws {
            if alerts { return try FleetReport(json: json).run() }
            let book = ClusterBook()
            let lines = try book.pages().map { page -> Line in
                let cluster = NamedCluster(page)
                guard cluster.fault == nil else { return Line(name: page.name, path: page.path, fault: cluster.fault) }
                return Line(
                    name: page.name, path: page.path, endpoints: cluster.endpoints, user: cluster.user, mode: cluster.mode.written, production: cluster.isProduction,
                    colour: cluster.colour?.rawValue)
            }
            if json { return try Say.json(lines) }
            if lines.isEmpty { return Say.complain("no cluster has a name yet: quarterdeck clusters add NAME HOST:2379, or quarterdeck clusters import --help") }
            let rows =
                [["NAME", "OPENS", "USER", "ENDPOINTS"]]
                + lines.map { [$0.name, $0.fault == nil ? $0.mode ?? "" : "-", $0.user ?? "-", $0.fault ?? $0.endpoints.joined(separator: ",")] }
            Say.table(rows)
        }
    }

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Save a cluster's connection settings under a name.",
            discussion: """
                Connections have etcdctl's flags. A password is never kept: it is asked for, or printed by \
                --password-command.

                Example:
                  quarterdeck clusters add prod https://host1:2379 --cacert ca.crt --user root
                """
        )
        @Argument(help: "Its name: letters, digits, - and _.") var name: String
        @Argument(help: "Endpoints, host:port.") var endpoint: [String] = []
        @OptionGroup var connection: ConnectionFlags
        @OptionGroup var more: ClusterFileFlags

        func run() throws {
            if connection.givenPassword != nil { throw ValidationError("a password is not kept in a file: leave it out, and it is asked for; or give a --password-command") }
            let given = endpoint + (connection.endpoints.map { [$0] } ?? [])
            let endpoints = given.flatMap { ListText.words($0) }
            guard !endpoints.isEmpty else { throw ValidationError("give its endpoints, such as host1:2379,host2:2379") }
            try ClustersCommand.add(name, more.over(try connection.over(ClusterFile(endpoints: endpoints))))
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Delete the file of a named cluster. The cluster itself is not changed.",
            discussion: """
                Example:
                  quarterdeck clusters remove staging
                """,
            aliases: ["rm", "delete"]
        )
        @Argument(help: "Names, as `quarterdeck clusters` lists them.") var name: [String]

        func run() throws {
            for name in name { Say.out("\(name) removed: \(Paths.abbreviated(try ClusterBook().remove(name)))") }
        }
    }

    struct Import: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Import a cluster from etcdctl's variables, etcd's settings or a kubeconfig.",
            discussion: """
                Without a file, it reads the ETCDCTL_ variables of this shell. On a control plane node, etcd's \
                manifest, settings file or file of variables has the URLs and certificates. A kubeconfig has only \
                the address of the API server, so give etcd's certificates with --cacert, --cert and --key.

                Example:
                  quarterdeck clusters import /etc/kubernetes/manifests/etcd.yaml
                """
        )
        @Argument(help: ArgumentHelp("The file; none: the variables.", valueName: "file")) var file: String?
        @Option(help: "Save the cluster under this name. (default: its name in the source)") var name: String?
        @Option(help: "The kubeconfig context to import. (default: the current one)") var context: String?
        @OptionGroup var connection: ConnectionFlags
        @OptionGroup var more: ClusterFileFlags

        func run() throws {
            if connection.givenPassword != nil { throw ValidationError("a password is not kept in a file: leave it out, and it is asked for; or give a --password-command") }
            let found: ClusterImport
            if let file {
                let path = Paths.expanded(file)
                let text: String?
                do { text = try TextFile.read(path) } catch { throw CommandFailure(description: error.described(in: file)) }
                guard let text else { throw CommandFailure(description: "\(file): there is no such file") }
                found = try ClusterImport.file(text, path: file, context: context, given: try connection.over(ClusterFile(endpoints: [])))
            } else {
                found = try ClusterImport.variables(ProcessInfo.processInfo.environment)
            }
            try ClustersCommand.add(name ?? found.name, more.over(try connection.over(found.file)), notes: found.notes)
        }
    }
}
