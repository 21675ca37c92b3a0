import Base
import Raft

/// Chooses the starting points for one database. Those that the log can prove come first. See DESIGN.md.
final class RescuePlan {
    let scan: DatabaseScan
    /// The state that the database claims to be in.
    private(set) var newest = Commit()
    let log: SalvagedLog
    let engine: MemberDirectory.Engine
    let scratchFolder: String
    let meter: Meter
    /// Those that a meta page names come first. Their tables are not loaded.
    private let commits: [Commit]
    private(set) lazy var survey = LogSurvey(log, scan, meter)
    /// A server that starts with an old applied index applies entries twice. Then the newest commit is too long, and
    /// this is the last revision that is known to be from the first time.
    private(set) lazy var revisionBeforeRepeats: Revision? = {
        guard newest.applied.index <= log.last, isLogOfDatabase, let oldest = survey.anchors.first else { return nil }
        // An older record may come from an entry before the survey.
        let repeats = survey.repeats.filter {
            $0.first > oldest.id && [$0.first, $0.second].allSatisfy(newest.contains)
        }
        return repeats.map { scan[$0.first].position.revision }.max()
    }()

    /// Each takes a walk through the branches. The pages of older ones are nearly always reused.
    private static let maxCommits = 12

    init(
        _ scan: DatabaseScan, _ log: SalvagedLog, _ engine: MemberDirectory.Engine, scratchFolder: String,
        _ meter: Meter
    ) {
        self.engine = engine
        self.scratchFolder = scratchFolder
        self.scan = scan
        self.log = log
        self.meter = meter
        let named = scan.pages?.namedRoots ?? []
        let all = (named + scan.roots.filter { !named.contains($0) }).compactMap { root in
            scan.pages.flatMap { Commit(root: root, in: $0) }
        }
        // The free pages of a restored database have roots of the old cluster, whose log was another one.
        let loose = all.filter { !$0.isNamed && ($0.applied.index <= log.last || all.first?.isNamed != true) }
        let sorted = (all.filter(\.isNamed) + loose).filter { $0.isNamed || Self.agree($0, log) }
            .sorted { ($0.isNamed ? 1 : 0, $0.applied.index) > ($1.isNamed ? 1 : 0, $1.applied.index) }
        commits = Array(sorted.prefix(Self.maxCommits))
        var latest = commits.max { $0.applied.index < $1.applied.index }
        latest?.loadTables(from: scan, survey)
        if let fresh = latest, fresh.compacted == .zero, endsFarBeforeRecords(fresh.newest) {
            // A server has started from nothing in this file. Its empty tables must not stand for the lost ones.
            latest = all.filter { $0.applied.index > fresh.applied.index }.max { $0.applied.index < $1.applied.index }
            latest?.loadTables(from: scan, survey)
        }
        newest = latest ?? Commit(withoutRootIn: scan, survey)
    }

    /// Whether most records of the database come after this revision.
    func endsFarBeforeRecords(_ revision: Revision) -> Bool {
        scan.firstID(from: revision.next) < scan.records.count / 2
    }

    /// Whether the log is the one that the newest commit has applied.
    var isLogOfDatabase: Bool { Self.agree(newest, log) }
    /// The newest commit is whole, and the log does not contradict it.
    var isNewestSound: Bool { newest.isWhole() && isNewestCredible && !lacksAppliedRecords }
    /// A server has run on a tree that had lost its last pages.
    private var lacksAppliedRecords: Bool {
        survey.anchors.last { $0.index <= newest.applied.index }.map { $0.revision > newest.revision } ?? false
    }
    var isNewestCredible: Bool { isCredible(newest) }
    var likelyLeniency: Leniency { engine == .etcd && !newest.hasStorageVersion ? .underAlarm : [] }

    /// The starts from which a replay is exact, in the order in which to try them.
    var exactStarts: [() -> StartingPoint?] {
        [
            fromFirstEntry, { self.rewound(pastCompaction: true) }, { self.rewound(pastCompaction: false) },
            previousCommit,
        ]
    }

    /// The best that is left.
    func lastResort() -> StartingPoint {
        if isNewestSound, isContinued(newest) { return StartingPoint(newest) }
        // A sound tree ends before its compaction only if the last revisions were deletions.
        let endsEarly =
            newest.newest < newest.compacted && scan.records.last?.position.revision ?? .zero > newest.compacted
        return StartingPoint(patching: newest, isCredible: isCredible(newest) && !endsEarly, scan, survey)
    }

    private func fromFirstEntry() -> StartingPoint? {
        log.last > .zero && isContinued(Commit()) ? StartingPoint(Commit()) : nil
    }

    /// - Parameter pastCompaction: a transaction before the compaction's entry may read a revision that is gone now.
    private func rewound(pastCompaction: Bool) -> StartingPoint? {
        for var commit in commits where isContinued(commit) {
            let compaction = survey.compactions.last { $0.index <= commit.applied.index && !pastCompaction }
            let targets: [LogSurvey.Anchor] = survey.rewindTargets(from: commit.applied.index)
            guard let anchor = firstAnchor(of: commit, among: targets, from: compaction?.index ?? .zero) else {
                continue
            }
            commit.loadTables(from: scan, survey)
            guard commit.isWhole(through: anchor.revision), isCredible(commit), commit.contains(anchor.id) else {
                continue
            }
            return StartingPoint(commit, rewoundTo: anchor, scan, survey)
        }
        return nil
    }

    /// A commit never overwrites the pages of the one before it.
    private func previousCommit() -> StartingPoint? {
        guard var commit = commits.last(where: \.isNamed), commit.applied.index < newest.applied.index,
            isContinued(commit)
        else { return nil }
        commit.loadTables(from: scan, survey)
        return commit.isWhole() && isCredible(commit) ? StartingPoint(commit) : nil
    }

    /// Whether the log has every entry after this commit, at least as far as the database has come.
    private func isContinued(_ commit: Commit) -> Bool {
        log.continues(commit.applied.index) && log.last >= newest.applied.index && isLogOfDatabase
    }

    /// A tree that lacks the first record after its compaction is the wrong one, however well-formed it is.
    private func isCredible(_ commit: Commit) -> Bool {
        firstAnchor(of: commit, among: survey.anchors, from: .zero).map { commit.contains($0.id) } ?? true
    }

    private func firstAnchor(
        of commit: Commit, among anchors: [LogSurvey.Anchor], from index: LogIndex
    ) -> LogSurvey.Anchor? {
        anchors.first {
            $0.revision >= commit.compacted && $0.index >= index && $0.index <= commit.applied.index
        }
    }

    private static func agree(_ commit: Commit, _ log: SalvagedLog) -> Bool {
        commit.applied.term == .zero || log.term(at: commit.applied.index).map { $0 == commit.applied.term } ?? true
    }
}
