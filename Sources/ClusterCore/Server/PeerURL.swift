import QuarterdeckPlatform

/// The addresses that members are added and updated with, judged as etcd does: by `url.Parse` of Go's net/url and then by `types.NewURLs`. Whether
/// anybody listens there, and whether this node could reach it, is not asked.
enum PeerURL {
    /// As etcd writes them, in ascending order; nil when there is none or one of them is no address.
    static func list(_ texts: [String]) -> [String]? {
        guard !texts.isEmpty else { return nil }
        var urls: [String] = []
        for text in texts {
            guard let url = parse(text) else { return nil }
            urls.append(url)
        }
        return urls.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }

    private static func parse(_ text: String) -> String? {
        let text: String = text.trimmed
        guard let separator = text.firstRange(of: "://") else { return nil }
        let scheme = text[..<separator.lowerBound].lowercased()
        let host = Array(text[separator.upperBound...].utf8)
        guard ["http", "https", "unix", "unixs"].contains(scheme), hasHostAndPort(host), let written = encode(host) else { return nil }
        return "\(scheme)://\(written)"
    }

    /// HOST:PORT or [HOST]:PORT. The port is a number or nothing, the host may be empty. (net.SplitHostPort)
    private static func hasHostAndPort(_ text: [UInt8]) -> Bool {
        guard let colon = text.lastIndex(of: UInt8(ascii: ":")), text[(colon + 1)...].allSatisfy(isDigit) else { return false }
        var host = text[..<colon]
        let isBracketed = host.first == UInt8(ascii: "[")
        if isBracketed {
            guard host.count > 1, host.last == UInt8(ascii: "]") else { return false }
            host = host.dropFirst().dropLast()
        }
        return !host.contains { $0 == UInt8(ascii: "[") || $0 == UInt8(ascii: "]") || ($0 == UInt8(ascii: ":") && !isBracketed) }
    }

    /// What a host may hold besides letters and digits: `/`, `?`, `#` and `@` end it or stand before it, and such a text is no peer's address.
    private static let marks = Set("-_.~!$&'()*+,;=:[]<>\"".utf8)

    /// Bytes above ASCII are written as %XX and may be given so; nothing else may be. A zone of an address is behind %25. nil: no host.
    private static func encode(_ host: [UInt8]) -> String? {
        var written = ""
        var at = 0
        while at < host.count {
            let byte = host[at]
            if byte == UInt8(ascii: "%") {
                guard at + 2 < host.count, let high = Character(Unicode.Scalar(host[at + 1])).hexDigitValue, Character(Unicode.Scalar(host[at + 2])).isHexDigit,
                    high >= 8 || host[at + 1...at + 2].elementsEqual("25".utf8)
                else { return nil }
                written += String(decoding: host[at...at + 2], as: UTF8.self).uppercased()
                at += 3
                continue
            }
            at += 1
            if byte >= 0x80 {
                written += "%" + String(byte, radix: 16, uppercase: true)
            } else if isDigit(byte) || isLetter(byte) || marks.contains(byte) {
                written.unicodeScalars.append(Unicode.Scalar(byte))
            } else {
                return nil
            }
        }
        return written
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }
    private static func isLetter(_ byte: UInt8) -> Bool { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20) }
}
