import Base
import Client
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckPlayground
@testable import QuarterdeckSession

/// Slow motion on real nodes, through the session's commands. The time is held wherever the order matters.
@Suite(.needs, .serialized) struct SlowMotionTests {
    @Test(arguments: [3, 5, 7]) func allTimersAtOnceSplitTheVote(nodes: Int) async throws {
        try await PlaygroundSession.run(nodes: nodes) { session in
            try await session.hold()
            let (old, survivors) = (session.leader, session.followers)
            let term = try #require(session[old]).term.next
            try await session.add(.kill(old))
            for id in survivors { try await session.change(.fireTimer(id)) }
            // The requests for pre-votes, their grants, and the requests for votes.
            let count = survivors.count * (survivors.count - 1)
            for round in 1...3 {
                try await session.wait("the messages of round \(round)") { session.voteFlights.count == count }
                let last = try #require(session.voteFlights.last).id
                while session.voteFlights.contains(where: { $0.id <= last }) { try await session.step() }
            }
            try await session.wait("the refusals") { session.voteFlights.count == count }
            let refusal = FrameMessage.Kind.voteReply(isPreVote: false, refusal: .alreadyVoted)
            #expect(session.voteFlights.allSatisfy { $0.message.kind == refusal && $0.message.term == term })
            try await session.wait("each has voted for itself") {
                survivors.allSatisfy { session[$0]?.vote == $0 && session[$0]?.term == term }
            }
            // One timer alone decides the next term.
            try await session.change(.fireTimer(survivors[0]))
            try await session.step(until: "a leader") { session[survivors[0]]?.role == .leader }
            #expect(session[survivors[0]]?.term == term.next)
        }
    }

