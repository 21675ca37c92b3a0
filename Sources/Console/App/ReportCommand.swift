import ArgumentParser
import QuarterdeckConnections
import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckSession
import QuarterdeckSystem

struct ReportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "Write a page in Markdown about an incident in a recording, or about the space in the database.",
        discussion: """
            Without --at it is about the last incident. ! in the console shows the same pages. Examples:

              quarterdeck report /var/lib/quarterdeck-record --at 03:12
              quarterdeck report @main --space
            """
    )

    @Argument(help: ArgumentHelp("The directory of a recorder, the file of a console, or @NAME for the recorder of that cluster.", valueName: "recording"), completion: .file())
    var recording: String
    @Option(help: ArgumentHelp("The incident at or near this time: 03:12, \"yesterday 03:12\", \"20 minutes ago\".", valueName: "time")) var at: String?
    @Flag(help: "When the quota will be full, how much of the database is history, and who writes.") var space = false
    @Flag(help: "List the incidents, a line each.") var list = false
    @Flag(help: "One JSON document instead of Markdown.") var json = false

    private struct Page: Encodable {
        struct Section: Encodable {
            var title: String
            var lines: [String]
        }
        var title: String
        var summary: String
        /// nil: there was no incident.
        var cause: String?
        var member: String?
        var sections: [Section]
    }

    func validate() throws {
        if [at != nil, space, list].count(where: { $0 }) > 1 { throw ValidationError("give one of --at, --space and --list") }
    }

    func run() throws {
        let history = try history(), zone = Clock.timeZoneOffsetSeconds(), end = history.span.upperBound
        if list { return try printIncidents(of: history, zone: zone) }
        let moment = try at.map { try RecordingArgument.moment($0, end: end) } ?? history.lastIncident ?? end
        let report = history.report(space ? .space : .moment(moment), zone: zone)
        guard json else { return StandardStream.output.write(TerminalText.visible(report.markdown)) }
        let cause = space ? nil : history.cause(near: moment), sections = report.sections.map { Page.Section(title: $0.title, lines: $0.lines) }
        try Say.json(Page(title: report.title, summary: report.summary, cause: cause?.name, member: cause?.member, sections: sections))
    }

    private func printIncidents(of history: RecordedHistory, zone: Int) throws {
        let incidents = history.past(folder: nil).incidents
        if json { return try Say.json(incidents.map { ["at": Format.iso($0.at), "title": $0.title] }) }
        for incident in incidents { Say.out("\(Format.dayAndClock(incident.at, zone: zone))  \(Format.oneLine(incident.title))") }
    }

    private func history() throws -> RecordedHistory {
        guard let folder = try RecordingArgument.folder(recording) else {
            let file = try Recording(path: recording)
            return RecordedHistory(header: file.header, events: try file.events())
        }
        let history = try folder.history()
        for line in folder.damage { Quarterdeck.complain("left out: \(line)") }
        return history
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
        do { return try PastPhrase.moment(text, now: Clock.now(), end: end, zone: Clock.timeZoneOffsetSeconds()) } catch { throw ValidationError("--at \(text): \(error)") }
    }
}
