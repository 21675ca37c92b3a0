import Base
import Log
import NIOCore
import Replica

/// The threads that do a member's slow work. They report to its mailbox.
final class MemberThreads: Sendable {
    let apply: ApplyThread
    let disk: DiskThread
    let logReads: LogReadThread
    let backend: BackendThread

    init(_ member: OpenedMember, mailbox: ReplicaMailbox, ending: NodeEnding, in environment: NodeEnvironment) {
        let (name, metrics, logger) = (member.identity.name, member.metrics, member.logger)
        apply = ApplyThread(name: "\(name)-apply")
        backend = BackendThread(
            name: "\(name)-store", clock: environment.clock, metrics: metrics,
            committed: { mailbox.post(.backendCommitted($0, $1)) }, failed: { ending.fail("the store stopped: \($0)") })
        logReads = LogReadThread(name: "\(name)-reads", reader: member.files.log.reader, logger: logger) {
            read, entries in
            mailbox.loop.execute { mailbox.driver?.finishLogRead(read, entries: entries) }
        }
        let remove: @Sendable ([String]) -> Void = { [disk = environment.disk] paths in
            do {
                for path in paths { try SegmentRemoval.remove(path, from: disk, logger: logger) }
            } catch {
                ending.fail("the log stopped: \(error)")
            }
        }
        let reports = DiskThread.Reports(
            persisted: { mailbox.post(.persisted($0)) },
            released: { [backend] paths in backend.submit(.run { remove(paths) }) },
            cut: { index in mailbox.loop.execute { mailbox.driver?.logWasCut(through: index) } },
            failed: { ending.fail("the log stopped: \($0)") })
        disk = DiskThread(
            name: "\(name)-disk", log: member.files.log, clock: environment.clock, metrics: metrics, reports: reports)
        member.room.connect(to: disk)
    }

    /// Blocks until all threads have ended.
    /// - Parameter abandoning: writes that wait are dropped.
    func stop(abandoning: Bool) {
        apply.stop()
        logReads.stop()
        disk.stop(abandoning: abandoning)
        backend.stop(abandoning: abandoning)
    }
}
