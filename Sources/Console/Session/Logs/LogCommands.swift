import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlayground
import QuarterdeckSystem

/// Follows the logs of nodes that this console did not start.
struct LogCommands: SessionPart {
    let context: SessionContext
    private let follower: LogFollower
    private let funnel: LogFunnel
    private let sources: [LogSource]

    init(_ context: SessionContext, sources: [LogSource]) {
        (self.context, self.sources) = (context, sources)
        // Old lines arrive all at once.
        funnel = LogFunnel(context.mailbox, limit: 10_000)
        follower = LogFollower(funnel, retries: context.retries, in: context.tasks) { context.monitor.memberNames() }
    }

    func start() {
        for source in sources {
            guard let problem = follow(source, replacesNamesake: false) else { continue }
            mailbox.post(.notice("the log of \(source.name) is not read: \(problem)", isBad: true))
        }
    }

    /// - Returns: the reason why the log cannot be read. nil: it is read.
    private func follow(_ source: LogSource, replacesNamesake: Bool) -> String? {
        if let problem = follower.follow(source, replacesNamesake: replacesNamesake) { return problem }
        switch source.place {
        // A user's command only follows. A second reader of a pipe would take lines from the first.
        case .command where source.pastCommand == nil: return nil
        case .file(let path) where !LogFiles.isFile(Paths.expanded(path)) && !LogFiles.isFolder(Paths.expanded(path)):
            return nil
        case .file, .journal, .command, .tunnel: context.tasks.add { await readPast(of: source) }
        }
        return nil
    }

    private func readPast(of source: LogSource) async {
        let digests = await LogArchive.digests(of: [source])
        // The members' IDs distinguish this cluster's lines from those of another one.
        await follower.waitForNames()
        for digest in digests {
            var coverage = digest.coverage
            // The new lines of the log have this name, too.
            let isOnly = digests.count == 1 && !source.isTunnel
            if isOnly, !context.monitor.memberNames().isEmpty { coverage.name = source.name }
            context.monitor.receive(endings: digest.endings, of: isOnly ? source.name : coverage.name)
            let isBlind = coverage.understoodCount == 0 || !coverage.problems.isEmpty
            var note = LogLine(
                at: Clock.now(), node: 0, level: isBlind ? .warning : .info, part: "console",
                text: coverage.text(zone: Clock.timeZone), source: coverage.name)
            note.coverage = coverage
            funnel.add(note)
        }
        context.monitor.receive(logged: digests.flatMap(\.entries))
    }

    func read(_ id: RequestID, _ source: LogSource) {
        commands.runNow(id) {
            follow(source, replacesNamesake: true).map { .failed($0) } ?? .succeeded("reading \(source.name)")
        }
    }

    func end(_ id: RequestID, _ name: String) {
        commands.runNow(id) {
            follower.end(name) ? .succeeded("\(name) is read no longer") : .failed("no log called \(name) is read")
        }
    }
}
