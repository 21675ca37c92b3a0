import Testing
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI

/// The steps of repairs, without a cluster: what is done next, and what is not.
@Suite struct ProcedureTests {
    private static let start = Moment(milliseconds: 1_763_923_327_000)

    /// n3 leads.
    private static func cluster() -> ClusterState {
        var state = Sample.cluster(kind: .attached, now: start)
        Sample.tellAll(&state)
        state.alarms = [ClusterState.Alarm(member: "n1", kind: "NOSPACE", id: Sample.id(0))]
        return state
    }

    private static func freeing() -> Procedure {
        Procedure(title: "Free space", [.compact(48_213)] + (0..<3).map { .defragment(Sample.id($0)) } + [.disarm("NOSPACE")])
    }

    private static func done(_ procedure: inout Procedure, _ fact: String? = nil) { procedure.ended(.success(fact), at: start) }
    private static func fail(_ procedure: inout Procedure, _ reason: String) { procedure.ended(.failure(Procedure.Refused(reason: reason)), at: start) }

    private static func defragment(_ index: Int) -> MemberAct { .defragment(Sample.id(index), endpoint: cluster().members[index].endpoint) }

    /// What is asked for when everything ends well.
    private static let acts: [MemberAct] = [.compact(revision: 48_213), defragment(0), defragment(1), defragment(2), .disarm(kind: "NOSPACE")]

    @Test func spaceIsFreedOneStepAfterTheOther() {
        var procedure = Self.freeing()
        let cluster = Self.cluster()
        for act in Self.acts {
            #expect(procedure.next(cluster, at: Self.start) == act)
            #expect(procedure.next(cluster, at: Self.start) == nil, "one step at a time")
            Self.done(&procedure)
        }
        #expect(procedure.next(cluster, at: Self.start) == nil && procedure.state == .finished)
    }

    /// Whatever fails, nothing goes on by itself; what was done stays said, and the same step is tried again.
    @Test(arguments: acts.indices) func aFailureStopsEverythingUntilThePersonDecides(place: Int) {
        let cluster = Self.cluster()
        var procedure = Self.freeing()
        for _ in 0..<place {
            _ = procedure.next(cluster, at: Self.start)
            Self.done(&procedure, "fact")
        }
        #expect(procedure.next(cluster, at: Self.start) == Self.acts[place])
        Self.fail(&procedure, "etcdserver: permission denied")
        #expect(procedure.state == .stopped && procedure.steps[place].progress == .failed("etcdserver: permission denied"))
        #expect(procedure.steps.prefix(place).allSatisfy { $0.progress == .done("fact") } && procedure.steps.dropFirst(place + 1).allSatisfy { $0.progress == .open })
        #expect(procedure.next(cluster, at: Self.start.later(by: .minutes(60))) == nil)
        var skipping = procedure
        procedure.resume()
        for act in Self.acts[place...] {
            #expect(procedure.next(cluster, at: Self.start) == act)
            Self.done(&procedure)
        }
        #expect(procedure.next(cluster, at: Self.start) == nil && procedure.state == .finished)
        skipping.skip()
        for act in Self.acts[(place + 1)...] {
            #expect(skipping.next(cluster, at: Self.start) == act)
            Self.done(&skipping)
        }
        #expect(skipping.next(cluster, at: Self.start) == nil && skipping.state == .finished && skipping.steps[place].progress == .skipped)
    }

    @Test func whoeverLeadsNowIsDefragmentedLast() {
        var cluster = Self.cluster()
        var procedure = Self.freeing()
        _ = procedure.next(cluster, at: Self.start)
        Self.done(&procedure)
        // Leadership has moved from n3 to n1 meanwhile, and then to n2.
        (cluster.members[0].role, cluster.members[2].role) = (.leader, .follower)
        #expect(procedure.next(cluster, at: Self.start) == Self.defragment(1))
        Self.done(&procedure)
        #expect(procedure.next(cluster, at: Self.start) == Self.defragment(2))
        Self.done(&procedure)
        (cluster.members[0].role, cluster.members[1].role) = (.follower, .leader)
        #expect(procedure.next(cluster, at: Self.start) == Self.defragment(0))
    }

    @Test func nobodyIsDefragmentedWhileAnotherMemberIsAway() {
        let healthy = Self.cluster()
        let states: [Presence] = [.down(since: Self.start, reason: "connection refused"), .paused(since: Self.start), .cutOff(since: Self.start), .starting]
        for away in states {
            var cluster = healthy
            cluster.members[1].presence = away
            var procedure = Self.freeing()
            _ = procedure.next(cluster, at: Self.start)
            Self.done(&procedure)
            #expect(procedure.next(cluster, at: Self.start) == nil && procedure.holdup?.reason.hasPrefix("n2 ") == true && procedure.holdup?.isOptional == false)
            procedure.resume()
            #expect(procedure.next(cluster, at: Self.start) == nil, "it cannot be passed over: \(away)")
            // It is back, or is none any more: then it goes on by itself.
            #expect(procedure.next(healthy, at: Self.start) == Self.defragment(0))
        }
    }

