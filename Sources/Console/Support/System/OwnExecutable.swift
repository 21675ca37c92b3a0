import CQuarterdeckProcesses
import QuarterdeckPlatform

/// This program's own file, to start it again with other arguments.
package enum OwnExecutable {
    /// The command that hints name, to type: `quarterdeck`, or what `./run` sets in a clone, where nothing is installed.
    package static let calledAs = ProcessInfo.processInfo.environment["QUARTERDECK_CALLED_AS"].flatMap { $0.isEmpty ? nil : $0 } ?? "quarterdeck"

    /// The words before a user's program. It ends with this process, together with all that it starts. It gets the
    /// limit of open files that the user has set, which a playground raises for itself.
    /// - Parameter name: what `ps` shows.
    package static func keeper(named name: String) -> [String] {
        [path, "bound", "--parent", "\(getpid())", "--tree=\(name)", "--open-files", "\(qd_first_file_limit())", "--"]
    }

    /// The path by which this process was started, which may be a link.
    package static var startedPath: String { qd_started_path().map { String(cString: $0) } ?? "" }

    package static var path: String {
        let path = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
        // Replaced or removed meanwhile: the file that runs is still there under this name.
        return FileManager.default.isExecutableFile(atPath: path) ? path : "/proc/self/exe"
    }
}
