import QuarterdeckPlatform

/// Finds programs as a shell does.
package enum ProgramPath {
    package struct Failure: Error, CustomStringConvertible {
        package var description: String
        /// A shell's status: 127 for a missing program, 126 for one that cannot be run.
        package var status: Int32
    }

    /// The command with the path of its program.
    package static func resolve(_ command: [String]) throws(Failure) -> [String] {
        let name = command.first ?? ""
        guard name.contains("/") else {
            if let path = find(name, in: folders(ProcessInfo.processInfo.environment)) {
                return [path] + command.dropFirst()
            }
            let hint = isProgram("./" + name) ? ". For the one in this folder, write ./\(name)" : ""
            let shell = name.contains(" ") ? ". For a line of the shell, write: sh -c '\(name)'" : ""
            throw Failure(description: "\(name): there is no such program in PATH" + hint + shell, status: 127)
        }
        if isProgram(name) { return command }
        guard access(name, F_OK) == 0 else { throw Failure(description: "\(name): no such file", status: 127) }
        throw Failure(description: "\(name) is not an executable file", status: 126)
    }

    package static func folders(_ environment: [String: String]) -> [String] {
        (environment["PATH"] ?? "").split(separator: ":").map(String.init)
    }

    package static func find(_ name: String, in folders: [String]) -> String? {
        folders.lazy.map { $0 + "/" + name }.first(where: isProgram)
    }

    private static func isProgram(_ path: String) -> Bool {
        var file = stat()
        return stat(path, &file) == 0 && file.st_mode & S_IFMT == S_IFREG && access(path, X_OK) == 0
    }
}
