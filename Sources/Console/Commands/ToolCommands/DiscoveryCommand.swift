import ArgumentParser
import Base
import Client
import QuarterdeckCommandKit
import QuarterdeckHTTP
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem

/// Tokens by which the first members of a new cluster find each other in one that runs already.
package struct DiscoveryCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "discovery",
        abstract: "Let the members of a new cluster find each other.",
        discussion: """
            A running cluster keeps a token and a size for each new cluster. The new members start with the token, \
            register, and learn each other's addresses when all have registered.

            Example:
              quarterdeck discovery new --size 3 --endpoints host1:2379
            """,
        subcommands: [New.self, Status.self, Remove.self, Serve.self]
    )

    struct ProductionFlag: ParsableArguments {
        @Flag(help: "Allow writes to a cluster that is marked production or read-only.") var production: Bool = false
    }

    /// Runs with a client that is closed afterwards.
    /// - Parameter write: nil for a command that only reads.
    fileprivate static func run<T: Sendable>(
        _ target: ClusterFlags, write: ProductionFlag? = nil,
        _ body: @escaping @Sendable (DiscoveryClient, ReachedCluster) async throws -> T
    ) throws -> T {
        let cluster = try target.reach()
        if write?.production == false, cluster.isNamed, let caution = cluster.caution {
            throw CommandFailure(description: "\(caution): add --production to write there", status: 64)
        }
        let work = CommandTask(signals: SignalInbox.install())
        let client = try cluster.client()
        return try work.run {
            let result = await Result.awaiting { try await body(DiscoveryClient(client), cluster) }
            await client.close()
            return try result.get()
        }
    }

    fileprivate static func check(_ token: String) throws {
        guard DiscoveryClient.isToken(token) else { throw ValidationError("\(token): a token has letters, digits, -, _ and full stops, 128 at most") }
    }

    package init() {}
}

