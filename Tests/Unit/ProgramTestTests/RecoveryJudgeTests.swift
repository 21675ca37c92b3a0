import Base
import Testing

@testable import QuarterdeckProgramTest

/// Processes 1 and 2 start at 0. The fault comes at 4 s, and the time to recover ends at 24 s.
@Suite struct RecoveryJudgeTests {
    private let config = KeyRange.prefix(Key("/config/"))
    private var trace = CallTrace()
    private var baseline = Baseline()
    private var situation = Situation(since: 4_000, now: 25_000)

    init() { for process in [1, 2] { trace.meet(process, name: "service", at: 0) } }

    private mutating func learn() { baseline = Baseline(trace, since: 0, at: 4_000) }
    private var verdict: RecoveryJudge.Verdict? {
        RecoveryJudge(baseline: baseline, situation: situation).verdict(in: trace)
    }
    private var seen: String? { verdict.map { $0.finding?.seen ?? "passed" } }

    private mutating func endWatch(_ index: Int) {
        (trace.watches[index].endedAt, trace.watches[index].endReason) = (4_100, "the connection ended")
    }

    @Test mutating func aSoundReplicaDoesNotHideADeadWatch() {
        for process in [1, 2] { trace.watch(config, by: process, at: 0) }
        learn()
        for index in [0, 1] { endWatch(index) }
        trace.watch(config, by: 1, at: 4_200)
        #expect(seen?.hasPrefix("process 2 (service): the watch on /config/ ended") == true)
        trace.watch(config, by: 2, at: 23_000)
        #expect(verdict == nil)
        situation.now = 26_000
        #expect(verdict == .recovered(23_000))
    }

    @Test(arguments: [4_100, 24_000]) mutating func aWatchThatLeavesAHungMemberTooLateHasStayed(end: Milliseconds) {
        trace.watch(config, by: 1, at: 0)
        learn()
        situation.bad = .init(member: MemberID(1), trouble: .hung)
        (trace.watches[0].endedAt, trace.watches[0].endReason) = (end, "the connection ended")
        #expect(seen?.contains(end > 20_000 ? "stayed on n1" : "nothing read or watched it again") == true)
    }

