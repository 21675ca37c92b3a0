import Base
import Testing

@testable import QuarterdeckMemberLogs
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

/// The facts that the log of an attached member proves.
@Suite struct LogEvidenceTests {
    private static let damage = #""level":"panic","msg":"failed to recover v3 backend from snapshot""#
    private static let start = #""level":"info","msg":"starting an etcd server""#
    private static let down = Presence.down(since: at(0), reason: "connection refused")

    private static func at(_ seconds: Double) -> Moment {
        Moment(milliseconds: 1_800_000_000_000 + Int64(seconds * 1_000))
    }

    /// A text that begins with a quote is the fields of a JSON line.
    private static func tracker(_ lines: [(Double, String)]) -> LogTracker {
        var tracker = LogTracker()
        for (seconds, text) in lines {
            var line = NodeLogReader(names: [:]).line(text.first == "\"" ? "{\(text)}" : text, of: 0, at: at(seconds))
            line.source = "cp1"
            tracker.add(line, at: at(seconds))
        }
        return tracker
    }

    @Test(arguments: [down, .unknown(since: at(0), reason: "timed out")])
    func aFatalLineDoesNotOutliveALaterRunWhoseStartIsMissing(presence: Presence) {
        let later = #""level":"info","msg":"finished scheduled compaction""#
        #expect(Self.tracker([(0, Self.damage), (3, later)]).line(of: nil, named: "cp1", presence) == nil)
        let supervisor = "etcd.service: Start request repeated too quickly."
        let kept = Self.tracker([(0, Self.damage), (900, supervisor)]).line(of: nil, named: "cp1", presence)
        #expect(kept?.cause == .dataDamaged)
    }

    @Test func aNoteOfTheConsoleIsNotALaterRun() {
        var tracker = Self.tracker([(0, Self.damage)])
        let note = LogLine(at: Self.at(60), node: 0, level: .info, part: "console", text: "2 files", source: "cp1")
        tracker.add(note, at: note.at)
        #expect(tracker.line(of: nil, named: "cp1", Self.down)?.cause == .dataDamaged)
    }

    @Test(arguments: [(80, 80), (3_600, nil)] as [(Double, Int?)])
    func aSignalSoonAfterAStartCountsUntilTheNextRunIsLonger(seconds: Double, expected: Int?) {
        let signal = #""level":"info","msg":"received signal; shutting down""#
        let tracker = Self.tracker([(0, Self.start), (seconds, signal), (seconds + 10, Self.start)])
        let trouble = tracker.trouble(of: nil, named: "cp1")
        #expect(trouble?.current(at: Self.at(seconds + 100)).shortRun?.seconds == expected)
        #expect(trouble?.current(at: Self.at(seconds + 200)).shortRun == nil)
    }

    @Test func aProxyIsNotAClosedPort() {
        let error = "proxyconnect tcp: dial tcp 10.0.0.1:3128: connect: connection refused"
        let line = #""level":"warn","msg":"prober detected unhealthy status","error":"\#(error)""#
        #expect(Self.tracker([(0, line)]).trouble(of: nil, named: "cp1")?.peerError?.cause == .proxy)
    }

    @Test func aFatalLineStaysWhileTheNextStartHasOnlyBegun() {
        let tracker = Self.tracker([(0, Self.damage), (20, Self.start)])
        #expect(tracker.line(of: nil, named: "cp1", Self.down)?.cause == .dataDamaged)
    }

    @Test func anUnknownPanicSuggestsDamageUnlessItNamesAnErrorOfTheSystem() {
        func cause(_ lines: String...) -> FatalLine.Cause? {
            Self.tracker([(0, Self.start)] + lines.map { (0.1, $0) }).line(of: nil, named: "cp1", Self.down)?.cause
        }
        #expect(cause("panic: cannot use none as id") == .panic)
        let denied = #""level":"panic","msg":"failed to open database","error":"open db: permission denied""#
        #expect(cause(denied, "panic: failed to open database") == nil)
    }

    @Test func repeatedErrorsAreKeptAndSymptomsAreNot() {
        let files = #""level":"warn","msg":"failed to accept","error":"too many open files""#
        let symptom = #""level":"warn","msg":"failed to get read index","error":"etcdserver: request timed out""#
        let once = #""level":"warn","msg":"lost TCP streaming connection""#
        let tracker = Self.tracker([(0, once)] + (1...3).flatMap { [(Double($0), files), (Double($0), symptom)] })
        #expect(
            tracker.trouble(of: nil, named: "cp1")?.errors?.map(\.text) == ["failed to accept: too many open files"])
    }

    /// This console's own probes of the peer port are rejected too, but rarely.
    @Test(arguments: [(3, nil), (30, .certificate)] as [(Int, PeerError.Cause?)])
    func onlyFrequentRejectionsAreThoseOfAPeer(count: Int, cause: PeerError.Cause?) {
        let line = #""level":"warn","msg":"rejected connection on peer endpoint","error":"tls: x does not match any""#
        let tracker = Self.tracker((0..<count).map { (Double($0) / 10, line) })
        #expect(tracker.trouble(of: nil, named: "cp1")?.peerError?.cause == cause)
    }
}
