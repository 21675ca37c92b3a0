import Base
import Foundation
import Log
import Logging
import NIOConcurrencyHelpers
import NIOCore
import PosixDisk
import QuarterdeckGRPC
import QuarterdeckTestSupport
import QuarterdeckWire
import Replica
import Store
import Testing

@testable import Server

@Suite(.serialized) struct SnapshotDeskTests {
    @Test(arguments: [(1, 100), (20, 1)]) func snapshotsThatAreNotReadDoNotStopOthers(connections: Int, each: Int)
        async throws
    {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            for number in 0..<6 { try await bed.write("k\(number)", String(repeating: "v", count: 1 << 20), at: id) }
            var stalled: [TestClient] = []
            for _ in 0..<connections {
                let client = try await bed.newClient(id)
                stalled.append(client)
                let calls = (0..<each).map { _ in client.start(.snapshot) }
                for call in calls {
                    call.send([])
                    call.halfClose()
                }
                _ = await calls[0].next()
                for call in calls { call.pause() }
            }
            for call in try await bed.client(id).startTogether(.snapshot, Array(repeating: [], count: 3)) {
                let (messages, status) = await call.end()
                #expect(status.code == .ok && messages.count > (6 << 20) / SnapshotCursor.blobBytes)
            }
            for client in stalled { await client.close() }
        }
    }

    @Test func callsThatWaitForRoomShareOneCopy() async throws {
        let bench = try Bench()
        var held: [SnapshotCopy] = []
        for _ in 0..<SnapshotDesk.maxCopies { held.append(try await bench.copy()) }
        let copies = NIOLockedValueBox<[SnapshotCopy]>([])
        for _ in 0..<5 { bench.order { result in copies.withLockedValue { try? $0.append(result.get()) } } }
        held.removeLast()
        #expect(await eventually { copies.withLockedValue(\.count) == 5 })
        #expect(Set(copies.withLockedValue { $0 }.map(ObjectIdentifier.init)).count == 1)
        withExtendedLifetime(held) {}
    }

    @Test func theCopyThatIsLongestUnreadGivesWay() async throws {
        let bench = try Bench()
        var cursors: [SnapshotCursor] = []
        for _ in 0..<SnapshotDesk.maxCopies { cursors.append(SnapshotCursor(try await bench.copy())) }
        await #expect(throws: ServiceError.requestTooManyRequests) { try await bench.copy(deadline: .now()) }
        _ = try cursors[0].read(1)
        _ = try await bench.copy(patience: .zero)
        #expect(cursors.indices.filter { (try? cursors[$0].read(1)) == nil } == [1])
    }

    @Test func copiesGoBeforeTheMemberRunsOutOfSpace() async throws {
        let bench = try Bench()
        let copy = try await bench.copy()
        bench.disk.free.withLockedValue { $0 = 100 << 20 }
        bench.room.make(for: 1 << 20)
        _ = try SnapshotCursor(copy).read(1)
        bench.room.make(for: 50 << 20)
        #expect(#expect(throws: ServiceError.self) { try SnapshotCursor(copy).read(1) }?.code == .unavailable)
        let refusal = await #expect(throws: ServiceError.self) { try await bench.copy() }
        #expect(refusal?.message.contains("no space for a snapshot") == true)
    }

    /// The real disk, with the free space that the test sets.
    private final class MeteredDisk: Disk {
        let free = NIOLockedValueBox(1 << 30)
        private let base = PosixDisk()

        func space(of directory: String) -> DiskSpace? {
            DiskSpace(freeBytes: free.withLockedValue { $0 }, totalBytes: 2 << 30)
        }
        func list(_ directory: String) throws(DiskError) -> [String] { try base.list(directory) }
        func exists(_ path: String) throws(DiskError) -> Bool { try base.exists(path) }
        func makeDirectory(_ path: String) throws(DiskError) { try base.makeDirectory(path) }
        func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile { try base.open(path, mode) }
        func rename(_ from: String, to: String) throws(DiskError) { try base.rename(from, to: to) }
        func remove(_ path: String) throws(DiskError) { try base.remove(path) }
        func syncDirectory(_ path: String) throws(DiskError) { try base.syncDirectory(path) }
    }

    private final class Bench: Sendable {
        let directory = NSTemporaryDirectory() + "/quarterdeck-\(UUID().uuidString)"
        let disk = MeteredDisk()
        let room: DiskRoom
        let desk: SnapshotDesk
        let backend: any Backend

        init() throws {
            backend = try StoreDirectory.lmdb(in: directory, disk: PosixDisk(), mapSizeBytes: 1 << 20, syncs: false)
                .open(1)
            room = DiskRoom(logDirectory: directory, disk: disk)
            let logger = Logger(label: "") { _ in SwiftLogNoOpLogHandler() }
            desk = SnapshotDesk(directory: directory, disk: disk, room: room, logger: logger)
        }

        deinit {
            desk.stop()
            try? FileManager.default.removeItem(atPath: directory)
        }

        func order(
            deadline: NIODeadline = .distantFuture, patience: TimeAmount = .hours(1),
            _ completion: @escaping @Sendable (Result<SnapshotCopy, ServiceError>) -> Void
        ) {
            desk.add(
                SnapshotDesk.Order(
                    backend: backend, deadline: deadline, patience: patience, isCancelled: { false },
                    completion: completion))
        }

        func copy(deadline: NIODeadline = .distantFuture, patience: TimeAmount = .hours(1)) async throws -> SnapshotCopy
        {
            try await withCheckedThrowingContinuation { waiter in
                order(deadline: deadline, patience: patience) { waiter.resume(with: $0) }
            }
        }
    }
}
