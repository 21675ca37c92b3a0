import QuarterdeckPlatform

/// Searches in a line of `/metrics`. Without optimization, as in the build of `./run`, the generic searches take most
/// of the time for a page.
extension UnsafeBufferPointer<UInt8> {
    func hasPrefix(_ bytes: [UInt8]) -> Bool {
        guard let baseAddress, count >= bytes.count else { return false }
        return memcmp(baseAddress, bytes, bytes.count) == 0
    }

    func hasSuffix(_ bytes: [UInt8]) -> Bool {
        guard let baseAddress, count >= bytes.count else { return false }
        return memcmp(baseAddress + (count - bytes.count), bytes, bytes.count) == 0
    }

    /// The bytes before the first such byte, or all.
    func before(_ byte: Unicode.Scalar) -> Self {
        guard let baseAddress, let found = memchr(baseAddress, Int32(byte.value), count) else { return self }
        return Self(start: baseAddress, count: UnsafeRawPointer(found) - UnsafeRawPointer(baseAddress))
    }
}
