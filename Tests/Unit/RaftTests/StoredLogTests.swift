import Base
import QuarterdeckTestNeeds
import Testing

@testable import Raft

extension SimulatedCluster.DiskImage {
    /// The model of the log's reader.
    func entries(for read: LogRead) -> [Entry] {
        var bytes = 0
        let wanted = entries.filter { $0.index >= read.from && $0.index <= read.through }.prefix { entry in
            bytes += entry.cost
            return entry.index == read.from || bytes <= read.maxBytes
        }
        return wanted.first?.index == read.from ? Array(wanted) : []
    }
}

extension RaftRestart {
    /// Starts as a node does: with only the unapplied entries in memory.
    mutating func leaveAppliedEntriesOnDisk() {
        var onDisk = StoredLog(start: start)
        while let first = entries.first, first.index <= applied {
            start = LogPosition(index: first.index, term: first.term)
            onDisk.extend(to: start, bytes: first.cost + StoredLog.recordOverheadBytes)
            entries.removeFirst()
        }
        stored = onDisk
    }
}

@Suite(.needs) struct StoredLogTests {
    /// Each entry takes 100 bytes in the files.
    private static let payload = [UInt8](repeating: 1, count: 20)

    /// A member that restarts with 50 applied entries of terms 1 to 3, and is elected. Member 3 has not answered.
    private func restartedLeader(limit: Int = 1 << 20) -> (leader: Single, disk: SimulatedCluster.DiskImage) {
        var options = benchOptions()
        options.keptEntries = 0
        options.maxAppendBytes = 600
        options.maxCachedBytes = 300
        options.keptStoredBytes = 2_000
        options.maxStoredBytes = limit
        let entries = (1...50 as ClosedRange<UInt64>).map { entry($0, 1 + $0 / 20, Self.payload) }
        var restart = RaftRestart(
            hardState: HardState(term: Term(3)), configuration: Configuration(voters: [1, 2, 3].map(member)),
            start: .zero, entries: entries, applied: index(50))
        restart.leaveAppliedEntriesOnDisk()
        let leader = Single()
        let generator = SeededGenerator(seed: 1)
        leader.core = RaftCore(id: member(1), options: options, restart: restart, generator: generator, now: .zero)
        // A timer would trim the log to the standing tail before the election.
        leader.step(.campaign)
        leader.lead(votes: [2])
        return (leader, SimulatedCluster.DiskImage(entries: entries))
    }

    private func write(_ count: Int, on leader: Single) {
        leader.step(.propose(payloads: Array(repeating: Self.payload, count: count)))
        leader.sync()
        leader.receive(.appendAccepted(match: leader.core.lastIndex), from: 2, term: 4)
        leader.step(.compact(upTo: leader.core.lastIndex))
    }

    /// Member 3 has the first 10 entries.
    private func findPosition(of leader: Single) {
        let probe = leader.receive(.appendRejected(rejected: index(50), hint: position(10, 1)), from: 3, term: 4)
        #expect(probe.sent(to: 3).appends.map(\.previous) == [position(10, 1)])
        leader.receive(.appendAccepted(match: index(10)), from: 3, term: 4)
    }

    @Test func aFollowerWhoseEntriesTheDiskDroppedHoldsNothingBack() {
        let (leader, _) = restartedLeader()
        write(100, on: leader)
        #expect(leader.core.oldestPosition == .zero)
        leader.core.forgetStored(through: index(70))
        #expect(leader.core.oldestPosition.index > index(100))
        #expect(leader.core.brokenInvariant == nil)
    }

    @Test func aRestartedLeaderServesAFollowerFromItsFiles() {
        let (leader, disk) = restartedLeader()
        findPosition(of: leader)
        var reads = 0
        while let read = leader.core.takeLogReads().first {
            reads += 1
            leader.step(.timer)
            #expect(leader.core.takeLogReads() == [])
            leader.core.finishLogRead(read, entries: disk.entries(for: read))
            leader.step(.timer)
        }
        #expect(reads == 4)
        #expect(leader.effects.sent(to: 3).appends.flatMap(\.entries).map(\.index.rawValue) == Array(11...51))
        #expect(leader.effects.snapshotsAsked.isEmpty)
    }

    @Test func aConflictInTheFilesCostsOneRoundTripForATerm() {
        let (leader, _) = restartedLeader()
        let probe = leader.receive(.appendRejected(rejected: index(50), hint: position(45, 1)), from: 3, term: 4)
        #expect(probe.sent(to: 3).appends.map(\.previous) == [position(19, 1)])
    }

