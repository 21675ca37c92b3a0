import Base
import NIOConcurrencyHelpers
import QuarterdeckGRPC
import QuarterdeckWire
import Testing
@testable import Client
@testable import QuarterdeckTestServers

/// A watch tells each event once on every release, though they mean different things by the revisions that they send along.
@Suite(.serialized) struct WatchReleaseTests {
    private func run(_ script: @escaping (ScriptedServer) -> Void, _ body: @Sendable @escaping (EtcdClient, ScriptedServer) async throws -> Void) async throws {
        let server = ScriptedServer()
        script(server)
        try await server.start()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        try await within { try await body(client, server) }
        await client.close()
        try await server.stop()
    }

    /// The answer to a request for progress.
    private static func progress(_ revision: Int64) -> PBWatchResponse {
        var answer = watchEvents([], at: revision)
        answer.watchID = -1
        return answer
    }

    @Test func anAnswerThatOvertakesEventsHidesNone() async throws {
        // etcd before 3.4.25 and 3.5.8: progress is answered at once, while the watcher still catches up.
        let starts = NIOLockedValueBox<[Int64]>([])
        let stream = NIOLockedValueBox<StreamID>(0)
        try await run({ server in
            server.onWatch = { connection, id, request, _ in
                connection.send(id, watchCreated(100))
                guard request.startRevision > 0 else { return }
                stream.withLockedValue { $0 = id }
                starts.withLockedValue { $0.append(request.startRevision) }
                if starts.withLockedValue({ $0.count }) == 2 { connection.send(id, watchEvents([putEvent("a", 7)], at: 100)) }
            }
            server.onProgressRequest = { connection, id in connection.send(id, Self.progress(100)) }
        }) { client, server in
            let watch = client.watch(prefix: "", startRevision: Revision(2))
            _ = try await watch.started()
            watch.requestProgress()
            var iterator = watch.makeAsyncIterator()
            let report = try #require(try await iterator.next())
            #expect(report.isProgress && report.header.revision == Revision(1), "nothing from 2 on has been seen")
            #expect(report.nextRevision == Revision(2))
            try await server.perform { server in
                server.connections[0].send(stream.withLockedValue { $0 }, watchEvents((2...6).map { putEvent("a", $0) }, at: 100))
                server.connections[0].close()
            }
            var seen: [Int64] = []
            while seen.last != 7, let batch = try await iterator.next() {
                seen += batch.events.map(\.kv.modRevision.rawValue)
                #expect(batch.nextRevision.rawValue == seen.last! + 1, "the header is ahead of the events")
            }
            #expect(seen == [2, 3, 4, 5, 6, 7])
        }
        #expect(starts.withLockedValue { $0 } == [2, 7])
    }

    @Test func anAnswerThatKeepsTheOrderIsPassedOn() async throws {
        // Later releases answer a stream without watchers with nothing, and others once everything has been sent.
        let watched = NIOLockedValueBox<Set<StreamID>>([])
        try await run({ server in
            server.onWatch = { connection, id, _, _ in
                watched.withLockedValue { _ = $0.insert(id) }
                connection.send(id, watchCreated(100))
            }
            server.onProgressRequest = { connection, id in
                if watched.withLockedValue({ $0.contains(id) }) { connection.send(id, Self.progress(104)) }
            }
        }) { client, _ in
            let watch = client.watch(prefix: "", startRevision: Revision(2))
            _ = try await watch.started()
            var iterator = watch.makeAsyncIterator()
            for _ in 0..<2 {
                watch.requestProgress()
                let report = try await iterator.next()
                #expect(report?.header.revision == Revision(104))
            }
        }
    }

    @Test func anEventInTheMomentOfTheCreationIsTold() async throws {
        // Since 3.4.38, 3.5.22 and 3.6.2 the creation's revision is read after the watcher has begun: here it began after 7.
        let starts = NIOLockedValueBox<[Int64]>([])
        try await run({ server in
            server.onWatch = { connection, stream, request, number in
                starts.withLockedValue { $0.append(request.startRevision) }
                connection.send(stream, watchCreated(10))
                if number == 1 {
                    connection.send(stream, watchEvents([putEvent("a", 8)], at: 8))
                    connection.close()
                } else {
                    connection.send(stream, watchEvents([putEvent("a", 9), putEvent("a", 11)], at: 11))
                }
            }
        }) { client, _ in
            var iterator = client.watch(prefix: "").makeAsyncIterator()
            var seen: [Int64] = []
            while seen.last != 11, let batch = try await iterator.next() { seen += batch.events.map(\.kv.modRevision.rawValue) }
            #expect(seen == [8, 9, 11])
        }
        #expect(starts.withLockedValue { $0 } == [0, 9])
    }

