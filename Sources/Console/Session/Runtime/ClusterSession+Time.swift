import QuarterdeckConnections
import QuarterdeckModel

extension ClusterSession {
    func changeTime(_ id: RequestID, _ command: TimeCommand) {
        finish(id, .failed("these nodes do not have slow motion"), since: Clock.monotonicNanoseconds())
    }

    func write(_ id: RequestID, through member: MemberID) {
        finish(id, .failed("only a playground takes this write"), since: Clock.monotonicNanoseconds())
    }
}
