import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTunnels

/// A cluster as its file describes it, with everything filled in that the file leaves out.
package struct Blueprint: Hashable, Sendable {
    package var name: String
    /// Tells clusters apart that have the same addresses. (`--initial-cluster-token`)
    package var token: String
    /// Where `apply` keeps its record and its lock, and members of this machine their data.
    package var directory: String
    package var members: [Member] = []
    /// What a new cluster begins with.
    package var snapshot: String?
    /// As in `RevisionBump`, for the snapshot.
    package var bumpRevision: UInt64 = RevisionBump.standard
    package var access = AccessSettings()
    package var tls: TLSFiles?
    /// The node through which `apply` reaches the members' client addresses. nil: this machine reaches them.
    package var tunnel: TunnelAddress.SSHNode?
    /// What is allowed, and worth a word.
    package var notes: [String] = []
    /// What may not be meant as it is written.
    package var doubts: [Doubt] = []

    package func member(_ name: String) -> Member? { members.first { $0.name == name } }
}

extension Blueprint {
    package struct Member: Hashable, Codable, Sendable {
        package var name: String
        /// As the file has it, for messages; nil: this machine.
        package var host: String?
        /// Where clients and the others are told to connect.
        package var clientURLs: [String]
        package var peerURLs: [String]
        package var listenClientURLs: [String]
        package var listenPeerURLs: [String]
        package var dataDirectory: String
        package var program: Program
        /// The path of the program with `{version}` in it, if the file has that: other releases lie beside it.
        package var programs: String?
        /// What the program has to be.
        package var version: String?
        /// Without those that follow from the rest.
        package var flags: [String: String] = [:]
        package var keeper: Keeper
    }

    package struct Program: Hashable, Codable, Sendable {
        package enum Kind: String, Codable, Sendable { case etcd, quarterdeck }

        package var path: String
        package var kind: Kind

        package init(_ path: String) {
            self.path = path
            kind = path.split(separator: "/").last?.hasPrefix("quarterdeck") == true ? .quarterdeck : .etcd
        }

        /// The running program is Quarterdeck, whatever its file is called.
        static func own(at path: String) -> Program {
            var program = Program(path)
            program.kind = .quarterdeck
            return program
        }

        /// The words before the flags.
        var words: [String] { kind == .quarterdeck ? [path, "serve"] : [path] }
    }

    /// Who runs a member's process.
    package struct Keeper: Hashable, Codable, Sendable {
        package enum Manager: Hashable, Codable, Sendable {
            /// A process in the background, with a pid file and a log beside its data.
            case process
            /// A unit; nil: in the place where the manager of the user, or of the system for root, looks.
            case systemd(unitDirectory: String?)
            /// Lines for the shell of this machine.
            case commands(start: String, stop: String, status: String)
        }

        /// A line for the shell of this machine that runs `{command}` on the member's; nil: it is this one.
        package var run: String?
        package var manager = Manager.process
    }

    /// PEM files, as the members' machines have them.
    package struct TLSFiles: Hashable, Sendable {
        /// What `apply` itself trusts and shows.
        package var authority: String?
        package var certificate: String?
        package var key: String?
    }
}

extension Blueprint {
    /// Opens the file's tunnel, if it has one. ssh may ask the person for a passphrase, so a command calls this before it takes signals.
    package func openTunnel() throws(CommandFailure) -> (any ConnectionRoute)? {
        guard let tunnel else { return nil }
        return try Tunnels.route(through: tunnel, asks: ConnectionOptions.mayAsk)
    }

    /// How to reach the cluster, without a login.
    package func connection(besides urls: [String] = []) -> ConnectionOptions {
        var options = ConnectionOptions(endpoints: members.flatMap(\.clientURLs) + urls)
        if let tls {
            options.usesTLS = true
            options.certificateAuthority = tls.authority
            options.certificate = tls.certificate
            options.key = tls.key
        }
        options.dialTimeoutNanoseconds = 1_000_000_000
        return options
    }
}
