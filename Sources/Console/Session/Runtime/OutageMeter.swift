import Base
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckMonitoring
import Synchronization

/// One `OutageLedger` for all writers of a session, which run in many tasks.
final class OutageMeter: Sendable {
    private let ledger = Mutex(OutageLedger())
    private let post: @Sendable (OutageNews) -> Void

    init(post: @escaping @Sendable (OutageNews) -> Void = { _ in }) { self.post = post }

    func join() { ledger.withLock { $0.join() } }
    func leave() { tell { $0.leave() } }
    func forget(_ due: Int64) { ledger.withLock { $0.forget(Instant(nanoseconds: due)) } }
    func look() { tell { $0.look(at: now) } }
    func began(_ due: Int64) { tell { $0.began(Instant(nanoseconds: due), at: now) } }
    func ended(_ due: Int64, succeeded: Bool) { tell { $0.ended(Instant(nanoseconds: due), succeeded: succeeded, at: now) } }

    private var now: Instant { Instant(nanoseconds: Clock.monotonicNanoseconds()) }

    private func tell(_ change: (inout OutageLedger) -> OutageLedger.News?) {
        guard let news = ledger.withLock({ change(&$0) }) else { return }
        func moment(_ time: Instant) -> Moment { Clock.now().later(by: .milliseconds((time - now).milliseconds)) }
        switch news {
        case .began(let since): post(.began(moment(since)))
        case .over(let since, let until):
            let length = until - since + .microseconds(500)
            post(.over(Outage(since: moment(since), length: .milliseconds(length.milliseconds))))
        case .abandoned: post(.abandoned)
        }
    }
}
