import QuarterdeckCommandKit
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckSession
import QuarterdeckSystem

/// The choice of `playground --or-serve`, the container image's command, between a playground and one member.
package enum ImageMode {
    /// The playground's variables that also configure a member.
    static let sharedVariables = ["QUARTERDECK_LISTEN", "QUARTERDECK_ADVERTISE", "QUARTERDECK_BASE_PORT"]

    private static let ignoredByMember = ["ENGINE", "NODES", "DATA_DIR", "FROM", "FAULT_LISTEN", "ETCD_FLAGS"]
    private static let guards = [
        (
            flag: "--auth", variable: "QUARTERDECK_AUTH",
            remedy: "add the user root with etcdctl, and run `etcdctl auth enable`"
        ),
        (
            flag: "--tls", variable: "QUARTERDECK_TLS",
            remedy: "set ETCD_CERT_FILE, ETCD_KEY_FILE and ETCD_TRUSTED_CA_FILE, and use https:// URLs"
        ),
    ]

    /// Refuses a guard of the playground, which a member would not have.
    /// - Parameter variable: the one that chose the member. nil: the command did.
    package static func refuseGuards(in environment: [String: String], flags: [String] = [], chosenBy variable: String?)
        throws
    {
        for entry in guards {
            let isSet = !["", "false", "0"].contains(environment[entry.variable, default: ""].lowercased())
            guard isSet || flags.contains(entry.flag) else { continue }
            let name = isSet ? entry.variable : entry.flag
            let other = variable == nil ? "run `quarterdeck playground`" : "remove etcd's variables"
            throw CommandFailure(
                description: "\(name) guards only a playground, but \(variable ?? "this command") starts one member, "
                    + "which would be open. For a playground, \(other). For a member, remove \(name), \(entry.remedy)",
                status: EX_USAGE)
        }
    }

    /// The same for `serve` and `etcd`. The nodes of a playground inherit its variables.
    package static func refuseGuards(ofServe arguments: [String]) throws {
        let harmless = ["help", "h", "version", "supervised"]
        guard !arguments.contains(where: { harmless.contains(String($0.drop { $0 == "-" })) }) else { return }
        try refuseGuards(in: ProcessInfo.processInfo.environment, chosenBy: nil)
    }

    static func announceMember(chosenBy variable: String, in environment: [String: String]) {
        let ignored = ignoredByMember.map { "QUARTERDECK_" + $0 }.filter { environment[$0]?.isEmpty == false }
        let rest = ignored.isEmpty ? "" : ". A member ignores \(ignored.joined(separator: ", "))"
        Say.complain("running one member, because \(variable) is set" + rest)
    }
}

/// Says that `--or-serve` has chosen a playground. It comes after the line of JSON, which scripts expect first.
struct PlaygroundModeLine: PlaygroundCompanion {
    let options: PlaygroundOptions
    let notes: [String]

    func begin(on playground: RunningPlayground) { say() }

    func say() {
        let guards = "\(options.usesAuth ? "with" : "without") a login and \(options.usesTLS ? "with" : "without") TLS"
        let cause = options.rootPassword == nil ? "none of etcd's variables is set" : "root's password is given"
        let data = options.dataDirectory.map { ". Its data are in \($0)" } ?? ""
        Say.complain("running a playground \(guards), because \(cause)\(data)")
        notes.forEach(Say.complain)
    }
}
