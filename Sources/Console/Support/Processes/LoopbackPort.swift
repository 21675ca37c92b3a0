import Glibc
import NIOCore

/// Ports of 127.0.0.1.
package enum LoopbackPort {
    /// As a server would take it: one in TIME_WAIT counts as free.
    package static func isFree(_ port: Int) -> Bool { refusal(of: port) == nil }

    /// Why a server could not listen there, as an error number: EADDRINUSE, or EACCES for a port that only root may take.
    package static func refusal(of port: Int) -> Int32? { refusal(of: port, at: "127.0.0.1") }

    /// Whether a server has this port at any address of this machine.
    package static func isTakenAnywhere(_ port: Int) -> Bool {
        refusal(of: port, at: "0.0.0.0") == EADDRINUSE || isTakenOnIPv6(port)
    }

    private static func refusal(of port: Int, at host: String) -> Int32? {
        failure(host, port) { descriptor, address, size in
            var on: Int32 = 1
            let length = socklen_t(MemoryLayout<Int32>.size)
            setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, length)
            if host == "::" { setsockopt(descriptor, Int32(IPPROTO_IPV6), IPV6_V6ONLY, &on, length) }
            return bind(descriptor, address, size)
        }
    }

    /// Whether another socket has this port of an IPv6 address. False on a machine without IPv6.
    package static func isTakenOnIPv6(_ port: Int) -> Bool { refusal(of: port, at: "::") == EADDRINUSE }

    package static func isListening(_ port: Int) -> Bool { failure("127.0.0.1", port, connect) == nil }

    /// Makes one system call on a new socket. Returns its `errno`, or nil if it succeeds.
    private static func failure(
        _ host: String, _ port: Int, _ call: (Int32, UnsafePointer<sockaddr>?, socklen_t) -> Int32
    ) -> Int32? {
        guard let address = try? SocketAddress(ipAddress: host, port: port) else { return EINVAL }
        let descriptor = socket(address.protocol.rawValue, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return EMFILE }
        defer { close(descriptor) }
        return address.withSockAddr { call(descriptor, $0, socklen_t($1)) == 0 ? nil : errno }
    }
}
