import QuarterdeckPlatform
import QuarterdeckSystem

/// A folder that only this user can enter. With TLS or a login the nodes listen there, and have no port of their own.
final class SocketFolder: Sendable {
    enum Purpose: CaseIterable { case client, peer }

    /// A socket's path has 107 bytes at most, and its name takes 12.
    private static let pathLimitBytes = 90

    let path: String
    private let descriptor: Int32

    /// - Throws: `NodeHostError` with one line.
    init(dataDirectory: String, isTemporary: Bool) throws {
        // A kept directory may be on a file system without sockets, so it is the last choice.
        let folder = isTemporary ? dataDirectory : (try? TemporaryDirectory.makeUntilExit())
        let place = URL(fileURLWithPath: folder ?? dataDirectory + "/sockets").path
        do { try Paths.makePrivateDirectory(place) } catch { throw NodeHostError("the nodes' sockets: \(error)") }
        descriptor = open(place, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0, fchmod(descriptor, 0o700) == 0 else {
            throw NodeHostError("the nodes' sockets: \(FileFailure(path: place, number: errno))")
        }
        // Commas separate the URLs in a flag.
        let fits = place.utf8.count <= Self.pathLimitBytes && !place.contains(",")
        path = fits ? place : "/proc/\(getpid())/fd/\(descriptor)"
    }

    deinit { close(descriptor) }

    func address(of node: HostedNode, for purpose: Purpose, hasTLS: Bool) throws -> InnerAddress {
        try InnerAddress(socketFile: file(of: node, for: purpose), hasTLS: hasTLS)
    }

    /// etcd 3.4 does not start while the sockets of its killed predecessor exist.
    func removeSockets(of node: HostedNode) {
        for purpose in Purpose.allCases { unlink(file(of: node, for: purpose)) }
    }

    /// etcd wants a port even in the name of a socket.
    private func file(of node: HostedNode, for purpose: Purpose) -> String { "\(path)/\(node.name).\(purpose):0" }
}
