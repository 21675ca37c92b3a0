import CQuarterdeckOpenSSL
import NIOCore
import QuarterdeckCrypto

/// TLS of one connection, between bytes that came and bytes that are to go. Does no I/O of its own. Confined to one thread.
final class TLSSession {
    let context: TLSContext
    private let raw: OpaquePointer
    /// Came from the other side, and was not read yet.
    private var input = ByteBuffer()
    /// Is to go to the other side.
    private var output = ByteBuffer()
    /// What the server's certificate must be for; nil: it is not compared.
    private var host: DialledHost?
    private var refusal: CertificateRefusal?

    /// - Parameter host: that was dialled, a name or an address.
    init(_ context: TLSContext, host: String?) throws(TLSError) {
        guard let raw = SSL_new(context.raw), let transport = BIO_new(TLSSession.transport) else { throw .last(verdict: 0, isHandshake: true) }
        self.context = context
        self.raw = raw
        BIO_set_data(transport, Unmanaged.passUnretained(self).toOpaque())
        BIO_set_init(transport, 1)
        SSL_set_bio(raw, transport, transport)
        SSL_set_ex_data(raw, 0, Unmanaged.passUnretained(self).toOpaque())
        switch context.side {
        case .server: SSL_set_accept_state(raw)
        case .client:
            SSL_set_connect_state(raw)
            try expect(host)
        }
    }

    deinit { SSL_free(raw) }

    private func expect(_ host: String?) throws(TLSError) {
        guard let host else {
            if context.check == .authorityAndHost { throw TLSError(.certificate(.host), "there is no host name to compare a certificate with", isHandshake: true) }
            return
        }
        let dialled = DialledHost(host)
        if context.check == .authorityAndHost { self.host = dialled }
        // Names end without the dot of the DNS root.
        let name = host.hasSuffix(".") ? String(host.dropLast()) : host
        guard dialled.isAddress || quarterdeck_tls_set_name(raw, name) == 1 else {
            throw .last(verdict: 0, isHandshake: true)
        }
    }

    /// Judges the other side's certificates during the handshake.
    /// - Returns: OpenSSL's number for the verdict.
    func judge(_ store: OpaquePointer) -> Int32 {
        var verifier = ChainVerifier(store, of: context.side == .server ? .client : .server, at: Int64(time(nil)))
        do throws(CertificateRefusal) {
            let leaf = try verifier.verify(host: host, revoked: context.revoked)
            if let reason = context.objection?(leaf) {
                throw CertificateRefusal(X509_V_ERR_CERT_REJECTED, CertificateRefusal.printable(reason.utf8))
            }
            return X509_V_OK
        } catch {
            refusal = error
            return error.code
        }
    }

    // MARK: The other side's bytes

    func receive(_ bytes: ByteBuffer) {
        var bytes = bytes
        if input.readableBytes == 0 { input = bytes } else { input.writeBuffer(&bytes) }
    }

    var inputBytes: Int { input.readableBytes }
    var outputBytes: Int { output.readableBytes }

    func takeOutput() -> ByteBuffer {
        defer { output = ByteBuffer() }
        return output
    }

    /// How the library reaches `input` and `output`.
    nonisolated(unsafe) private static let transport: OpaquePointer = {
        // Never changed after this.
        let method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "ByteBuffer")!
        BIO_meth_set_write_ex(method) { transport, bytes, count, written in
            guard let session = TLSSession.of(transport), let bytes else { return 0 }
            session.output.writeBytes(UnsafeRawBufferPointer(start: bytes, count: count))
            written?.pointee = count
            return 1
        }
        BIO_meth_set_read_ex(method) { transport, place, count, read in
            BIO_clear_flags(transport, BIO_FLAGS_READ | BIO_FLAGS_WRITE | BIO_FLAGS_IO_SPECIAL | BIO_FLAGS_SHOULD_RETRY)
            guard let session = TLSSession.of(transport), let place else { return 0 }
            let size = min(count, session.input.readableBytes)
            guard size > 0 else {
                BIO_set_flags(transport, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
                return 0
            }
            session.input.readWithUnsafeReadableBytes {
                UnsafeMutableRawPointer(place).copyMemory(from: $0.baseAddress!, byteCount: size)
                return size
            }
            read?.pointee = size
            return 1
        }
        BIO_meth_set_ctrl(method) { _, command, _, _ in command == BIO_CTRL_FLUSH ? 1 : 0 }
        return method
    }()

