import QuarterdeckPlatform

/// The first process of a container. The kernel drops its signals unless it has a handler for them.
package enum FirstProcess {
    static var isThisOne: Bool { getpid() == 1 }

    /// Lets these signals end a command without handlers, such as `etcdctl watch`. `SignalInbox` replaces the handlers.
    package static func endOnSignals() {
        guard isThisOne else { return }
        for number in [SIGINT, SIGTERM, SIGHUP, SIGQUIT] { signal(number) { _exit(128 + $0) } }
    }
}
