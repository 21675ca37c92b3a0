import CQuarterdeckProcesses
import QuarterdeckPlatform

/// A signal that the console handles, received in the waiting call and nowhere else.
package enum ProcessSignal: Hashable, Sendable {
    case interrupt, terminate, hangUp, quit, stop, `continue`, windowChanged

    package var asksToEnd: Bool { [.interrupt, .terminate, .hangUp, .quit].contains(self) }

    package init?(number: Int32) {
        switch number {
        case SIGINT: self = .interrupt
        case SIGTERM: self = .terminate
        case SIGHUP: self = .hangUp
        case SIGQUIT: self = .quit
        case SIGTSTP: self = .stop
        case SIGCONT: self = .continue
        case SIGWINCH: self = .windowChanged
        default: return nil
        }
    }
}

/// The signals of the process as bytes in a pipe. `install` must run in the main thread before any other thread exists: threads
/// inherit the mask, so that no signal ever interrupts them.
package struct SignalInbox: Sendable {
    package let descriptor: Int32

    package static func install() -> SignalInbox { SignalInbox(descriptor: qd_install_signals()) }

    /// Signals since the last call, each once, in order of first arrival.
    package func take() -> [ProcessSignal] {
        var found: [ProcessSignal] = []
        var buffer = [UInt8](repeating: 0, count: 256)
        while true {
            let n = read(descriptor, &buffer, buffer.count)
            guard n > 0 else { return found }
            for byte in buffer[..<n] {
                if let signal = ProcessSignal(number: Int32(byte)), !found.contains(signal) { found.append(signal) }
            }
        }
    }
}
