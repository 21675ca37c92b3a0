/// `SCHEME://HOST:PORT`, the form of a member's client and peer URLs.
package struct MemberAddress: Sendable {
    /// In lower case.
    package let scheme: String
    /// An IPv6 address has its brackets. It may be empty.
    package let host: String
    /// 0 if nothing follows the colon, as in Go.
    package let port: Int
    package let path: String

    /// Ignores a user, a query and a fragment, as etcd does.
    package init?(_ text: String) {
        guard let url: URLComponents = URLComponents(string: text, encodingInvalidCharacters: false),
            let scheme: String = url.scheme, let host: String = url.encodedHost,
            let port: Int = url.port ?? (text.hasSuffix(":" + url.percentEncodedPath) ? 0 : nil),
            port <= 65_535
        else { return nil }
        (self.scheme, self.host, self.port, path) = (scheme.lowercased(), host, port, url.path)
    }
}