    private static func of(_ transport: OpaquePointer?) -> TLSSession? { BIO_get_data(transport).map { Unmanaged.fromOpaque($0).takeUnretainedValue() } }

    // MARK: Steps

    /// `SSL_get_error` needs an empty queue of errors. Clearing an empty one takes 2,000 instructions.
    private func clearErrors() { if ERR_peek_error() != 0 { ERR_clear_error() } }

    /// Why the library stopped; nil: it waits for more bytes.
    private func fault(_ result: Int32, isHandshake: Bool) -> TLSError? {
        switch SSL_get_error(raw, result) {
        case SSL_ERROR_WANT_READ, SSL_ERROR_WANT_WRITE: nil
        default: .last(verdict: SSL_get_verify_result(raw), reason: refusal?.reason, isHandshake: isHandshake)
        }
    }

    /// - Returns: whether it is over. Otherwise it needs more bytes.
    func shakeHands() throws(TLSError) -> Bool {
        clearErrors()
        let result = SSL_do_handshake(raw)
        if result == 1 { return true }
        if let fault = fault(result, isHandshake: true) { throw fault }
        return false
    }

    /// Adds all plaintext that is there to `plain`.
    /// - Returns: whether the other side has said goodbye.
    func read(into plain: inout ByteBuffer) throws(TLSError) -> Bool {
        clearErrors()
        while true {
            var count = 0
            var result: Int32 = 0
            // A record has 16 KiB at most, but mostly all that came is one small record.
            plain.writeWithUnsafeMutableBytes(minimumWritableBytes: max(1, min(input.readableBytes, 16 << 10))) { place in
                result = SSL_read_ex(raw, place.baseAddress, place.count, &count)
                return count
            }
            if result == 1 { continue }
            if SSL_get_error(raw, result) == SSL_ERROR_ZERO_RETURN { return true }
            if let fault = fault(result, isHandshake: false) { throw fault }
            return false
        }
    }

    func write(_ plain: ByteBuffer) throws(TLSError) {
        guard plain.readableBytes > 0 else { return }
        clearErrors()
        // Each record of 16 KiB gets a head, a number and a check.
        output.reserveCapacity(minimumWritableBytes: plain.readableBytes + (plain.readableBytes / (16 << 10) + 1) * 64)
        var written = 0
        let result = plain.withUnsafeReadableBytes { SSL_write_ex(raw, $0.baseAddress, $0.count, &written) }
        // All is written at once, since `output` takes all.
        if result != 1 { throw fault(result, isHandshake: false) ?? TLSError(.other, "the library wants to read before it writes", isHandshake: false) }
    }

    func sayGoodbye() {
        ERR_clear_error()
        _ = SSL_shutdown(raw)
        ERR_clear_error()
    }

    // MARK: Results of the handshake

    var agreedProtocol: String? {
        var name: UnsafePointer<UInt8>?
        var count: UInt32 = 0
        SSL_get0_alpn_selected(raw, &name, &count)
        return name.map { String(decoding: UnsafeBufferPointer(start: $0, count: Int(count)), as: UTF8.self) }
    }

    var peerCertificate: X509Certificate? { SSL_get1_peer_certificate(raw).map { X509Certificate($0) } }

    /// The certificates that a server has presented, its own first. A server's session does not list the client's own.
    var peerChain: [X509Certificate] {
        ChainLink.elements(SSL_get_peer_cert_chain(raw)).map { element in
            X509_up_ref(OpaquePointer(element))
            return X509Certificate(OpaquePointer(element))
        }
    }
}
