import ArgumentParser
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// Where the logs of a cluster's nodes are read.
struct LogFlags: ParsableArguments {
    @Option(
        name: .customLong("logs"),
        help: ArgumentHelp(
            """
            Show a node's log in the Log view. Repeat for each node. The source is a file, a folder, journald:UNIT, an \
            address with ssh:// or kube://, or a command:LINE that follows a log.
            """,
            valueName: "[name=]source"))
    var sources: [String] = []

    /// What is written here counts instead of what a file has, if it is anything.
    func over(_ saved: [LogSource]) throws -> [LogSource] {
        if sources.isEmpty { return saved }
        let given = try sources.map(Self.source)
        if given.contains(where: \.isStandardInput) { throw ValidationError("--logs: only report reads standard input") }
        return given
    }

    /// Opens the tunnels among the sources. ssh may ask the person something, so call it before signals are taken.
    func openTunnels() throws {
        for text in sources { try Self.source(text).open(asks: ConnectionOptions.mayAsk) }
    }

    /// A file gets its whole path.
    static func source(_ text: String) throws -> LogSource {
        do throws(LogSource.Problem) {
            var source = try LogSource(written: text)
            if case .file(let path) = source.place, !source.isStandardInput, !Paths.expanded(path).hasPrefix("/") {
                source.place = .file(FileManager.default.currentDirectoryPath + "/" + path)
            }
            return source
        } catch { throw ValidationError("--logs: \(error)") }
    }
}
