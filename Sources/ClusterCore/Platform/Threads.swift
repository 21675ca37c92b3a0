/// Runs `body` on a new thread, for calls that block.
/// - Parameters:
///   - name: shown by `top` and debuggers. Linux keeps the first 15 bytes.
///   - stackBytes: nil: the system's default.
package func startThread(name: String? = nil, stackBytes: Int? = nil, _ body: @escaping @Sendable () -> Void) {
    var attributes = pthread_attr_t()
    pthread_attr_init(&attributes)
    defer { pthread_attr_destroy(&attributes) }
    pthread_attr_setdetachstate(&attributes, Int32(PTHREAD_CREATE_DETACHED))
    if let stackBytes { pthread_attr_setstacksize(&attributes, stackBytes) }
    var thread = pthread_t()
    let job = Unmanaged.passRetained(ThreadJob(name: name, body: body)).toOpaque()
    let status = pthread_create(
        &thread, &attributes,
        { job in
            Unmanaged<ThreadJob>.fromOpaque(job!).takeRetainedValue().run()
            return nil
        }, job)
    precondition(status == 0, "cannot start a thread: \(String(cString: strerror(status)))")
}

/// Blocks this thread. Signals do not shorten the time.
package func sleepThread(seconds: Double) {
    var left = timespec(seconds: max(0, seconds))
    while withUnsafeMutablePointer(to: &left, { nanosleep($0, $0) }) != 0, errno == EINTR {}
}

private final class ThreadJob {
    let name: String?
    let body: () -> Void

    init(name: String?, body: @escaping () -> Void) { (self.name, self.body) = (name, body) }

    func run() {
        if let name { _ = setThreadName(pthread_self(), name.utf8.prefix(15).map { CChar(bitPattern: $0) } + [0]) }
        body()
    }
}

/// Swift's module of glibc leaves out the GNU extensions.
@_silgen_name("pthread_setname_np") private func setThreadName(_ thread: pthread_t, _ name: UnsafePointer<CChar>) -> Int32

extension timespec {
    init(seconds: Double) { self.init(tv_sec: Int(seconds), tv_nsec: Int(seconds.truncatingRemainder(dividingBy: 1) * 1e9)) }
}
