import ArgumentParser
import Base
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

extension ConnectionFlags {
    /// What the command line says, over what the cluster's file does. Variables of etcdctl are for the cluster that they were set for, and say nothing here.
    package func over(_ file: ClusterFile) throws -> ClusterFile {
        var result = file
        if let cacert { result.certificateAuthority = Paths.absolute(cacert) }
        if let cert { result.certificate = Paths.absolute(cert) }
        if let key { result.key = Paths.absolute(key) }
        if skipsVerification { result.skipsVerification = true }
        if let dialTimeout { result.dialTimeout = TimeSpan(nanoseconds: dialTimeout.nanoseconds) }
        if let commandTimeout { result.commandTimeout = TimeSpan(nanoseconds: commandTimeout.nanoseconds) }
        if let user {
            // As for endpoints: with --password, the whole is the name.
            result.user = password == nil ? String(user.prefix { $0 != ":" }) : user
            if result.user != file.user { result.passwordCommand = nil }
        }
        if result.user == nil, password != nil { throw ValidationError("--password needs --user") }
        if (result.certificate == nil) != (result.key == nil) {
            throw ValidationError("--cert and --key must be given together")
        }
        return result
    }

    /// The password as the command line has it; nil: it has none.
    package var givenPassword: String? {
        if let password { return password }
        guard let user, let colon = user.firstIndex(of: ":") else { return nil }
        return String(user[user.index(after: colon)...])
    }
}

extension Paths {
    /// Expands `~`, and puts the working directory before a relative path.
    package static func absolute(_ text: String) -> String {
        let path = expanded(text)
        return path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
    }
}

/// Finds out whether a person named a cluster or an address.
package struct ClusterNames {
    package var book: ClusterBook
    var isHost: (String) -> Bool

    package init(book: ClusterBook = ClusterBook(), isHost: ((String) -> Bool)? = nil) {
        self.book = book
        self.isHost = isHost ?? Self.isHost
    }

    /// A word is an address, as it always was, unless a cluster has that name. `@NAME` is never an address.
    /// - Parameter words: given in place of endpoints.
    /// - Returns: nil for endpoints.
    package func cluster(in words: [String]) throws -> (name: String, file: ClusterFile)? {
        guard words.count == 1, var name = words.first?.trimmedOfBlanks else { return nil }
        let isMarked = name.hasPrefix("@")
        if isMarked { name.removeFirst() }
        let mayBeName = ClusterBook.problem(withName: name) == nil
        if mayBeName, let file = try book.cluster(named: name) { return (name, file) }
        if isMarked { throw book.unknown(name) }
        guard mayBeName else { return nil }
        // Without clusters there is nothing that the word could be but a host. With some, a name that is mistyped must not be looked for in the network for ever.
        if try book.names().isEmpty || isHost(name) { return nil }
        throw CommandFailure(
            description:
                "\(book.unknown(name)). (No host of that name is found either. For a host, write \(name):2379.)")
    }

    private static func isHost(_ name: String) -> Bool {
        var hints = addrinfo(), found: UnsafeMutablePointer<addrinfo>?
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        defer { if let found { freeaddrinfo(found) } }
        return getaddrinfo(name, nil, &hints, &found) == 0
    }
}

extension WriteMode: ExpressibleByArgument {
    public init?(argument: String) { self.init(written: argument) }
    public static var allValueStrings: [String] { ["read-only", "ask", "read-write"] }
    public var defaultValueDescription: String { written }
}

extension ClusterColour: ExpressibleByArgument {}
