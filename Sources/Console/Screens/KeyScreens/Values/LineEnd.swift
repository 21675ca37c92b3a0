/// The line end of a text.
enum LineEnd: Hashable, Sendable {
    case lf, crlf

    /// CR LF only if every line has it, as in editors. Any other CR is a character of its line.
    init(of bytes: some Collection<UInt8>) {
        var before: UInt8 = 0
        var hasLines = false
        for byte in bytes {
            if byte == 0x0a {
                if before != 0x0d {
                    self = .lf
                    return
                }
                hasLines = true
            }
            before = byte
        }
        self = hasLines ? .crlf : .lf
    }

    var text: String { self == .lf ? "\n" : "\r\n" }
}