    /// Behind a port-forward the others may well work: that is for the person to say.
    @Test func whatCannotBeSeenIsAskedAbout() {
        var cluster = Self.cluster()
        for index in 1...2 { cluster.members[index].presence = .unknown(since: Self.start, reason: "no answer within 1 s") }
        var procedure = Self.freeing()
        _ = procedure.next(cluster, at: Self.start)
        Self.done(&procedure)
        #expect(procedure.next(cluster, at: Self.start) == nil && procedure.holdup?.isOptional == true)
        procedure.resume()
        #expect(procedure.next(cluster, at: Self.start) == Self.defragment(0))
        Self.done(&procedure)
        for _ in 1...2 {
            #expect(procedure.next(cluster, at: Self.start) == nil && procedure.holdup?.reason.contains("cannot be reached from here: run the line there") == true)
            procedure.skip()
        }
        #expect(procedure.next(cluster, at: Self.start) == .disarm(kind: "NOSPACE"))
    }

    @Test func itStopsBetweenStepsAndGoesOnThere() {
        let cluster = Self.cluster()
        var procedure = Self.freeing()
        _ = procedure.next(cluster, at: Self.start)
        procedure.stop()
        #expect(procedure.state == .stopping)
        Self.done(&procedure)
        #expect(procedure.state == .stopped && procedure.next(cluster, at: Self.start) == nil)
        procedure.resume()
        #expect(procedure.next(cluster, at: Self.start) == Self.defragment(0))
        // Stopped, and changed their mind before the step had ended.
        procedure.stop()
        procedure.resume()
        Self.done(&procedure)
        #expect(procedure.next(cluster, at: Self.start) == Self.defragment(1))
    }

    /// An alarm that is ended while the files are as full as before would be back with the next put.
    @Test func theAlarmIsNotEndedWhileItsCauseStands() {
        var cluster = Self.cluster()
        var procedure = Procedure(title: "Free space", [.disarm("NOSPACE")])
        cluster.members[1].dbSizeBytes = cluster.members[1].quotaBytes
        #expect(procedure.next(cluster, at: Self.start) == nil && procedure.holdup?.reason.hasPrefix("n2 still fills 100% of its quota") == true)
        procedure.resume()
        #expect(procedure.next(cluster, at: Self.start) == .disarm(kind: "NOSPACE"), "if the person wants it")
        var unknown = Procedure(title: "Free space", [.disarm("NOSPACE")])
        cluster.members[1].quotaBytes = nil
        #expect(unknown.next(cluster, at: Self.start) == .disarm(kind: "NOSPACE"), "what is not known holds nobody up")
    }

    @Test func aDeadMemberIsReplaced() throws {
        var cluster = Self.cluster()
        let new = NewMember(name: "n1", peerURLs: ["http://10.0.0.1:2380"], isLearner: true)
        cluster.members[0].presence = .down(since: Self.start, reason: "connection refused")
        var procedure = Procedure(title: "Replace n1", [.remove(Sample.id(0)), .add(new), .start(new), .promote(new)])
        #expect(procedure.next(cluster, at: Self.start) == .remove(Sample.id(0)), "first: it counts for the quorum")
        cluster.members.removeFirst()
        Self.done(&procedure)
        #expect(procedure.next(cluster, at: Self.start) == .add(new))
        var learner = MemberState(id: 0xabc, name: "abc", endpoint: "no client URL", role: .learner)
        (learner.peerURLs, learner.clientURLs) = (new.peerURLs, [])
        cluster.members.append(learner)
        Self.done(&procedure, "abc")
        #expect(procedure.next(cluster, at: Self.start) == nil && procedure.holdup?.reason == "n1 has not reported yet")
        cluster.members[2].clientURLs = ["http://10.0.0.1:2379"]
        cluster.members[2].presence = .answers
        cluster.members[2].applied = 9_000
        #expect(procedure.next(cluster, at: Self.start) == nil && procedure.holdup?.reason == "n1 is catching up")
        cluster.members[2].applied = 48_000
        #expect(procedure.next(cluster, at: Self.start) == .promote(0xabc))
        // The leader knows better, and changes its mind.
        Self.fail(&procedure, "etcdserver: can only promote a learner member which is in sync with leader")
        #expect(procedure.state == .running && procedure.next(cluster, at: Self.start) == nil)
        #expect(procedure.next(cluster, at: Self.start.later(by: .seconds(1))) == .promote(0xabc))
        Self.done(&procedure)
        #expect(procedure.next(cluster, at: Self.start) == nil && procedure.state == .finished)
    }

    /// etcd changes no members within seconds of a restart: that passes, or it does not.
    @Test func aRefusalThatPassesIsWaitedForButNotForEver() {
        let cluster = Self.cluster()
        var procedure = Procedure(title: "Add n4", [.add(NewMember(name: "n4", peerURLs: ["http://10.0.0.4:2380"], isLearner: true))])
        var now = Self.start, tries = 0
        while procedure.state == .running, tries < 1_000 {
            if procedure.next(cluster, at: now) != nil {
                tries += 1
                procedure.ended(.failure(Procedure.Refused(reason: "etcdserver: unhealthy cluster")), at: now)
            }
            now = now.later(by: .milliseconds(500))
        }
        #expect(tries == 31 && procedure.state == .stopped && now.since(Self.start) > .seconds(20))
    }

    /// Somebody else may have done it, or an answer was lost.
    @Test func whatIsDoneAlreadyIsNotDoneAgain() {
        let cluster = Self.cluster()
        let known = NewMember(name: "n2", peerURLs: cluster.members[1].peerURLs ?? [], isLearner: true)
        var procedure = Procedure(title: "Add n2", [.remove(0xdead), .defragment(0xdead), .add(known), .start(known), .promote(known)])
        #expect(procedure.next(cluster, at: Self.start) == nil && procedure.state == .finished)
        #expect(procedure.steps.allSatisfy { if case .done = $0.progress { true } else { false } })
    }
}
