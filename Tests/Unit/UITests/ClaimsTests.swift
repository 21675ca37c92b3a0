import Testing

@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The headline and the list of claims.
@Suite struct ClaimsTests {
    private static let ids = (0..<3).map(Sample.id)

    @Test(arguments: [("connection refused", true), ("TLS: the server's certificate is not trusted", false)])
    func attachGivesTheNextStepIfNothingListens(_ reason: String, _ isAdvised: Bool) {
        var state = ClusterState(name: "host1:2379", kind: .attached)
        var session = Session(state: state)
        state.connection = .lost(since: session.model.now, reason: "host1:2379: \(reason)")
        session.tell(.cluster(state))
        let advice = "Start etcd, attach to another HOST:PORT, or try quarterdeck playground."
        #expect(session.screen.contains(advice) == isAdvised, "\(session.screen)")
    }

    /// The Members view of an attached cluster whose leader is n3, with some checks in place of those that hold.
    private static func members(
        _ size: Size = Size(columns: 120, rows: 36), _ checks: (Check.Topic, Check.State, [Int], String)...,
        change: (inout ClusterState, Moment) -> Void = { _, _ in }
    ) -> Session {
        var session = Session(size, kind: .attached, mode: .ask)
        Sample.polled(&session) { state, now in
            state.checks?.list.removeAll { old in checks.contains { $0.0 == old.topic } }
            state.checks?.list += checks.map { Check($0, $1, $2.map(Sample.id), $3, at: now) }
            change(&state, now)
        }
        session.type("6")
        return session
    }

    private static let peerPort: (Check.Topic, Check.State, [Int], String) = (
        .peerCertificates, .unchecked, [0, 1, 2], "port 2380 is not reachable from here"
    )

    @Test(arguments: GoldenTests.sizes) func screensAreAsRecorded(size: Size) {
        let name = "\(size.columns)x\(size.rows)"
        var partly = Self.members(size, Self.peerPort)
        expectGolden(partly, "claims-not-checked-\(name)")
        partly.type("c")
        expectGolden(partly, "claims-page-\(name)")
        let text = "the members' data differ: n1 has revision 9, n2 and n3 have revision 59"
        expectGolden(Self.members(size, (.revisions, .fails, [0], text)), "claims-data-differ-\(name)")
    }

    @Test(arguments: [40, 50, 60, 80, 100, 120, 200]) func greenNamesWhatWasNotCheckedAtEveryWidth(columns: Int) {
        let sentence = Self.members(Size(columns: columns, rows: 24), Self.peerPort).model.clusterSentence
        #expect(sentence.tone == .good && sentence.line.texts.allSatisfy { $0.contains("Not checked: ") })
        #expect(sentence.line.texts.contains { $0.cellWidth <= columns - 4 })
    }

    @Test func membersThatAllLagAndServeNoReadAreAnOutage() {
        let session = Self.members { state, now in
            state.checks?.list.removeAll { $0.topic == .reads || $0.topic == .progress }
            for (member, id) in zip(["n1", "n2", "n3"], Self.ids) {
                state.checks?.list.append(Check(.reads, .fails, [id], "\(member) serves no read", at: now))
                state.checks?.list.append(Check(.progress, .fails, [id], "\(member) is 6 entries behind", at: now))
            }
        }
        #expect(session.model.problems.first?.severity == .critical)
    }

    @Test func anAlarmOfAFormerMemberDoesNotBlameTheOthers() {
        let session = Self.members { state, _ in state.alarms = [.init(member: "abc", kind: "CORRUPT", id: 0xabc)] }
        #expect(session.screen.contains("abc, which is not a member") && !session.screen.contains("replace it"))
    }

