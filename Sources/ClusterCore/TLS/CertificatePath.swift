import CQuarterdeckOpenSSL
import QuarterdeckCrypto

/// The certificates on which a handshake depends, for tools that report on them. It decides no handshake:
/// `ChainVerifier` does, and stops at the first broken rule.
package struct CertificatePath {
    /// A longer chain is cut here. Each step checks signatures, and the other side chooses the certificates.
    private static let maxPresented = 16

    /// The leaf first. Each is signed by the next.
    private var links: [ChainLink]
    /// The trusted certificate that has signed the last link. nil: none has.
    package private(set) var authority: X509Certificate?

    /// Follows the signatures from the leaf. Of several issuers, it takes a trusted one, then the one that ends last.
    /// - Parameter presented: the leaf first.
    /// - Returns: nil if there is no leaf, or it is malformed.
    package init?(_ presented: [X509Certificate], trusted: [X509Certificate]) {
        guard let first = presented.first, let leaf = try? ChainLink(first) else { return nil }
        links = [leaf]
        let roots = trusted.compactMap { try? ChainLink($0) }
        var unused = presented.prefix(Self.maxPresented).dropFirst().compactMap { try? ChainLink($0) }
        while let last = links.last {
            authority = Self.issuer(of: last, among: roots)?.certificate
            guard authority == nil, let next = Self.issuer(of: last, among: unused) else { return }
            unused.removeAll(where: next.hasSameHolder)
            links.append(next)
        }
    }

    package var leaf: X509Certificate { links[0].certificate }
    package var intermediates: [X509Certificate] { links.dropFirst().map(\.certificate) }
    package var isSelfSigned: Bool { Self.issuer(of: links[0], among: [links[0]]) != nil }

    /// The name of the topmost issuer, and the identifier of its key. That is empty if the certificate has none.
    package var origin: (name: String, keyID: [UInt8]) {
        let top = links.last { $0.subject != $0.issuer } ?? links[0]
        return (top.issuerLabel, top.issuerKeyID)
    }

    package func names(_ host: String) -> Bool { (try? DialledHost(host).check(links[0])) != nil }

    /// Whether the extendedKeyUsage of each link allows it.
    package func mayBeUsed(by side: TLSContext.Side) -> Bool {
        let usages = [side == .server ? NID_server_auth : NID_client_auth, NID_anyExtendedKeyUsage]
        return links.allSatisfy { $0.usages.isEmpty || $0.usages.contains(where: usages.contains) }
    }

    private static func issuer(of child: ChainLink, among links: [ChainLink]) -> ChainLink? {
        // A wrong signature leaves an entry in this thread's queue, which the next handshake would find.
        defer { ERR_clear_error() }
        return links.filter {
            $0.subject == child.issuer && X509_verify(child.certificate.raw, X509_get0_pubkey($0.certificate.raw)) == 1
        }.max { $0.certificate.notAfter < $1.certificate.notAfter }
    }
}
