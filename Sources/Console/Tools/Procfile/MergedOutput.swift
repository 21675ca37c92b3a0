import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// The lines of all services on standard output, each whole, behind its time and the name of its service.
package final class MergedOutput: Sendable {
    package struct Style: Sendable {
        package var hasColours: Bool
        package var hasTimes: Bool

        package init(hasColours: Bool, hasTimes: Bool) {
            self.hasColours = hasColours
            self.hasTimes = hasTimes
        }
    }

    /// Green, cyan, magenta, yellow, blue, red, as goreman has them.
    private static let colours = [32, 36, 35, 33, 34, 31]
    /// A longer name shifts its own lines only.
    private static let widestName = 24
    /// Longer lines arrive cut.
    private static let longestBytes = 64 << 10

    private let names: [String]
    private let style: Style
    private let descriptor: Int32
    /// Whether somebody still reads.
    private let isOpen = Mutex(true)
    /// Lines did not fit on the disk.
    private let hasLost = Mutex(false)
    private let closed: @Sendable () -> Void

    /// - Parameter closed: called once when nobody reads any more.
    package init(_ names: [String], _ style: Style, descriptor: Int32 = STDOUT_FILENO, closed: @escaping @Sendable () -> Void = {}) {
        let width = min(names.map(\.cellWidth).max() ?? 0, MergedOutput.widestName)
        self.names = names.map { $0.leftPadded(width) }
        self.style = style
        self.descriptor = descriptor
        self.closed = closed
    }

    package func write(_ index: Int, _ text: String) {
        let wasClosed = isOpen.withLock { isOpen in
            guard isOpen else { return false }
            isOpen = put(Array(line(index, text, at: time(nil)).utf8))
            return !isOpen
        }
        if wasClosed { closed() }
    }

    func line(_ index: Int, _ text: String, at moment: time_t) -> String {
        var head = names[index] + " | "
        if style.hasTimes {
            var moment = moment, parts = tm()
            localtime_r(&moment, &parts)
            head = [parts.tm_hour, parts.tm_min, parts.tm_sec].map { Format.pad(Int($0), 2) }.joined(separator: ":") + " " + head
        }
        // From a program that writes for Windows.
        let text = text.hasSuffix("\r") ? text.dropLast() : text[...]
        let isCut = text.utf8.count >= MergedOutput.longestBytes
        guard style.hasColours else { return head + text + (isCut ? " (cut)" : "") + "\n" }
        // A colour that a line leaves on would go on behind it.
        let end = text.utf8.contains(0x1b) ? "\u{1b}[m" : ""
        return "\u{1b}[\(MergedOutput.colours[index % MergedOutput.colours.count])m\(head)\u{1b}[m\(text)\(end)\(isCut ? " (cut)" : "")\n"
    }

    /// - Returns: false when nobody reads any more.
    private func put(_ bytes: [UInt8]) -> Bool {
        let number = Descriptor.write(bytes, to: descriptor)
        guard [ENOSPC, EDQUOT, EFBIG].contains(number) else { return number == 0 }
        // The disk may have room again later. The services do not end for that.
        let isFirst = !hasLost.withLock { exchange(&$0, with: true) }
        if isFirst { StandardStream.error.say("quarterdeck: standard output: \(String(cString: strerror(number)).lowercased()). The services continue, and their lines are lost") }
        return true
    }
}
