import Base
import Logging
import NIOCore
import Raft
import Replica
import Store

// Snapshots between members.
extension ReplicaDriver {
    func sendSnapshot(to peer: MemberID) {
        guard let address = outlets.peers.address(of: peer) else {
            return post(.snapshotSent(to: peer, succeeded: false))
        }
        outlets.snapshots.send(to: address, from: backend)
    }

    func logSnapshotPause(for peer: MemberID) {
        guard let pause = replica.snapshotPause(for: peer) else { return }
        logger.warning(
            "snapshots to a peer keep failing, so the next one waits: check the peer's log and its disk space",
            metadata: ["peer": "\(peer)", "retry-in": "\(pause.milliseconds)ms"])
    }

    /// Loads a snapshot that has arrived whole, and switches to it if the member still wants it.
    /// - Parameter answer: gets whether the snapshot was installed.
    func install(_ received: SnapshotIntake.Received, answer: @escaping (Bool) -> Void) {
        guard replica.wants(received.metadata) else {
            received.discard()
            return answer(false)
        }
        let answer = UncheckedBox(answer)
        outlets.threads.backend.submit(
            .run {
                let loaded = self.load(received)
                self.loop.execute {
                    self.whenAtRest { driver in
                        guard let (state, reader) = loaded?.value, driver.replica.wants(received.metadata),
                            driver.succession.succeed(by: received.backend)
                        else {
                            received.discard()
                            return answer.value(false)
                        }
                        driver.switchOver(to: received, state: state, reader: reader)
                        answer.value(true)
                    }
                }
            })
    }

    func removeOlderStores() {
        outlets.threads.backend.submit(
            .run { [stores = succession.stores, current = succession.current, ending = outlets.ending] in
                do { try stores.removeStores(before: current) } catch { ending.fail("the store stopped: \(error)") }
            })
    }

    /// On the backend thread.
    private func load(_ received: SnapshotIntake.Received) -> UncheckedBox<(ReplicaState, any BackendReader)>? {
        do {
            return UncheckedBox(try succession.stores.adopt(received.backend))
        } catch {
            logger.error("snapshot cannot be used", metadata: ["reason": "\(error)"])
            return nil
        }
    }

    private func switchOver(to received: SnapshotIntake.Received, state: ReplicaState, reader: any BackendReader) {
        backend = received.backend
        defragmenter.backendWasReplaced()
        replica.install(
            received.metadata, from: received.from, state: state, backend: backend, reader: reader, at: clock.now(),
            wall: clock.wall(), into: &effects)
        scheduleTurn()
    }
}
