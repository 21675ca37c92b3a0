import Base
import Client
import NIOConcurrencyHelpers
import QuarterdeckTestSupport
import QuarterdeckWire
import Testing

@testable import QuarterdeckTestServers

/// The keys of a range and their changes, against a server whose answers are written down.
@Suite(.serialized) struct FollowTests {
    private func range(_ kvs: [PBEvent], at revision: Int64) -> PBRangeResponse {
        var answer = PBRangeResponse()
        answer.header = header(revision)
        answer.kvs = kvs.map(\.kv)
        answer.count = Int64(kvs.count)
        return answer
    }

    private func deletion(_ key: String, _ revision: Int64) -> PBEvent {
        var event = putEvent(key, revision)
        event.type = .delete
        return event
    }

    /// What changed, as text.
    private func text(_ keys: FollowedKeys) -> [String] {
        keys.changes.map { event in "\(event.kind) \(event.kv.keyText) \(event.previous?.valueText ?? "-")>\(event.kind == .put ? event.kv.valueText : "-")" }
    }

    private func run(_ script: (ScriptedServer) -> Void, _ body: @Sendable @escaping (inout FollowedRange.Iterator, ScriptedServer) async throws -> Void) async throws {
        let server = ScriptedServer()
        script(server)
        try await server.start()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        try await within(.seconds(30)) {
            var iterator = client.follow(prefix: "c/").makeAsyncIterator()
            try await body(&iterator, server)
        }
        await client.close()
        try await server.stop()
    }

    @Test func whatIsThereComesFirstAndThenWhatChanges() async throws {
        let starts = NIOLockedValueBox<[Int64]>([])
        let answer = range([putEvent("c/a", 6, value: "1"), putEvent("c/b", 5, value: "2")], at: 7)
        let deletion = deletion("c/b", 9)
        try await run({ server in
            server.unary[.range] = { connection, stream, _, _ in connection.respond(stream, answer) }
            server.onWatch = { connection, stream, request, _ in
                starts.withLockedValue { $0.append(request.startRevision) }
                connection.send(stream, watchCreated(7))
                connection.send(stream, watchEvents([putEvent("c/a", 8, value: "3")], at: 8))
                connection.send(stream, watchEvents([deletion, putEvent("c/c", 9, value: "4")], at: 9))
            }
        }) { iterator, _ in
            let first = try #require(try await iterator.next())
            #expect(first.kvs.map(\.keyText) == ["c/a", "c/b"] && first.revision == Revision(7) && first.isConnected)
            #expect(text(first) == ["put c/b ->2", "put c/a ->1"], "in the order in which they were written")
            let second = try #require(try await iterator.next())
            #expect(text(second) == ["put c/a 1>3"] && second["c/a"]?.valueText == "3" && second.revision == Revision(8))
            let third = try #require(try await iterator.next())
            #expect(text(third) == ["delete c/b 2>-", "put c/c ->4"] && third.kvs.map(\.valueText) == ["3", "4"])
        }
        #expect(starts.withLockedValue { $0 } == [8])
    }

    @Test func afterACompactionTheDifferenceComes() async throws {
        let starts = NIOLockedValueBox<[Int64]>([])
        let old = range([putEvent("c/a", 5, value: "1"), putEvent("c/b", 6, value: "2"), putEvent("c/same", 2, value: "0")], at: 7)
        let new = range([putEvent("c/a", 60, value: "3"), putEvent("c/c", 50, value: "4"), putEvent("c/same", 2, value: "0")], at: 70)
        try await run({ server in
            server.unary[.range] = { connection, stream, _, _ in connection.respond(stream, starts.withLockedValue { $0.isEmpty } ? old : new) }
            server.onWatch = { connection, stream, request, number in
                starts.withLockedValue { $0.append(request.startRevision) }
                connection.send(stream, watchCreated(70))
                guard number == 1 else { return connection.send(stream, watchEvents([putEvent("c/a", 71, value: "5")], at: 71)) }
                var answer = PBWatchResponse()
                answer.canceled = true
                answer.compactRevision = 30
                connection.send(stream, answer)
            }
        }) { iterator, _ in
            _ = try await iterator.next()
            let second = try #require(try await iterator.next())
            #expect(text(second) == ["delete c/b 2>-", "put c/c ->4", "put c/a 1>3"])
            #expect(second.kvs.map(\.valueText) == ["3", "4", "0"] && second.revision == Revision(70))
            let third = try #require(try await iterator.next())
            #expect(text(third) == ["put c/a 3>5"])
        }
        #expect(starts.withLockedValue { $0 } == [8, 71])
    }