    @Test func aQuietWatchMovesOnUnseen() async throws {
        let requests = NIOLockedValueBox<[PBWatchCreateRequest]>([])
        try await run({ server in
            server.onWatch = { connection, stream, request, number in
                requests.withLockedValue { $0.append(request) }
                connection.send(stream, watchCreated(number == 1 ? 20 : 900))
                if number == 1 {
                    // By itself, with the watch's own ID: in order with the events on every release.
                    connection.send(stream, watchEvents([], at: 900))
                    connection.close()
                } else {
                    connection.send(stream, watchEvents([putEvent("a", 901)], at: 901))
                }
            }
        }) { client, _ in
            var iterator = client.watch(prefix: "a", startRevision: Revision(11)).makeAsyncIterator()
            let batch = try await iterator.next()
            #expect(batch?.events.map(\.kv.modRevision) == [Revision(901)], "no report that nobody asked for")
        }
        #expect(requests.withLockedValue { $0.map(\.startRevision) } == [11, 901])
        #expect(requests.withLockedValue { $0.allSatisfy(\.progressNotify) })
    }

    /// A watch on one key that is interrupted, and then told that its place has been compacted away. `modRevision` is what the key had then; nil: there was none.
    private func interrupted(
        _ modRevision: Int64?, range: KeyRange = .single(Key("a")),
        _ body: @Sendable @escaping (inout WatchStream.Iterator) async throws -> Void
    ) async throws -> [Int64] {
        let starts = NIOLockedValueBox<[Int64]>([])
        try await run({ server in
            server.onWatch = { connection, stream, request, number in
                starts.withLockedValue { $0.append(request.startRevision) }
                connection.send(stream, watchCreated(500))
                switch number {
                case 1:
                    connection.send(stream, watchEvents([putEvent("a", 7)], at: 7))
                    connection.close()
                case 2:
                    var answer = watchEvents([], at: 500)
                    answer.canceled = true
                    answer.compactRevision = 400
                    connection.send(stream, answer)
                default: connection.send(stream, watchEvents([putEvent("a", 502)], at: 502))
                }
            }
            server.unary[.range] = { connection, stream, _, request in
                #expect((try? PBRangeRequest(decoding: request))?.revision == 400)
                var answer = PBRangeResponse()
                answer.header = header(501)
                if let modRevision {
                    var kv = PBKeyValue()
                    kv.key = .init(Array("a".utf8))
                    kv.modRevision = modRevision
                    answer.kvs = [kv]
                }
                connection.respond(stream, answer)
            }
        }) { client, _ in
            var iterator = client.watch(WatchQuery(range, startRevision: Revision(3))).makeAsyncIterator()
            let first = try await iterator.next()
            #expect(first?.events.first?.kv.modRevision == Revision(7))
            try await body(&iterator)
        }
        return starts.withLockedValue { $0 }
    }

    @Test func compactionDoesNotEndTheWatchOfAKeyThatDidNotChange() async throws {
        let starts = try await interrupted(7) { iterator in
            let batch = try await iterator.next()
            #expect(batch?.events.first?.kv.modRevision == Revision(502))
        }
        #expect(starts == [3, 8, 401])
    }

    @Test func compactionEndsAWatchThatMayHaveMissedSomething() async throws {
        for (revision, range) in [(300, KeyRange.single(Key("a"))), (nil, .single(Key("a"))), (7, .prefix(Key("a")))] as [(Int64?, KeyRange)] {
            let starts = try await interrupted(revision, range: range) { iterator in
                #expect(await failure { try await iterator.next() } as? EtcdError == .compacted(Revision(400)))
            }
            #expect(starts == [3, 8])
        }
    }

    @Test func piecesAreHandedOnRevisionByRevision() async throws {
        // However long an answer in pieces is, what waits for its next piece is one revision.
        try await run({ server in
            server.onWatch = { connection, stream, _, _ in
                connection.send(stream, watchCreated(9))
                connection.send(stream, watchEvents([putEvent("a", 7), putEvent("b", 8)], at: 9, fragment: true))
                connection.send(stream, watchEvents([putEvent("c", 8), putEvent("d", 9)], at: 9, fragment: true))
            }
        }) { client, _ in
            var iterator = client.watch(prefix: "", startRevision: Revision(7)).makeAsyncIterator()
            let first = try await iterator.next(), second = try await iterator.next()
            #expect(first?.events.map(\.kv.keyText) == ["a"])
            #expect(second?.events.map(\.kv.keyText) == ["b", "c"])
        }
    }

    @Test func onlyEventsSayWhatIsARepetition() {
        func taken(_ cursor: inout WatchCursor, _ revisions: Int64...) -> [Int64] {
            var events = revisions.map { WatchEvent(kind: .put, kv: KeyValue(modRevision: Revision($0))) }
            cursor.take(&events)
            return events.map(\.kv.modRevision.rawValue)
        }
        var cursor = WatchCursor(start: Revision(5))
        cursor.created(at: Revision(90))
        cursor.notified(of: Revision(50))
        #expect(cursor.resume == Revision(51))
        #expect(taken(&cursor, 4, 5, 6) == [5, 6], "before 5 nothing was asked for")
        #expect(taken(&cursor, 6, 7) == [7])
        #expect(cursor.resume == Revision(8))
        cursor.notified(of: Revision(20))
        cursor.connect()
        #expect(taken(&cursor, 20, 21) == [21], "a new connection begins behind what was told")
        cursor.notified(of: Revision(.max))
        #expect(cursor.resume == Revision(.max))
    }
}
