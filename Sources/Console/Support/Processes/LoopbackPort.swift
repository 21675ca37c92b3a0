import Glibc

/// Ports of 127.0.0.1.
package enum LoopbackPort {
    /// As a server would take it: one in TIME_WAIT counts as free.
    package static func isFree(_ port: Int) -> Bool { refusal(of: port) == nil }

    /// Why a server could not listen there, as an error number: EADDRINUSE, or EACCES for a port that only root may take.
    package static func refusal(of port: Int) -> Int32? { refusal(of: port, at: INADDR_LOOPBACK) }

    /// Whether a server has this port at any address of this machine.
    package static func isTakenAnywhere(_ port: Int) -> Bool {
        refusal(of: port, at: INADDR_ANY) == EADDRINUSE || isTakenOnIPv6(port)
    }

    private static func refusal(of port: Int, at host: in_addr_t) -> Int32? {
        var number = EMFILE
        let isFree = withSocket { descriptor in
            var reuse: Int32 = 1
            setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
            let isBound = withAddress(port, of: host) { bind(descriptor, $0, $1) } == 0
            number = errno
            return isBound
        }
        return isFree ? nil : number
    }

    /// Whether another socket has this port of an IPv6 address. False on a machine without IPv6.
    package static func isTakenOnIPv6(_ port: Int) -> Bool {
        let descriptor = socket(AF_INET6, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var reuse: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
        setsockopt(descriptor, Int32(IPPROTO_IPV6), IPV6_V6ONLY, &reuse, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in6()
        address.sin6_family = sa_family_t(AF_INET6)
        address.sin6_port = in_port_t(UInt16(port).bigEndian)
        address.sin6_addr = in6addr_any
        return withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in6>.size)) != 0 && errno == EADDRINUSE
            }
        }
    }

    package static func isListening(_ port: Int) -> Bool {
        withSocket { descriptor in withAddress(port) { connect(descriptor, $0, $1) } == 0 }
    }

    private static func withSocket(_ body: (Int32) -> Bool) -> Bool {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return body(descriptor)
    }

    private static func withAddress(
        _ port: Int, of host: in_addr_t = INADDR_LOOPBACK, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32
    ) -> Int32 {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(UInt16(port).bigEndian)
        address.sin_addr.s_addr = host.bigEndian
        return withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, socklen_t(MemoryLayout<sockaddr_in>.size)) }
        }
    }
}