extension DiscoveryCommand {
    struct New: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a token for a new cluster, and print the flags that its members start with.",
            discussion: """
                Example:
                  quarterdeck discovery new --size 3 --cluster main
                """
        )

        @Option(help: ArgumentHelp("Number of initial members.", valueName: "n")) var size: Int
        @Option(help: "The token. (default: a random one)") var token: String?
        @Flag(help: "Print the token and the flags as JSON.") var json = false
        @OptionGroup var write: ProductionFlag
        @OptionGroup var target: ClusterFlags

        private struct Made: Encodable {
            var token: String
            var size: Int
            var endpoints: [String]
            var flags: [String]
        }

        func validate() throws {
            guard (1...DiscoveryClient.largestSize).contains(size) else { throw ValidationError("--size \(size): give 1 to \(DiscoveryClient.largestSize)") }
            if let token { try DiscoveryCommand.check(token) }
        }

        func run() throws {
            let (token, size) = (self.token ?? DiscoveryClient.newToken(), self.size)
            let options = try DiscoveryCommand.run(target, write: write) { discovery, cluster in
                do { try await discovery.make(token, size: size) } catch is DiscoveryClient.Taken {
                    throw CommandFailure(
                        description:
                            "there is a token \(token) already: `quarterdeck discovery remove \(token)` removes it")
                }
                return cluster.options
            }
            var flags = ["--discovery-token", token, "--discovery-endpoints", options.endpoints.joined(separator: ",")]
            for (name, path) in [("cacert", options.certificateAuthority), ("cert", options.certificate), ("key", options.key)] {
                if let path { flags += ["--discovery-" + name, path] }
            }
            if options.skipsVerification { flags.append("--discovery-insecure-skip-tls-verify") }
            if let user = options.user { flags += ["--discovery-user", user] }
            if json { return try Say.json(Made(token: token, size: size, endpoints: options.endpoints, flags: flags)) }
            Say.out(ShellText.line(flags))
            Say.error(
                """
                Each of the \(size) members starts with these flags, and with its own --name and --initial-advertise-peer-urls: `quarterdeck serve`, and etcd 3.6 or newer. \
                For older ones there is `quarterdeck discovery serve`.\(options.user == nil ? "" : " Set the password as ETCD_DISCOVERY_PASSWORD in the environment of each member: every user of a machine can read flags.")
                """)
        }
    }

    struct Status: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the members that registered with a token, or list all tokens.",
            discussion: """
                Example:
                  quarterdeck discovery status 4f1e0c --json
                """
        )

        @Argument(help: "The discovery token.") var token: String?
        @Flag(help: "Print the result as JSON.") var json = false
        @OptionGroup var target: ClusterFlags

        private struct Shown: Encodable {
            struct Member: Encodable {
                var id: String
                var name: String
                var peerURLs: [String]
                /// Among the first so many as the cluster has.
                var belongs: Bool
            }
            var token: String
            var size: Int
            var complete: Bool
            var members: [Member]

            init(_ cluster: DiscoveryClient.Cluster) {
                (token, size, complete) = (cluster.token, cluster.size, cluster.isComplete)
                members = cluster.members.enumerated().map { Member(id: $1.id, name: $1.name, peerURLs: $1.urls, belongs: $0 < cluster.size) }
            }
        }

        func validate() throws { if let token { try DiscoveryCommand.check(token) } }

        func run() throws {
            let token = token
            let found = try DiscoveryCommand.run(target) { discovery, cluster in
                let tokens = if let token { [token] } else { try await discovery.tokens() }
                var found: [DiscoveryClient.Cluster] = []
                for token in tokens { if let cluster = try await discovery.cluster(token) { found.append(cluster) } }
                if let token, found.isEmpty { throw CommandFailure(description: "\(cluster.name) has no token \(token)") }
                return found
            }
            if json { return token == nil ? try Say.json(found.map(Shown.init)) : try Say.json(Shown(found[0])) }
            if found.isEmpty { Say.error("no tokens: quarterdeck discovery new --size 3 makes one") }
            for cluster in found {
                Say.out("\(cluster.token)  \(min(cluster.members.count, cluster.size)) of \(cluster.size)" + (cluster.isComplete ? ", complete" : ", waiting"))
                guard token != nil else { continue }
                let width = cluster.members.map(\.name.cellWidth).max() ?? 0
                for (place, member) in cluster.members.enumerated() {
                    Say.out("  \(member.name.padded(width))  \(member.id)  \(member.urls.joined(separator: ","))" + (place < cluster.size ? "" : "  (came too late)"))
                }
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove a token. Members that have found each other need it no longer.",
            discussion: """
                Example:
                  quarterdeck discovery remove 4f1e0c
                """,
            aliases: ["rm", "delete"]
        )

        @Argument(help: "The discovery token.") var token: String
        @Flag(help: "Remove the token even if members still wait for others to register.") var force = false
        @OptionGroup var write: ProductionFlag
        @OptionGroup var target: ClusterFlags

        func validate() throws { try DiscoveryCommand.check(token) }

        func run() throws {
            let (token, force) = (token, force)
            let count = try DiscoveryCommand.run(target, write: write) { discovery, cluster in
                guard let found = try await discovery.cluster(token) else { throw CommandFailure(description: "\(cluster.name) has no token \(token)") }
                if !found.isComplete, !found.members.isEmpty, !force {
                    throw CommandFailure(
                        description:
                            "\(found.members.map(\.name).joined(separator: ", ")) may be waiting for others there, and would wait for ever: --force removes it all the same")
                }
                _ = try await discovery.remove(token)
                return found.members.count
            }
            Say.error("\(token) removed, with \(Format.plural(Int64(count), "member"))")
        }
    }

    struct Serve: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Serve tokens over HTTP for etcd before 3.6, as discovery.etcd.io does.",
            discussion: """
                /new?size=3 answers with the URL that members take as --discovery. The tokens are kept in the cluster \
                behind it. Every client that reaches the address may make tokens.

                Example:
                  quarterdeck discovery serve --endpoints host1:2379 --listen 127.0.0.1:8087
                """
        )

        @OptionGroup var listener: ListenerFlags
        @Option(help: ArgumentHelp("Listen address. Port 0 picks a free port.", valueName: "address"))
        var listen = "127.0.0.1:8087"
        @Option(
            name: .customLong("public-url"),
            help: ArgumentHelp(
                "URL at which members reach this service. (default: the URL of the request for a token)",
                valueName: "url"))
        var publicURL: String?
        @OptionGroup var write: ProductionFlag
        @OptionGroup var target: ClusterFlags

        func validate() throws {
            _ = try listener.address(listen)
            if let publicURL, !publicURL.hasPrefix("http://"), !publicURL.hasPrefix("https://") {
                throw ValidationError("--public-url \(publicURL): begins with http:// or https://")
            }
        }

        func run() throws {
            let address = try listener.address(listen), identity = listener.identity
            var url = publicURL
            while url?.hasSuffix("/") == true { url?.removeLast() }
            try DiscoveryCommand.run(target, write: write) { [url] discovery, cluster in
                let service = DiscoveryService(discovery, publicURL: url, isEncrypted: identity != nil) { Say.error($0) }
                let server = try await HTTPListener.start(address, identity) { await service.answer($0) }
                Say.error("tokens of \(cluster.name) at \(identity == nil ? "http" : "https")://\(server.place)/new?size=3")
                if !server.isLoopback { Say.error("everybody who reaches this address may make tokens") }
                await server.serve()
            }
        }
    }
}
