import ArgumentParser
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckSession
import QuarterdeckSystem

package struct ReportCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "Explain an incident in a recording, or the elections in logs.",
        discussion: """
            It writes a page in Markdown. Without --at it is about the last incident, and with --space about the space \
            in the database. ! in the console shows the same pages. With --logs it needs no recording and no cluster.

            Example:
              quarterdeck report night --at 03:12
            """
    )

    @Argument(
        help: ArgumentHelp(
            "The recording: a file, a directory, or @NAME for a named cluster's.", valueName: "recording"),
        completion: .file())
    var recording: String?
    @Option(
        help: ArgumentHelp(
            """
            List the elections in etcd's logs, with their causes. Repeat for each log. The source is a file, a folder, \
            - for standard input, journald:UNIT, a command:LINE that ends, or an address with ssh:// or kube://.
            """, valueName: "[name=]source"), completion: .file())
    var logs: [String] = []
    @Option(help: ArgumentHelp("The incident at or near this time: 03:12, \"yesterday 03:12\", \"20 minutes ago\".", valueName: "time")) var at: String?
    @Flag(help: "Report when the quota will be full, how much of the database is history, and who writes.")
    var space = false
    @Flag(help: "List the incidents, one per line.") var list = false
    @Flag(help: "Print JSON instead of Markdown.") var json = false

    package init() {}

    package func validate() throws {
        if (recording == nil) == logs.isEmpty { throw ValidationError("give either a recording or --logs") }
        if !logs.isEmpty, at != nil || space { throw ValidationError("--at and --space need a recording") }
        if [at != nil, space, list].count(where: { $0 }) > 1 { throw ValidationError("give one of --at, --space and --list") }
    }

    package func run() throws {
        guard let recording else { return try reportOnLogs() }
        let folder = try RecordingArgument.folder(recording)
        let zone = Clock.timeZone
        func read(near moment: Moment?) throws -> RecordedHistory {
            try folder?.history(near: moment) ?? RecordingScan(path: recording).history(near: moment)
        }
        defer { for line in folder?.damage ?? [] { Say.complain("left out: \(line)") } }
        // The end of a single file is known only after it has been read.
        let known = try folder?.end.flatMap { end in try at.map { try RecordingArgument.moment($0, end: end) } }
        var history = try read(near: known)
        let end = history.span.upperBound
        let moment = try known ?? at.map { try RecordingArgument.moment($0, end: end) } ?? history.lastIncident ?? end
        if known == nil, history.hasOmission(at: moment) { history = try read(near: moment) }
        for line in history.omissions(zone: zone) { Say.complain(Format.oneLine(line)) }
        if list { return try printIncidents(of: history, zone: zone) }
        if json, !space { return try Say.json(ReportDocument(history, around: moment, zone: zone)) }
        let report = history.report(space ? .space : .moment(moment), zone: zone)
        if json { return try Say.json(ReportDocument(report)) }
        StandardStream.output.write(TerminalText.visible(report.markdown))
    }

    private func reportOnLogs() throws {
        let given = try logs.map(LogFlags.source)
        let sources = try given.flatMap { try $0.open(asks: ConnectionOptions.mayAsk) }
        let digests = blocking { await LogArchive.digests(of: sources) }
        var page = LogReport(digests, zone: Clock.timeZone)
        // A log names the other members only by their IDs.
        if page.hasUnnamedMembers, case .tunnel(let address) = given.first(where: \.isTunnel)?.place {
            let names = ConnectionOptions(endpoints: [address]).memberNames()
            page = LogReport(digests, names: names, zone: Clock.timeZone)
        }
        if json {
            try Say.json(page.document)
        } else if list, !page.lines.isEmpty {
            for line in page.lines { Say.out(Format.oneLine(line)) }
        } else {
            StandardStream.output.write(TerminalText.visible(page.report.markdown))
        }
        guard page.isUnderstood else { throw CommandFailure(description: "--logs: no line is a record of etcd") }
    }

    private func printIncidents(of history: RecordedHistory, zone: ZoneRules) throws {
        if json {
            let rows = history.rows.map {
                ["at": Format.iso($0.span.lowerBound), "until": Format.iso($0.span.upperBound), "title": $0.title]
            }
            return try Say.json(rows)
        }
        for row in history.rows {
            Say.out("\(Format.dayAndClock(row.span.lowerBound, zone: zone))  \(Format.oneLine(row.title))")
        }
    }
}

/// The arguments that `replay` and `report` share.
enum RecordingArgument {
    /// nil: the word names a file.
    static func folder(_ word: String) throws -> RecordingFolder? {
        if RecordingFolder.isFolder(word) { return try RecordingFolder(path: word) }
        guard word.hasPrefix("@") else { return nil }
        guard let folder = RecordingPlaces.find(ClusterState(name: String(word.dropFirst()), kind: .attached)) else {
            throw CommandFailure(description: "\(word): no recording of that cluster was found on this machine. Give its directory, or start quarterdeck record")
        }
        return folder
    }

    static func moment(_ text: String, end: Moment) throws -> Moment {
        do { return try PastPhrase.moment(text, now: Clock.now(), end: end, zone: Clock.timeZone) } catch { throw ValidationError("--at \(text): \(error)") }
    }
}
