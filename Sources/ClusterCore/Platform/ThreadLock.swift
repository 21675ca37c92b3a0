/// A mutex for state that is spread over a class. `Mutex` is the better choice for one value.
package final class ThreadLock: @unchecked Sendable {
    // @unchecked: POSIX makes the mutex safe, and its address never changes.
    fileprivate let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)

    /// - Parameter isRecursive: the thread that holds it may lock it again.
    package init(isRecursive: Bool = false) {
        var attributes = pthread_mutexattr_t()
        pthread_mutexattr_init(&attributes)
        defer { pthread_mutexattr_destroy(&attributes) }
        if isRecursive { pthread_mutexattr_settype(&attributes, Int32(PTHREAD_MUTEX_RECURSIVE)) }
        pthread_mutex_init(mutex, &attributes)
    }

    deinit {
        pthread_mutex_destroy(mutex)
        mutex.deallocate()
    }

    package func lock() { pthread_mutex_lock(mutex) }
    package func unlock() { pthread_mutex_unlock(mutex) }

    package func withLock<Result>(_ body: () throws -> Result) rethrows -> Result {
        lock()
        defer { unlock() }
        return try body()
    }
}

/// A condition variable with its mutex. A wait may end without a signal, so callers check their condition in a loop.
package final class ThreadCondition: @unchecked Sendable {
    // @unchecked: as for `ThreadLock`.
    private let guardian = ThreadLock()
    private let condition = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)

    package init() { pthread_cond_init(condition, nil) }

    deinit {
        pthread_cond_destroy(condition)
        condition.deallocate()
    }

    package func lock() { guardian.lock() }
    package func unlock() { guardian.unlock() }
    package func withLock<Result>(_ body: () throws -> Result) rethrows -> Result { try guardian.withLock(body) }
    package func signal() { pthread_cond_signal(condition) }
    package func broadcast() { pthread_cond_broadcast(condition) }
    package func wait() { pthread_cond_wait(condition, guardian.mutex) }

    /// - Returns: false if the time has passed.
    package func wait(until limit: Date) -> Bool {
        var time = timespec(seconds: max(0, limit.timeIntervalSince1970))
        return pthread_cond_timedwait(condition, guardian.mutex, &time) == 0
    }
}
