import NIOCore
import QuarterdeckCrypto
import QuarterdeckTLS
import Glibc

/// Whom a certificate is for.
struct CertificateNames: Hashable, Sendable {
    /// The last one of the subject, as Go has it; empty: none.
    var commonName = ""
    var dnsNames: [String] = []
    /// 4 or 16 bytes each.
    var addresses: [[UInt8]] = []
}

extension CertificateNames {
    /// - Throws: when it is no certificate after all, or its extensions are none.
    init(_ certificate: X509Certificate) throws {
        commonName = certificate.commonName
        for name in try certificate.alternativeNames() {
            switch name {
            case .dns(let name): dnsNames.append(name)
            case .address(let bytes): addresses.append(bytes)
            }
        }
    }

    /// Whether it is good for this host name or address, by Go's rules: only the alternative names count, `*` stands for one whole first label.
    func isGood(for host: String) -> Bool {
        let bare = host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : host
        let wanted = DialledHost(bare)
        return addresses.contains(where: wanted.matches(address:))
            || dnsNames.contains { wanted.matches(name: $0.utf8) }
    }

    /// The bytes of an address in text; nil: it is a name. An IPv4 address in IPv6 clothes is an IPv4 address.
    static func addressBytes(_ text: String) -> [UInt8]? {
        var four = in_addr()
        if inet_pton(AF_INET, text, &four) == 1 { return withUnsafeBytes(of: &four) { Array($0) } }
        var six = in6_addr()
        guard inet_pton(AF_INET6, text, &six) == 1 else { return nil }
        let bytes = withUnsafeBytes(of: &six) { Array($0) }
        return bytes.prefix(12) == [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff] ? Array(bytes.suffix(4)) : bytes
    }

    // MARK: A peer's address

    /// etcd's check of a peer: its address is in its certificate, or one of the names there leads to it, or its own name is there. A certificate
    /// without names is not checked. Asks the resolver, so it blocks.
    /// - Returns: what is wrong; nil: nothing.
    func mismatch(withAddress address: String) -> String? {
        if addresses.isEmpty, dnsNames.isEmpty { return nil }
        if isGood(for: address) { return nil }
        if dnsNames.isEmpty { return "the certificate is valid for \(addressTexts.joined(separator: ", ")), not for \(address)" }
        let own = CertificateNames.reverse(address)
        let plain = dnsNames.filter { !$0.hasPrefix("*.") }
        if let own, dnsNames.contains(where: { DialledHost(own).matchesAsPeer(name: $0.utf8) }) { return nil }
        if let bytes = CertificateNames.addressBytes(address), plain.contains(where: { CertificateNames.lookUp($0).contains(bytes) }) { return nil }
        return "\"\(address)\" does not match any of DNSNames [\(dnsNames.map { "\"\($0)\"" }.joined(separator: " "))]"
    }

    private var addressTexts: [String] {
        addresses.map { bytes in
            var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
            _ = bytes.withUnsafeBytes { inet_ntop(bytes.count == 4 ? AF_INET : AF_INET6, $0.baseAddress, &text, socklen_t(text.count)) }
            return String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        }
    }

    private static func lookUp(_ name: String) -> [[UInt8]] {
        var hints = addrinfo()
        hints.ai_socktype = numericCast(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(name, nil, &hints, &list) == 0 else { return [] }
        defer { freeaddrinfo(list) }
        var found: [[UInt8]] = []
        var next = list
        while let entry = next?.pointee {
            var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
            if getnameinfo(entry.ai_addr, entry.ai_addrlen, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0,
                let bytes = addressBytes(String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self))
            {
                found.append(bytes)
            }
            next = entry.ai_next
        }
        return found
    }

    private static func reverse(_ address: String) -> String? {
        guard let socket = try? SocketAddress(ipAddress: address, port: 0) else { return nil }
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        let result = socket.withSockAddr { pointer, length in
            getnameinfo(pointer, socklen_t(length), &text, socklen_t(text.count), nil, 0, NI_NAMEREQD)
        }
        return result == 0 ? String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self) : nil
    }
}