    @Test(arguments: [[], [entry(11, 2)], [entry(12, 1)], [entry(11, 1), entry(13, 1)]])
    func aFailedOrWrongReadLeadsToASnapshot(entries: [Entry]) {
        let (leader, _) = restartedLeader()
        findPosition(of: leader)
        let read = leader.core.takeLogReads()[0]
        leader.core.finishLogRead(read, entries: entries)
        let effects = leader.step(.timer)
        #expect(effects.snapshotsAsked == [member(3)])
        #expect(effects.sent(to: 3).appends.isEmpty)
    }

    @Test func theFilesKeepEntriesForASilentPeerUpToTheLimit() {
        let (leader, _) = restartedLeader(limit: 20_000)
        write(140, on: leader)
        #expect(leader.core.takeLogRelease() == nil)
        #expect(leader.core.logBytes <= 300)
        // Beyond the limit the peer needs a snapshot in any case, and only the standing tail stays.
        write(100, on: leader)
        #expect(leader.core.takeLogRelease() == index(271))
    }

    @Test func theFilesKeepTheEntriesAfterASnapshotUntilThePeerHasThem() {
        let (leader, _) = restartedLeader(limit: 20_000)
        write(300, on: leader)
        leader.receive(.appendRejected(rejected: index(50), hint: position(10, 1)), from: 3, term: 4)
        #expect(leader.effects.snapshotsAsked == [member(3)])
        for _ in 0..<15 { write(10, on: leader) }
        #expect(leader.core.oldestPosition.index == index(351))
        leader.step(.snapshotSent(to: member(3), succeeded: true))
        leader.receive(.snapshotReply(installed: position(351, 4)), from: 3, term: 4)
        #expect(leader.core.takeLogReads().map(\.from) == [index(352)])
        #expect(leader.effects.snapshotsAsked == [member(3)])
        // The space returns without further writes.
        leader.receive(.appendAccepted(match: leader.core.lastIndex), from: 3, term: 4)
        leader.step(.timer)
        #expect(leader.core.takeLogRelease() == index(481))
    }

    @Test func termsAreThoseOfTheSameLogInMemory() {
        for seed in seeds(100) {
            var generator = SeededGenerator(seed: seed)
            var model = LogView(start: position(generator.next() % 3 * 2, 0))
            if model.start.index > .zero { model.reset(to: position(model.start.index.rawValue, 2)) }
            var stored = StoredLog(start: model.start)
            for _ in 0..<generator.next() % 20 {
                let step = generator.next() % 4 == 0 ? 1 + generator.next() % 2 : 0
                model.append(entry(model.last.index.rawValue + 1, max(1, model.last.term.rawValue + step)))
                stored.extend(to: model.last, bytes: 1, pieceBytes: Int(seed % 5))
            }
            for place in (0...model.last.index.rawValue + 1).map(index) {
                #expect(stored.term(at: place) == model.term(at: place), "seed \(seed)")
                for term in (0...model.last.term.rawValue + 1).map({ Term($0) }) {
                    let expected = model.lastIndex(withTermAtMost: term, upTo: place)
                    #expect(stored.lastIndex(withTermAtMost: term, upTo: place) == expected, "seed \(seed)")
                }
            }
        }
    }

    @Test(arguments: [false, true])
    func membersThatReadTheirLogsKeepEveryPromiseUnderFaults(changesConfiguration: Bool) throws {
        var entriesRead = 0
        var snapshots = 0
        var fullFollowers = 0
        for seed in seeds(60) {
            var generator = SeededGenerator(seed: seed &* 79)
            var weather = Weather.drawn(from: &generator, changesConfiguration: changesConfiguration)
            weather.failedReads = [0, 0, 0.2].randomElement(using: &generator)!
            weather.stuckStores = [0, 0.2].randomElement(using: &generator)!
            var options = simulationOptions()
            options.maxCachedBytes = [0, 200, 2_000].randomElement(using: &generator)!
            options.keptStoredBytes = [0, 1_000, 10_000].randomElement(using: &generator)!
            options.maxStoredBytes = [0, 3_000, 1 << 20].randomElement(using: &generator)!
            options.maxFollowerBacklogBytes = [100, 1_000, 1 << 20].randomElement(using: &generator)!
            options.maxTotalInflightBytes = [500, 1 << 20].randomElement(using: &generator)!
            let cluster = SimulatedCluster(
                seed: seed, nodeCount: changesConfiguration ? 5 : 3, voters: 3, options: options, weather: weather)
            if !changesConfiguration { cluster.staticVoters = cluster.nodes.map(\.id) }
            cluster.startWorkAndFaults()
            try cluster.run(for: .milliseconds(1200))
            try cluster.healAndSettle()
            entriesRead += cluster.entriesRead
            snapshots += cluster.snapshotsInstalled
            fullFollowers += cluster.fullFollowers
        }
        print("\(entriesRead) entries read, \(snapshots) snapshots, \(fullFollowers) checks of a full follower")
        #expect(entriesRead > 500 && snapshots > 0 && fullFollowers > 0)
    }
}