    @Test func aNodeWithAShortLogLoses() async throws {
        try await PlaygroundSession.run { session in
            let (old, short, long) = (session.leader, session.followers[0], session.followers[1])
            try await session.add(.kill(short))
            _ = try await session.outcome { .writeThrough($0, old) }
            try await session.wait("an entry that the dead node lacks") {
                session[long]?.commit ?? 0 > session[short]?.lastIndex ?? .max
            }
            try await session.hold()
            let restart = Clock.nowMicroseconds()
            try await session.perform { .restartNode($0, member: short) }
            try await session.wait("a frame after the restart") { session[short]?.atMicroseconds ?? 0 > restart }
            try await session.add(.kill(old))
            for id in [short, long] { try await session.change(.fireTimer(id)) }
            try await session.wait("both requests") { session.voteFlights.count == 2 }
            try await session.step(until: "the longer log leads") { session[long]?.role == .leader }
            let messages = session.frames.flatMap(\.messages)
            #expect(messages.contains { $0.to == short && $0.kind == .voteReply(isPreVote: true, refusal: .logBehind) })
            #expect(
                !session.frames.contains { $0.node == short && $0.atMicroseconds > restart && $0.role == .candidate })
        }
    }

    @Test func anUnacknowledgedWriteDisappears() async throws {
        try await PlaygroundSession.run { session in
            try await session.hold()
            let (old, heir, other) = (session.leader, session.followers[0], session.followers[1])
            try await session.add(.isolate(old))
            let write = session.begin { .writeThrough($0, old) }
            func entry(on id: MemberID) -> FrameEntry? {
                session[id]?.entries.first { $0.key == TimeCommands.entryKey }
            }
            try await session.wait("the entry with its caller") { entry(on: old)?.program == FrameEntry.consoleName }
            let lonely = try #require(entry(on: old))
            #expect(lonely.isAwaited && lonely.operation == "put" && lonely.proposer == old)
            #expect(lonely.index > session[old]?.commit ?? .max)
            #expect(session.frames.contains { $0.node == old && $0.messages.contains(where: \.isLost) })

            // Without the other's request, the vote does not split.
            for id in [heir, other] { try await session.change(.fireTimer(id)) }
            try await session.wait("both requests") { session.voteFlights.count == 2 }
            let request = try #require(session.voteFlights.first { $0.message.from == other })
            try await session.change(.drop(request.id))
            try await session.wait("the loss") { session.time.dropped == [request.message] }
            #expect(session.results[write] == nil)
            try await session.step(until: "a new leader") { session[heir]?.role == .leader }
            try await session.change(.normal)
            try await session.wait("the caller gives up") { entry(on: old)?.isAwaited == false }
            try await session.perform { .healAllFaults($0) }
            try await session.settle()

            #expect(session.ids.allSatisfy { entry(on: $0) == nil })
            #expect(session[old]?.term(at: lonely.index) == session[heir]?.term)
            if case .unknown? = session.results[write] {} else { Issue.record("\(session.results)") }
            let client = try session.client(of: old)
            let stored = try await client.get(TimeCommands.entryKey)
            await client.close()
            #expect(stored == nil)
        }
    }

    @Test func aHeldClusterStandsStillAndAStepDeliversOneMessage() async throws {
        try await PlaygroundSession.run { session in
            try await session.hold()
            let (leader, asker) = (session.leader, session.followers[0])
            try await session.change(.fireTimer(asker))
            try await session.wait("the requests") { session.voteFlights.count == 2 }
            let before = session.voteFlights
            // The nodes go on reporting, once a real second.
            let count = session.samples.count { $0.node == asker }
            try await session.wait("two more states") { session.samples.count { $0.node == asker } >= count + 3 }
            let timers = session.samples.filter { $0.node == asker }.suffix(2).map(\.timerLeftMicroseconds)
            #expect(timers[0] != nil && timers[0] == timers[1])
            #expect(session.voteFlights == before)

            try await session.step()
            try await session.wait("the first answer") { session.voteFlights.count == 2 }
            let after = session.voteFlights
            #expect(after[0].id == before[1].id && after[0].leftMicroseconds == 0)
            #expect(after[1].message.kind == .voteReply(isPreVote: true, refusal: .leaderIsFresh))
            #expect(after[1].message.from == before[0].message.to)

            let gone = try await session.outcome { .time($0, .drop(before[0].id)) }
            #expect(gone == .failed("the message is no longer on its way: hold the time first"))
            let refused = try await session.outcome { .time($0, .fireTimer(leader)) }
            let name = session.runner.monitor.name(of: leader)
            #expect(refused == .failed(name + " leads, so it has no election timer: choose a follower"))
            // The session ends while the time is held.
        }
    }

    @Test func aCandidateThatIsKilledTakesItsMessagesWithIt() async throws {
        try await PlaygroundSession.run(nodes: 5) { session in
            try await session.hold()
            let asker = session.followers[0]
            try await session.change(.fireTimer(asker))
            try await session.wait("the requests") { session.voteFlights.count == 4 }
            try await session.step()
            try await session.wait("an answer") { session.voteFlights.contains { $0.message.to == asker } }
            try await session.add(.kill(asker))
            try await session.wait("no message") { session.voteFlights.isEmpty }
        }
    }

    @Test func aSlowFailoverWaitsForTheTimersAndRaisesNoAlarm() async throws {
        try await PlaygroundSession.run(electionMilliseconds: 600) { session in
            try await session.perform { .setCanary($0, isOn: true) }
            try await session.change(.slow)
            let slowed = Clock.nowMicroseconds()
            try await session.settle()
            let (old, survivors) = (session.leader, session.followers)
            let term = try #require(session[old]).term
            let killed = Clock.nowMicroseconds()
            try await session.add(.kill(old))
            try await session.wait("a new leader") { session.cluster.leader.map { $0.id != old } ?? false }
            let events = session.raft.filter { $0.atMicroseconds > killed }
            let won = try #require(events.first { $0.term > term && $0.kind == .roleChanged(.leader) })
            #expect(session.times.wasSlowed(from: Moment(microseconds: killed), to: won.at))
            // A timer of 600 ms, less one heartbeat and its way, and then four ways of 2 ms.
            #expect(session.times.nodeTime(from: Moment(microseconds: killed), to: won.at) > .microseconds(500_000))
            #expect(!events.contains { $0.kind == .leaderConnectionLost(leader: old) })

            // A real client's write takes two ways, and succeeds.
            let client = try session.client(of: won.node)
            let start = Clock.nowMicroseconds()
            _ = try await client.put([1], [2], options: CallOptions(timeout: .seconds(90)))
            await client.close()
            let end = Moment(microseconds: Clock.nowMicroseconds())
            try await session.wait("the reports of the pace") { session.time.at >= end }
            #expect(session.times.nodeTime(from: Moment(microseconds: start), to: end) >= .microseconds(60_000))

            try await session.wait("its frames") { survivors.allSatisfy { session[$0]?.leader == won.node } }
            #expect(session.cluster.checks?.failures == [])
            #expect(session.cluster.members.allSatisfy { $0.clock?.milliseconds ?? 0 == 0 })
            #expect(!session.canary.contains { $0.dueMicroseconds > killed || $0.dueMicroseconds > slowed + 1_000_000 })
            #expect(!session.logs.contains { $0.atMicroseconds > killed && $0.text.contains("heartbeat on time") })

            try await session.change(.normal)
            let ended = Clock.nowMicroseconds()
            try await session.wait("the canary and the checks are back") {
                session.canary.contains { $0.dueMicroseconds > ended && $0.outcome == .acknowledged }
                    && session.cluster.checks?.list.contains { $0.topic == .reads && $0.state == .holds } == true
            }
        }
    }

    @Test func onlyRootSeesTheKeysOfEntries() async throws {
        try await PlaygroundSession.run(nodes: 1) { session in
            let id = session.ids[0]
            let (root, guest) = (try session.client(of: id), try session.client(of: id))
            let endpoint = root.configuration.endpoints[0]
            func keys(_ client: EtcdClient, withKeys: Bool) async throws -> [String] {
                var frames = client.frames(endpoint, withKeys: withKeys).makeAsyncIterator()
                return try await frames.next()?.nodeFrames.flatMap(\.entries).map(\.key).filter { !$0.isEmpty } ?? []
            }
            for name in ["root", "guest"] { try await root.addUser(name, password: "hunter2-\(name)") }
            try await root.grantRole("root", to: "root")
            var early = guest.frames(endpoint, withKeys: true).makeAsyncIterator()
            // It ends at once if the node had not published the last change yet.
            try await eventually("a stream from before the switch") {
                early = guest.frames(endpoint, withKeys: true).makeAsyncIterator()
                return (try? await early.next()) != nil
            }
            try await root.enableAuth()
            root.logIn(as: "root", password: "hunter2-root")
            guest.logIn(as: "guest", password: "hunter2-guest")
            _ = try await root.put(Array("/pay?token=abcdef0123456789".utf8), Array("a value".utf8))

            var late: [NodeFrame] = []
            await #expect(throws: EtcdError.self) {
                while let next = try await early.next() { late += next.nodeFrames }
            }
            #expect(late.flatMap(\.entries).allSatisfy { $0.key.isEmpty })
            try await eventually("root's frame") { (try? await keys(root, withKeys: true)) == ["/pay?token=(hidden)"] }
            try await eventually("the guest's frame") { (try? await keys(guest, withKeys: false)) == [] }
            let refusal = await #expect(throws: EtcdError.self) { try await keys(guest, withKeys: true) }
            #expect(refusal?.isService(.permissionDenied) == true)

            // The console of a user without that role falls back to frames without keys.
            let login = Clock.nowMicroseconds()
            session.runner.logIn(as: "guest", password: "hunter2-guest")
            try await session.wait("the guest's console") { session[id]?.atMicroseconds ?? 0 > login }
            #expect(session.frames.flatMap(\.entries).allSatisfy { $0.key.isEmpty })
            #expect(session[id]?.entries.contains { $0.operation == "put" } == true)
            for client in [root, guest] { await client.close() }
        }
    }
}

extension LogLine {
    fileprivate var atMicroseconds: Int64 { at.milliseconds * 1_000 }
}
