import QuarterdeckPlatform
import Synchronization

/// Standard output and standard error of commands. Every message goes through here.
package enum StandardStream {
    case output, error

    /// Writes a line, or several. It may quote files, keys and other programs: the terminal does not act on any of that.
    package func say(_ line: String) { write(TerminalText.visible(line) + "\n") }

    /// Writes the text as it is.
    package func write(_ text: String) { write(Array(text.utf8)) }

    package func write(_ bytes: [UInt8]) {
        let number = Descriptor.write(bytes, to: self == .output ? STDOUT_FILENO : STDERR_FILENO)
        guard number != 0, self == .output else { return }
        if number == EPIPE {
            // The reader has gone (`| head`): this process ends like any other that the signal ends.
            signal(SIGPIPE, SIG_DFL)
            raise(SIGPIPE)
            _exit(128 + SIGPIPE)
        }
        StandardStream.failure.withLock { if $0 == 0 { $0 = number } }
    }

    /// The number of the first error on standard output.
    private static let failure = Mutex<Int32>(0)

    /// Why standard output is incomplete. nil: all of it was written.
    package static var loss: String? {
        let number = failure.withLock(\.self)
        return number == 0 ? nil : "standard output is incomplete: \(String(cString: strerror(number)).lowercased())"
    }

    /// Ends the process. Incomplete output turns success into failure: a script must not take a part of an answer for all of it.
    package static func exit(_ status: Int32) -> Never {
        if let loss { error.say("quarterdeck: " + loss) }
        Glibc.exit(status == 0 && loss != nil ? 1 : status)
    }
}

package enum TerminalText {
    /// Text of which a terminal draws every sign and acts on none: control characters, and those that reorder the line, become `\u001b`. JSON stays the same JSON.
    package static func visible(_ text: String) -> String {
        guard text.unicodeScalars.contains(where: isActive) else { return text }
        var result = ""
        for scalar in text.unicodeScalars {
            if isActive(scalar) {
                let digits = String(scalar.value, radix: 16)
                result += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
            } else {
                result.unicodeScalars.append(scalar)
            }
        }
        return result
    }

    private static func isActive(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 9, 10: false
        case 0..<0x20, 0x7f..<0xa0, 0x200e, 0x200f, 0x2028...0x202e, 0x2066...0x2069, 0xfeff: true
        default: false
        }
    }
}
