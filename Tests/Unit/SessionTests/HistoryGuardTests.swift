import Base
import Client
import Foundation
import QuarterdeckSystem
import QuarterdeckTransfer
import Synchronization
import Testing
import QuarterdeckWire

@testable import QuarterdeckModel
@testable import QuarterdeckSession
@testable import QuarterdeckTestServers

/// The console has seen revision 50. Then it loses its connection, and a linearizable read shows another revision.
@Suite struct HistoryGuardTests {
    private func withGuard(
        revision: Int64, onRead: @escaping @Sendable (HistoryGuard) -> Void = { _ in },
        _ body: (HistoryGuard) async throws -> Void
    ) async throws {
        let (server, tasks) = (ScriptedServer(), TaskTree.started())
        try await server.start()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        let scope = KeyScope(client: client, in: tasks)
        let history = HistoryGuard(client: client, scope: scope, mailbox: Mailbox(), in: tasks)
        try await server.perform { server in
            server.unary[.range] = { connection, stream, _, _ in
                onRead(history)
                var response = PBRangeResponse()
                response.header = header(revision)
                connection.respond(stream, response)
            }
        }
        history.saw(Self.at(50), in: 0)
        history.contactWasLost()
        try await body(history)
        await client.close()
        try await server.stop()
    }

    private static func at(_ revision: Revision) -> ResponseHeader {
        var header = ResponseHeader()
        header.revision = revision
        return header
    }

    @Test func aMemberThatLagsIsNotANewHistory() async throws {
        try await withGuard(revision: 50) { history in
            #expect(history.isSuspicious(Self.at(40)))
            try await history.require(0)
            #expect(history.number == 0)
        }
    }

    @Test func aLowerRevisionStopsOnlyTheWritesThatWereConfirmedBefore() async throws {
        try await withGuard(revision: 49) { history in
            await #expect(throws: (any Error).self) { try await history.require(0) }
            try await history.require(1)
        }
    }

    @Test func aSuspicionDuringACheckNeedsAnotherCheck() async throws {
        try await withGuard(revision: 50) { history in
            history.saw(Self.at(51), in: 0)
            history.contactWasLost()
        } _: { history in
            try await history.require(0)
            await #expect(throws: (any Error).self) { try await history.require(0) }
        }
    }

    @Test func keysOfAStrangerAreReadAgain() async throws {
        try await withGuard(revision: 50) { history in
            history.leftStranger()
            await #expect(throws: (any Error).self) { try await history.require(0) }
            try await history.require(1)
        }
    }

    /// A heartbeat has written the same value at the same revision in both histories.
    @Test func aWitnessComparesMoreThanTheLastChange() async throws {
        let server = ScriptedServer()
        try await server.start()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        func stored(_ key: String, _ value: String, at revision: Revision) -> KeyValue {
            KeyValue(key: Array(key.utf8), value: Array(value.utf8), modRevision: revision, version: 2)
        }
        let events = [stored("k", "lost", at: 5), stored("beat", "alive", at: 6)].map { WatchEvent(kind: .put, kv: $0) }
        var witness = try await HistoryWitness(of: .prefix(Key("")), at: 0, with: client)
        witness.advance(by: events, to: 6)
        try await server.perform { server in
            server.unary[.range] = { connection, stream, _, request in
                var (response, beat) = (PBRangeResponse(), PBKeyValue())
                (beat.key, beat.value, beat.modRevision) = (Data("beat".utf8), Data("alive".utf8), 6)
                beat.version = 2
                if (try? PBRangeRequest(decoding: request))?.key == beat.key { response.kvs = [beat] }
                response.header = header(9)
                connection.respond(stream, response)
            }
        }
        #expect(try await witness.contradiction(in: client) != nil)
        await client.close()
        try await server.stop()
    }

    @Test func aWitnessDownloadsOnlySmallValues() async throws {
        let server = ScriptedServer()
        let large = String(repeating: "x", count: HistoryWitness.valueLimitBytes + 1)
        let store = Mutex(["first": putEvent("first", 2, value: large).kv])
        let downloaded = Mutex<Set<String>>([])
        server.unary[.range] = { connection, stream, _, bytes in
            let request = (try? PBRangeRequest(decoding: bytes)) ?? PBRangeRequest()
            let name = request.rangeEnd.isEmpty ? String(decoding: request.key, as: UTF8.self) : "first"
            var response = PBRangeResponse()
            response.count = Int64(store.withLock { $0.count })
            if !request.countOnly, var stored = store.withLock({ $0[name] }) {
                if request.keysOnly { stored.value = Data() } else { downloaded.withLock { _ = $0.insert(name) } }
                response.kvs = [stored]
            }
            connection.respond(stream, response)
        }
        try await server.start()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        var witness = try await HistoryWitness(of: .prefix(Key("")), at: 2, with: client)
        for (key, value, revision) in [("large", large, 3), ("small", "a", 4)] as [(String, String, Int64)] {
            store.withLock { $0[key] = putEvent(key, revision, value: value).kv }
            let put = KeyValue(
                key: Array(key.utf8), value: Array(value.utf8), createRevision: Revision(revision),
                modRevision: Revision(revision), version: 1)
            witness.advance(by: [WatchEvent(kind: .put, kv: put)], to: put.modRevision)
        }
        #expect(try await witness.contradiction(in: client) == nil)
        #expect(downloaded.withLock { $0 } == ["small"])
        let history = store.withLock { $0 }
        let changes: [(inout [String: PBKeyValue]) -> Void] = [
            { $0["small"]?.value = Data("b".utf8) }, { $0["large"]?.version = 2 }, { $0["first"]?.createRevision = 1 },
        ]
        for change in changes {
            var other = history
            change(&other)
            store.withLock { [other] in $0 = other }
            #expect(try await witness.contradiction(in: client) != nil)
        }
        await client.close()
        try await server.stop()
    }

    @Test func revisionsThatWaitedForAPausedConsoleHaveNoTime() {
        var clock = RevisionClock()
        for (revision, at) in [(5, 0), (5, 20_000), (8, 20_010), (8, 21_000), (9, 22_000)] as [(Revision, Int64)] {
            clock.saw(revision, at: Moment(milliseconds: at))
        }
        #expect(clock.time(of: 8) == nil && clock.time(of: 9) == Moment(milliseconds: 22_000))
    }

    @Test func aRestoreWithARaisedRevisionHasANewLog() {
        let before = ClusterFingerprint(revision: 50, term: 3, index: 90)
        #expect(ClusterFingerprint(revision: 1_000, term: 2).difference(from: before) != nil)
        #expect(ClusterFingerprint(revision: 1_000, term: 3, index: 7).difference(from: before) != nil)
        #expect(ClusterFingerprint(revision: 50, term: 3).difference(from: before) == nil)
    }
}
