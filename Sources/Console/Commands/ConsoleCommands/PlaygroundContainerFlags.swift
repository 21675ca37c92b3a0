import ArgumentParser
import QuarterdeckHTTP
import QuarterdeckPlayground

/// The flags of a playground whose clients are in other containers or on other machines.
struct PlaygroundContainerFlags: ParsableArguments {
    @Option(help: ArgumentHelp("Where the nodes listen for clients.", valueName: "address"))
    var listen = PlaygroundNetwork.ListenAddress.loopback
    @Option(
        help: ArgumentHelp(
            "Host to advertise to clients and put in the certificate. (default: an address at which the nodes listen)",
            valueName: "host"))
    var advertise: String?
    @Option(
        name: .customLong("fault-listen"),
        help: ArgumentHelp(
            "Serve the HTTP API for faults at this address, such as :9380. Callers need QUARTERDECK_FAULT_TOKEN.",
            valueName: "host:port"))
    var faultListen: String?
    @Option(
        name: .customLong("ready-file"),
        help: ArgumentHelp("File for health checks: it exists while the cluster is ready.", valueName: "file"),
        completion: .file())
    var readyFile: String?
    @Flag(
        name: .customLong("or-serve"),
        help: "Run one member (`serve`) instead if an etcd variable such as ETCD_NAME is set, but no root password.")
    var orServe = false

    func validate() throws {
        if let advertise, !PlaygroundNetwork.isHost(advertise) {
            throw ValidationError("--advertise \(advertise): give a host name or an IPv4 address, without a port")
        }
        if let faultListen, (HTTPListener.Address(faultListen)?.port ?? 0) == 0 {
            throw ValidationError("--fault-listen \(faultListen): give an address and a port, such as :9380")
        }
    }

    var network: PlaygroundNetwork { PlaygroundNetwork(listen: listen, advertisedHost: advertise) }

    /// nil: the user has not opened it.
    func faultPort(_ environment: [String: String], network: PlaygroundNetwork, isReadOnly: Bool) throws
        -> PlaygroundFaultPort?
    {
        guard let address = faultListen.flatMap(HTTPListener.Address.init) else { return nil }
        let variable = PlaygroundAccess.Control.tokenVariable
        // An HTTP header could not carry other characters unchanged.
        guard let token = environment[variable], !token.isEmpty, token.utf8.allSatisfy({ (33...126).contains($0) })
        else {
            throw ValidationError("--fault-listen needs a token: set \(variable) to a secret in ASCII, without blanks")
        }
        return PlaygroundFaultPort(address: address, token: token, network: network, isReadOnly: isReadOnly)
    }
}

extension PlaygroundNetwork.ListenAddress: ExpressibleByArgument {}