    @Test mutating func theRolesOfAnElectionMayBeExchanged() {
        trace.campaign(in: "/election", lease: 0xa1, by: 1, at: 1_000)
        trace.campaign(in: "/election", lease: 0xb2, by: 2, at: 1_100)
        trace.watch(.single(Key("/election/a1")), by: 2, at: 1_200)
        learn()
        #expect(baseline.text == "1 watch (/election/*), 2 leases (5 s) and 1 lock (/election), in 2 processes")
        trace.watches[0].endedAt = 4_100
        situation.revokedLeases = [LeaseID(0xa1), LeaseID(0xb2)]
        trace.campaign(in: "/election", lease: 0xc3, by: 2, at: 5_000)
        trace.renew(0xc3, at: 24_000)
        #expect(verdict?.finding?.isFailure == true)
        trace.campaign(in: "/election", lease: 0xd4, by: 1, at: 6_000)
        trace.renew(0xd4, at: 24_000)
        trace.watch(.single(Key("/election/c3")), by: 1, at: 6_100)
        #expect(seen == "passed")
        let followed = RecoveryJudge(baseline: baseline, situation: situation).followed(in: trace)
        #expect(
            followed.watches.map(\.process) == [1] && followed.leases.map(\.lease) == [LeaseID(0xd4), LeaseID(0xc3)])
    }

    @Test(arguments: [false, true]) mutating func aReplicaMayWorkOnlyWithTheLock(campaignsAgain: Bool) {
        func work(by process: ProcessID, at now: Milliseconds) {
            trace.add(.put, by: process, at: now) {
                ($0.writes, $0.subject) = ([.init(range: .single(Key("/work")))], Key("/work"))
            }
        }
        trace.campaign(in: "/election", lease: 0xa1, by: 1, at: 100)
        trace.campaign(in: "/election", lease: 0xb2, by: 2, at: 200)
        for now in stride(from: Milliseconds(300), to: 4_000, by: 300) { work(by: 1, at: now) }
        learn()
        situation.revokedLeases = [LeaseID(0xa1), LeaseID(0xb2)]
        work(by: 1, at: 4_100)
        if campaignsAgain { trace.campaign(in: "/election", lease: 0xc3, by: 2, at: 4_200) }
        work(by: 2, at: 4_300)
        var seen: String? { RoleJudge(baseline: baseline, situation: situation).standing(in: trace).finding?.seen }
        let deed = "wrote /work without having /election"
        guard campaignsAgain else { return #expect(seen == "process 2 (service) was a standby, and \(deed)") }
        #expect(seen == nil)
        work(by: 1, at: 12_000)
        #expect(seen == "process 1 (service) still \(deed), beside the new holder")
    }

    @Test(arguments: [1_200, 300]) mutating func onlyAFirmRhythmFailsByItsSilence(period: Milliseconds) {
        for now in stride(from: 1_200, to: 4_000, by: Int(period)) {
            trace.add(.range, by: 1, at: Milliseconds(now)) { $0.subject = Key("/state") }
        }
        learn()
        let finding = verdict?.finding
        #expect(finding?.isFailure == true && finding?.isWeak == (period > 1_000))
        #expect((finding?.unsureKind != nil) == (period > 1_000))
    }

    @Test(arguments: [0, 2]) mutating func aReadCountsUnlessAnotherProcessIsKnownToHaveMadeIt(reader: ProcessID) {
        trace.watch(config, by: 1, at: 0)
        learn()
        endWatch(0)
        trace.meet(reader, name: "service", at: 4_200)
        trace.add(.range, by: reader, at: 4_200) { [config] in $0.reads = [.init(range: config, revision: Revision(9))]
        }
        trace.watch(config, by: 1, at: 4_300)
        (trace.watches[1].start, trace.watches[1].createdRevision) = (Revision(10), Revision(9))
        #expect((seen == "passed") == (reader == 0))
    }

    @Test mutating func aReplicaThatEndsIsNamed() {
        trace.watch(config, by: 2, at: 0)
        learn()
        endWatch(0)
        trace.noteEnd(of: 2, at: 4_100)
        #expect(seen == "process 2 (service) ended" && verdict?.finding?.isEnd == true)
        trace.meet(3, name: "service", at: 5_000)
        trace.watch(config, by: 3, at: 5_000)
        #expect(seen == "passed")
    }

    @Test mutating func theLockOfAShortJobIsNotInTheBaseline() {
        for job in 3...6 {
            let (now, lease) = (Milliseconds(job * 500), Int64(job))
            trace.meet(job, name: "report", at: now)
            trace.campaign(in: "/locks/report", lease: lease, by: job, at: now)
            guard job < 6 else { break }
            trace.add(.leaseRevoke, by: job, at: now + 300) { $0.lease = LeaseID(lease) }
            trace.noteEnd(of: job, at: now + 400)
        }
        learn()
        #expect(baseline.registrations.isEmpty && baseline.passingLocks == [Key("/locks/report")])
        #expect(Takeover(of: baseline.lockTargets[0], trace, live: nil)?.holder == 6)
    }

    @Test mutating func probesDuringTheFaultNeedNotContinue() {
        func probe(by process: ProcessID, of member: UInt64, at now: Milliseconds) {
            trace.add(.range, by: process, at: now) {
                ($0.subject, $0.member, $0.failure) = (Key("/probe"), MemberID(member), member == 1 ? "no leader" : nil)
            }
        }
        for now in stride(from: Milliseconds(500), to: 25_000, by: 500) {
            probe(by: 1, of: 2, at: now)
            if now == 4_000 { learn() }
            if (5_000...6_000).contains(now) { probe(by: 2, of: 1, at: now) }
        }
        situation.bad = .init(member: MemberID(1), trouble: .hung)
        #expect(seen == "passed")
    }

    /// The client calls the members in turn. Each call to n1 times out, and so does its retry, which has no time left.
    /// The deadline may fall into such a call.
    @Test(arguments: [500, 2_000, 3_000, 4_500], [0, 300, 900, 1_700, 2_300, 4_100])
    mutating func aClientThatStillCallsTheBadMemberFailsAtAnyDeadline(timeout: Milliseconds, shift: Milliseconds) {
        let key = Key("/config/limit")
        situation.deadline += shift
        var member: UInt64 = 1
        var nextAt: Milliseconds = 0
        for now in stride(from: Milliseconds(0), to: 60_000, by: 100) {
            situation.now = now + 1
            if now == 4_000 {
                learn()
                situation.bad = .init(member: MemberID(1), trouble: .cutOff)
            }
            if now == nextAt {
                var call = TracedCall(method: .range, member: MemberID(member), began: now, process: 1)
                call.subject = key
                trace.begin(0, call)
            }
            let waits = member == 1 && now >= 4_000
            if now == nextAt + (waits ? timeout : 0) {
                trace.end(0, at: now) { $0.failure = waits ? "timed out" : nil }
                if waits { trace.add(.range, by: 1, at: now + 1) { ($0.subject, $0.failure) = (key, "timed out") } }
                member = member % 3 + 1
                nextAt = now + 200
            }
            if now > 4_000, verdict != nil { break }
        }
        #expect(seen?.contains("still goes to n1, and fails") == true, "\(seen ?? "no verdict")")
        #expect(verdict?.finding?.isWeak == false)
    }

    enum Job: CaseIterable { case repeatsElsewhere, waitsFirst, givesUp }

    /// Each run asks n1 first, which is cut off from 4 s on.
    @Test(arguments: Job.allCases) mutating func aShortJobMayBeRefusedByTheBadMemberOnce(job: Job) {
        func run(at now: Milliseconds) {
            let process = ProcessID(now)
            let isRefused = now >= 4_000
            trace.meet(process, name: "report", at: now)
            trace.add(.range, by: process, at: now) { call in
                (call.subject, call.failure) = (Key("/state"), isRefused ? "no leader" : nil)
                if isRefused, job == .waitsFirst { call.began -= 2_000 }
            }
            if isRefused, job != .givesUp || now % 1_000 == 0 {
                trace.add(.range, by: process, at: now + 5) { ($0.subject, $0.member) = (Key("/state"), MemberID(2)) }
            }
            trace.noteEnd(of: process, at: now + 10)
        }
        for now in stride(from: Milliseconds(250), to: 4_000, by: 250) { run(at: now) }
        learn()
        situation.bad = .init(member: MemberID(1), trouble: .cutOff)
        for now in stride(from: Milliseconds(4_000), to: 25_000, by: 250) { run(at: now) }
        #expect(job == .repeatsElsewhere ? seen == "passed" : seen?.contains("to n1, and fail") == true)
    }

    @Test mutating func aRevokedLeaseIsGoneEvenIfTheClusterDoesNotAnswer() {
        trace.register("/services/a", lease: 1, by: 1, at: 3_000)
        learn()
        #expect(seen == "process 1 (service): the lease of /services/a was not renewed for 22 s")
        trace.renew(1, at: 24_000)
        #expect(seen == "passed")
        situation.revokedLeases = [LeaseID(1)]
        #expect(seen == "process 1 (service): /services/a went with its lease, and it was not put again in 21 s")
    }

    private mutating func drive(from start: Milliseconds, to end: Milliseconds, failing: (Int) -> Bool = { _ in false })
    {
        for (index, time) in stride(from: start, to: end, by: 500).enumerated() {
            trace.runs.append(
                DriveRun(began: time, ended: time + 50, failure: failing(index) ? "ended with status 28" : nil))
        }
    }

    @Test mutating func aDriveThatStillFailsNowAndThenFailsTheStep() {
        drive(from: 0, to: 4_000)
        learn()
        situation.bad = .init(member: MemberID(2), trouble: .cutOff)
        drive(from: 4_000, to: 25_000) { $0 % 3 == 2 }
        #expect(seen == "4 of the last 12 runs of --drive failed or were slow; one ended with status 28")
        trace.runs.removeAll { $0.began >= 4_000 }
        drive(from: 4_000, to: 25_000) { $0 < 10 }
        #expect(verdict == .recovered(8_550))
    }
}