    @Test func nothingIsGreenBeforeTheFirstRoundOrAfterAnOldOne() {
        let early = Self.members { state, _ in state.checks = ClusterChecks() }.model.clusterSentence
        #expect(early.tone == .neutral && early.line.texts[0] == "Checking. n3 leads. All 3 members work.")
        let late = Self.members { state, now in state.checks?.at = now.earlier(by: .minutes(2)) }
        #expect(late.model.clusterSentence.tone == .neutral && late.screen.contains("the last check is 2 min"))
        let recorded = Self.members { state, _ in state.checks = nil }.model.clusterSentence
        #expect(recorded.tone == .neutral && !recorded.line.texts[0].contains("may fail"))
    }

    @Test func theLeaderMayNotFailWhileItsFollowersLackALink() {
        var session = Self.members(
            Size(columns: 120, rows: 36), (.links, .fails, [0, 1], "n1 has no connection to n2"))
        #expect(session.screen.contains("All 3 members work; only n1 or n2 may fail."))
        let quorum = session.model.verdict.quorum
        #expect(quorum.after { $0.stop(Self.ids[0]) }.facts.holds && !quorum.after { $0.stop(Self.ids[2]) }.facts.holds)
        session.type("v")
        #expect(session.acts.last == .compareHistories)
    }

    @Test func replacingAMemberIsOfferedOnlyWithProof() {
        func offers(isLostByLeader: Bool, _ certificates: Check.State) -> Bool {
            let check = (Check.Topic.peerCertificates, certificates, [1], "n2's peer certificate has expired")
            let session = Self.members(Size(columns: 120, rows: 36), check) { state, now in
                state.members[0].presence = .down(since: now, reason: "connection refused")
                guard isLostByLeader else { return }
                state.members[2].peers = [
                    PeerContact(id: Self.ids[0], isConnected: false, quietMilliseconds: nil, at: now)
                ]
            }
            #expect(!session.model.problems.contains { $0.remedy.contains("remove") })
            return session.screen.contains("replace it")
        }
        #expect(offers(isLostByLeader: true, .holds))
        #expect(!offers(isLostByLeader: false, .holds))
        #expect(!offers(isLostByLeader: true, .fails))
        #expect(!offers(isLostByLeader: true, .unchecked))
    }

    @Test func theGuideToAQuorumUsesTheSurvivorAndEndsWithTheTrouble() throws {
        var session = Self.members { state, _ in
            state.tls = ClientTLS(authority: "ca.pem", certificate: "me.pem", key: "me.key")
        }
        let healthy = session.model.cluster
        Sample.loseMajority(&session)
        session.type("16\n")
        let guide = try #require(session.model.overlay as? Guide)
        #expect(guide.commands.first == "quarterdeck snapshot rescue DATA_DIR backup.db")
        #expect(!guide.commands.contains { $0.contains("snapshot save") })
        #expect(session.model.selectedMember?.name == "n3")
        Sample.polled(&session) { state, _ in state = healthy }
        #expect(session.model.overlay == nil)
    }

    @Test func aMemberThatHasJustComeBackIsBeingChecked() {
        let absence = (Check.Topic.reads, Check.State.unchecked, [0], "n1 does not answer here")
        let session = Self.members(Size(columns: 120, rows: 36), absence) { state, _ in
            state.checks = state.checks?.reopened(for: [Self.ids[0]])
        }
        #expect(session.model.clusterSentence.line.texts[0] == "Checking. n3 leads. All 3 members work.")
    }

    @Test func theLossOfTheQuorumTakesTheSelectionFromAnOldWarning() {
        var session = Self.members { state, _ in state.members[2].version = "3.5.1" }
        Sample.loseMajority(&session)
        #expect(session.model.screens[MembersScreen.self].problems.selected == .noQuorum)
    }

    @Test func aPausedMemberFallsBehindAndTheLeaderDoesNot() {
        var state = Sample.cluster(now: Moment(milliseconds: 0))
        (state.members[0].presence, state.members[0].lag) = (.paused(since: Moment(milliseconds: 0)), 0)
        (state.members[2].commit, state.members[2].lag) = (50_000, 10)
        #expect(state.lag(of: state.members[0]) == 1_770 && state.lag(of: state.members[2]) == 0)
    }
}
