import Base
import NIOCore
import QuarterdeckWire

extension EtcdClient {
    /// Calls that begin from now on come from this user. Streams that are open stay with whom they began. A wrong password shows at the next call;
    /// `authenticate` tells before.
    public func logIn(as user: String, password: String) { setLogin((user, password)) }

    /// Calls that begin from now on come from nobody, or from whom the certificate names.
    public func logOut() { setLogin(nil) }

    private func setLogin(_ login: (user: String, password: String)?) {
        settings.withLock { settings in
            settings.user = login?.user
            settings.password = login?.password
        }
        let core = self.core
        core.loop.execute { core.logIn(login) }
    }

    /// Logs in again with the client's own user, whatever the back-off. Later calls carry the new token.
    /// - Parameter timeout: the wait ends then, and the login itself continues.
    package func renewLogin(timeout: TimeSpan) async throws {
        let core = self.core
        let promise = core.loop.makePromise(of: Void.self)
        core.loop.execute {
            let timer = core.loop.scheduleTask(in: .nanoseconds(timeout.nanoseconds)) {
                promise.fail(EtcdError.deadlineExceeded(last: nil))
            }
            core.renewToken { outcome in
                timer.cancel()
                promise.completeWith(outcome.map { _ in }.mapError { $0 })
            }
        }
        try await withTaskCancellationHandler {
            try await promise.futureResult.get()
        } onCancel: {
            promise.fail(CancellationError())
        }
    }

    /// Proves a password without using it: throws `authFailed` when it is wrong, and `authNotEnabled` while authentication is off and nobody looks at it.
    public func authenticate(as user: String, password: String, options: CallOptions = CallOptions()) async throws {
        var request = PBAuthenticateRequest()
        request.name = user
        request.password = password
        _ = try await call(.authenticate, request, PBAuthenticateResponse.self, options)
    }
}
