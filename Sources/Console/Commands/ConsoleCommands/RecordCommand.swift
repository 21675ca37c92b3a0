import ArgumentParser
import Base
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckSession
import QuarterdeckSystem

package struct RecordCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "record",
        abstract: "Record a cluster's activity to replay it later.",
        discussion: """
            It keeps members, elections, latencies, sizes, alarms, warnings of the logs, and writes by prefix without \
            their values. It changes no key.

            Example:
              quarterdeck record --endpoints host1:2379 --to night --logs n1=journald:etcd
            """
    )

    @Option(
        help: ArgumentHelp(
            "Directory for the recording. (default: one for this cluster below ~/.local/state/quarterdeck/recordings)",
            valueName: "dir"), completion: .directory)
    var to: String?
    @Option(help: ArgumentHelp("Delete recordings older than this.", valueName: "time")) var keep = "30d"
    @Option(
        name: .customLong("max-size"),
        help: ArgumentHelp("Size limit. The oldest files are deleted first.", valueName: "size")) var maxSize = "1GB"
    @Option(
        name: .customLong("metrics-endpoints"),
        help: ArgumentHelp("Where members serve /metrics, if not at their client address, in the order of the endpoints.", valueName: "urls"))
    var metricsEndpoints: String?
    @OptionGroup var levels: AlertLevelsFlag
    @OptionGroup var logs: LogFlags
    @OptionGroup var target: ClusterFlags

    package init() {}

    package func validate() throws {
        _ = try limits()
        if to?.isEmpty == true { throw ValidationError("--to: the name of the directory is empty") }
    }

    /// Both limits delete files, so a number without its unit is refused.
    private func limits() throws -> RecordingLimits {
        guard let age = Written.milliseconds(keep), age >= 3_600_000 else { throw ValidationError("--keep \(keep): give 1h or more, with its unit, such as 30d") }
        guard let size = Written.size(maxSize), size.hasUnit, size.bytes >= 1 << 20 else {
            throw ValidationError("--max-size \(maxSize): give 1MB or more, with its unit, such as 1GB")
        }
        return RecordingLimits(bytes: size.bytes, milliseconds: age)
    }

    package func run() throws {
        try logs.openTunnels()
        let cluster = try target.reach(), signals = SignalInbox.install()
        var options = cluster.options
        options.alertLevels = levels.text ?? options.alertLevels
        if metricsEndpoints != nil {
            do { options.metricsEndpoints = try ConnectionOptions.metricsEndpoints(metricsEndpoints) } catch { throw ValidationError("--metrics-endpoints\(error)") }
        }
        let folder = to.map { URL(fileURLWithPath: Paths.expanded($0)).standardizedFileURL.path } ?? RecordingPlaces.standard(for: cluster.name)
        let recorder = try FlightRecorder(name: cluster.name, options, logs: try logs.over(cluster.logs), to: folder, limits: try limits(), say: Say.error)
        RecordingPlaces.register(folder, for: cluster.name)
        Say.error("recording \(cluster.name) to \(Paths.abbreviated(folder))")
        recorder.run(signals: signals)
    }
}