    @Test func afterARestoreTheKeysAreReadAgain() async throws {
        let isRestored = NIOLockedValueBox(false)
        let old = range([putEvent("c/a", 5, value: "1"), putEvent("c/b", 60, value: "2")], at: 70)
        let new = range([putEvent("c/a", 5, value: "0")], at: 7)
        try await run({ server in
            server.unary[.range] = { connection, stream, _, _ in
                connection.respond(stream, isRestored.withLockedValue { $0 } ? new : old)
            }
            server.onWatch = { connection, stream, _, _ in
                connection.send(stream, watchCreated(isRestored.withLockedValue { $0 } ? 7 : 70))
            }
        }) { iterator, server in
            _ = try await iterator.next()
            isRestored.withLockedValue { $0 = true }
            try await server.perform { for connection in $0.connections { connection.close() } }
            var keys = try #require(try await iterator.next())
            while keys.changes.isEmpty { keys = try #require(try await iterator.next()) }
            #expect(text(keys) == ["delete c/b 2>-", "put c/a 1>0"] && keys.revision == Revision(7))
        }
    }

    /// The second member that takes the watch is at revision 7. Only a linearizable read shows why.
    @Test(arguments: [false, true])
    func aPlainWatchEndsAfterARestoreButNotAtASlowMember(isRestored: Bool) async throws {
        let (watches, now) = (NIOLockedValueBox(0), range([], at: isRestored ? 7 : 71))
        let server = ScriptedServer()
        server.onWatch = { connection, stream, _, _ in
            let isFirst = watches.withLockedValue { count in
                count += 1
                return count == 1
            }
            connection.send(stream, watchCreated(isFirst ? 69 : 7))
            guard isFirst || !isRestored else { return }
            connection.send(stream, watchEvents([putEvent("c/a", isFirst ? 70 : 71)], at: isFirst ? 70 : 71))
        }
        server.unary[.range] = { connection, stream, _, _ in connection.respond(stream, now) }
        try await server.start()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        try await within(.seconds(30)) {
            var iterator = client.watch(prefix: "c/").makeAsyncIterator()
            #expect(try await iterator.next()?.events.count == 1)
            try await server.perform { for connection in $0.connections { connection.close() } }
            do {
                #expect(try await iterator.next()?.events.first?.kv.modRevision == Revision(71) && !isRestored)
            } catch EtcdError.compacted(let revision) {
                #expect(revision == Revision(7) && isRestored)
            }
        }
        await client.close()
        try await server.stop()
    }

    @Test(arguments: [false, true]) func theFirstReadWaitsForTheClusterOnlyIfAsked(waits: Bool) async throws {
        let answer = range([putEvent("c/a", 5, value: "1")], at: 7)
        let calls = NIOLockedValueBox(0)
        let server = ScriptedServer()
        server.unary[.range] = { connection, stream, _, _ in
            // The first call gets no answer in any of its attempts.
            if calls.withLockedValue({ $0 }) > 0 { connection.respond(stream, answer) }
        }
        try await server.start()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        let options = CallOptions(timeout: .milliseconds(300)) { _ in calls.withLockedValue { $0 += 1 } }
        try await within(.seconds(30)) {
            var iterator = client.follow(prefix: "c/", waitsForCluster: waits, options: options).makeAsyncIterator()
            let keys = try? await iterator.next()
            #expect(keys?["c/a"]?.valueText == (waits ? "1" : nil))
        }
        await client.close()
        try await server.stop()
    }

    @Test func keysThatMayBeOldAreCalledSo() async throws {
        let isAway = NIOLockedValueBox(false)
        let answer = range([putEvent("c/a", 5, value: "1")], at: 7)
        try await run({ server in
            server.unary[.range] = { connection, stream, _, _ in connection.respond(stream, answer) }
            server.onWatch = { connection, stream, _, number in
                if isAway.withLockedValue({ $0 }) { return connection.finish(stream, .noLeader) }
                connection.send(stream, watchCreated(7))
                if number > 1 { connection.send(stream, watchEvents([putEvent("c/a", 8, value: "2")], at: 8)) }
            }
        }) { iterator, server in
            let first = try #require(try await iterator.next())
            #expect(first.isConnected)
            isAway.withLockedValue { $0 = true }
            try await server.perform { for connection in $0.connections { connection.close() } }
            let second = try #require(try await iterator.next())
            #expect(!second.isConnected && second.changes.isEmpty && second["c/a"]?.valueText == "1")
            isAway.withLockedValue { $0 = false }
            let third = try #require(try await iterator.next())
            #expect(third.isConnected && third.changes.isEmpty)
            #expect(text(try #require(try await iterator.next())) == ["put c/a 1>2"])
        }
    }
}
