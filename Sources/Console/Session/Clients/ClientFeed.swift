import Base
import Client
import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Server
import Synchronization

/// Polls the ledgers of clients: that of the playground in this process, or one on each member.
final class ClientFeed: Sendable {
    private struct State {
        var isWatched = false
        /// A screen shows the latencies of each second.
        var isHurried = false
        var values: [ProgramSource] = []
        var cluster: ClusterState?
        /// The ledger that each member returned last.
        var lives: [MemberID: String] = [:]
        var cursors: [String: Cursor] = [:]
        /// Why the members return no ledger. They are asked again when the view opens.
        var absence: LedgerReader.Failure?
    }

    private struct Cursor {
        var sequence = 0
        var clockOffsetSeconds = 0
        /// Of the last report that was posted.
        var programs: [ProgramReport]?
        var isLost = false
    }

    private let local: ClientMonitor?
    private let reader: LedgerReader
    private let members: @Sendable () -> [MemberID: Endpoint]
    private let search: WriteSearch
    private let outside: OutsideReader
    private let mailbox: Mailbox
    private let pauses = SleepGroup()
    private let state = Mutex(State())

    /// - Parameter members: returns the members that answer.
    init(
        client: EtcdClient, local: ClientMonitor?, scope: KeyScope, mailbox: Mailbox,
        members: @escaping @Sendable () -> [MemberID: Endpoint]
    ) {
        self.local = local
        self.members = members
        self.mailbox = mailbox
        reader = LedgerReader(client)
        search = WriteSearch(client: client)
        outside = OutsideReader(client: client, scope: scope)
        mailbox.tap("clients") { [weak self] event in
            if case .cluster(let cluster) = event { self?.state.withLock { $0.cluster = cluster } }
        }
    }

    func look(_ isOn: Bool) {
        state.withLock { state in
            state.isWatched = isOn
            if isOn { state.absence = nil }
        }
        pauses.wakeAll()
    }

    func hurry(_ isOn: Bool) {
        state.withLock { $0.isHurried = isOn }
        pauses.wakeAll()
    }

    /// After another login the members may show their ledgers.
    func askAgain() {
        state.withLock { $0.absence = nil }
        pauses.wakeAll()
    }

    func show(valuesOf programs: [ProgramSource]) {
        state.withLock { $0.values = programs }
        pauses.wakeAll()
    }

    /// Returns when the task is cancelled.
    func run() async {
        await alongside({ [self] in
            await search.run(authors: { await self.authors(of: $0) }) { self.mailbox.post(.clients(.findings($0))) }
        }) {
            while !Task.isCancelled {
                await poll()
                let (isWatched, absence) = state.withLock { ($0.isWatched, $0.absence) }
                if isWatched, absence != nil { await watchFromOutside() }
                let isShown = isWatched || state.withLock { $0.isHurried }
                await pauses.sleep(milliseconds: local != nil ? 500 : isShown ? 1_000 : 3_000)
            }
        }
    }

    /// Returns when the view is closed, or opened again.
    private func watchFromOutside() async {
        await alongside({ [self] in await outside.run { self.mailbox.post(.clients(.outside($0))) } }) {
            while !Task.isCancelled, state.withLock({ $0.isWatched && $0.absence != nil }) {
                await pauses.sleep(milliseconds: 60_000)
            }
        }
    }

    // MARK: Reports

    private func query(of life: String?) -> LedgerQuery {
        state.withLock { state in
            var query = LedgerQuery()
            query.life = life ?? ""
            query.sequence = state.cursors[query.life]?.sequence ?? 0
            query.valuesOf = state.values.filter { $0.life == life }.map(\.number)
            return query
        }
    }

