import QuarterdeckPlatform

/// A password from the terminal, without showing it.
package enum PasswordPrompt {
    package static func ask(_ prompt: String) throws -> String {
        let terminal = open("/dev/tty", O_RDWR | O_CLOEXEC)
        guard terminal >= 0 else {
            throw CommandFailure(description: "no terminal to ask for the password: set ETCDCTL_PASSWORD, or write a password-command into the file of the cluster")
        }
        defer { close(terminal) }
        var saved = termios()
        tcgetattr(terminal, &saved)
        var silent = saved
        silent.c_lflag &= ~tcflag_t(ECHO)
        // No character of it may be echoed, however fast it is typed.
        tcsetattr(terminal, TCSAFLUSH, &silent)
        defer { tcsetattr(terminal, TCSANOW, &saved) }
        _ = Descriptor.write(Array(TerminalText.visible(prompt).utf8), to: terminal)
        var password: [UInt8] = []
        var byte: UInt8 = 0
        while read(terminal, &byte, 1) == 1, byte != 10, byte != 13 { password.append(byte) }
        _ = write(terminal, "\n", 1)
        return String(decoding: password, as: UTF8.self)
    }
}