    private func poll() async {
        if let local {
            let report = local.report(query(of: state.withLock { $0.cursors.keys.first }))
            let isWanted = state.withLock { $0.isWatched || $0.isHurried } || report.programs.contains { !$0.isConsole }
            return isWanted ? post([report]) : ()
        }
        // Members that do not push their state are not ours, and are asked only for the view.
        let isWanted = state.withLock { state in
            let isShown = state.isWatched || state.isHurried
            return state.absence == nil && (isShown || state.cluster?.isPushed == true || !state.cursors.isEmpty)
        }
        guard isWanted else { return }
        let answers = await ask { [self] member in query(of: state.withLock { $0.lives[member] }) }
        var reports: [LedgerReport] = []
        var absence: LedgerReader.Failure?
        var failure: String?
        for (member, answer) in answers {
            switch answer {
            case .success(let report):
                state.withLock { $0.lives[member] = report.life }
                reports.append(report)
            case .failure(.unreachable(let reason)): failure = reason
            case .failure(let failure): absence = failure
            }
        }
        guard !Task.isCancelled else { return }
        reportLosses(besides: Set(reports.map(\.life)))
        post(reports.sorted { $0.sequence < $1.sequence })
        if reports.isEmpty, let failure { mailbox.post(.clients(.unanswered(reason: failure))) }
        guard reports.isEmpty, let absence else { return }
        state.withLock { $0.absence = absence }
        mailbox.post(.clients(.noLedger(reason: absence.text, isRefused: absence == .refused)))
    }

    private func ask(_ query: @escaping @Sendable (MemberID) -> LedgerQuery) async
        -> [MemberID: Result<LedgerReport, LedgerReader.Failure>]
    {
        let members = Array(members())
        let answers = await members.concurrentMap(width: members.count) { [reader] member, endpoint in
            await Result.awaiting { () throws(LedgerReader.Failure) in
                try await reader.report(at: endpoint, query(member))
            }
        }
        return Dictionary(uniqueKeysWithValues: zip(members.map(\.key), answers))
    }

    private func reportLosses(besides answered: Set<String>) {
        let lost = state.withLock { state in
            let lost = state.cursors.filter { !answered.contains($0.key) && !$0.value.isLost }.keys.sorted()
            for life in lost {
                state.cursors[life]?.isLost = true
                state.cursors[life]?.programs = nil
            }
            let current = Set(state.lives.values)
            state.cursors = state.cursors.filter { current.contains($0.key) }
            return lost
        }
        for life in lost { mailbox.post(.clients(.lost(life: life))) }
    }

    /// Posts the reports that have news.
    private func post(_ reports: [LedgerReport]) {
        let now = Clock.nowMicroseconds()
        let fresh: [LedgerReport] = reports.compactMap { report in
            state.withLock { state in
                var report = report
                var cursor = state.cursors[report.life] ?? Cursor()
                guard report.sequence > cursor.sequence else { return nil }
                defer { state.cursors[report.life] = cursor }
                // An answer may take a second, and a changing offset would count seconds twice.
                let offset = Int((now - report.at) / 1_000_000)
                if abs(offset - cursor.clockOffsetSeconds) > 2 { cursor.clockOffsetSeconds = offset }
                report.shift(bySeconds: cursor.clockOffsetSeconds)
                for program in report.programs where !program.isConsole {
                    search.add(program.failedCalls.filter { $0.sequence > cursor.sequence })
                }
                (cursor.sequence, cursor.isLost) = (report.sequence, false)
                let programs = report.programs.filter { state.isWatched || state.isHurried || !$0.isConsole }
                return exchange(&cursor.programs, with: programs) == programs ? nil : report
            }
        }
        if !fresh.isEmpty { mailbox.post(.clients(.reports(fresh))) }
    }

    // MARK: Authors

    func authors(of revisions: [Revision]) async -> [WriteAuthor] {
        let query: @Sendable (String?) -> LedgerQuery = { [self] life in
            var query = self.query(of: life)
            query.revisions = revisions.map { Coded(wrappedValue: $0) }
            return query
        }
        if let local { return local.report(query(state.withLock { $0.cursors.keys.first })).authors }
        let answers = await ask { [self] member in query(state.withLock { $0.lives[member] }) }
        return answers.values.flatMap { answer -> [WriteAuthor] in
            guard var report = try? answer.get() else { return [] }
            report.shift(bySeconds: state.withLock { $0.cursors[report.life]?.clockOffsetSeconds } ?? 0)
            return report.authors
        }
    }
}
