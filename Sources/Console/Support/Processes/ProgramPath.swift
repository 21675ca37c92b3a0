import QuarterdeckPlatform

/// Finds programs as a shell does.
package enum ProgramPath {
    package struct Failure: Error, CustomStringConvertible {
        package var description: String
        /// A shell's status: 127 for a missing program, 126 for one that cannot be run.
        package var status: Int32
    }

    /// `execvp` uses it if PATH is not set.
    package static let defaultSearchPath: String = "/bin:/usr/bin"

    /// The command with the path of its program.
    /// - Parameter searchPath: in place of our own PATH.
    package static func resolve(_ command: [String], searchPath: String? = nil) throws(Failure) -> [String] {
        let name = command.first ?? ""
        let places = places(of: name, searchPath: searchPath)
        if let path = places.first(where: isProgram) { return [path] + command.dropFirst() }
        for path in places {
            if access(path, F_OK) == 0 { throw Failure(description: "\(path) is not an executable file", status: 126) }
            if name.contains("/"), errno != ENOENT { throw failure(of: path, errno) }
        }
        guard !name.contains("/") else { throw Failure(description: "\(name): no such file", status: 127) }
        let hint = isProgram("./" + name) ? ". For the one in this directory, write ./\(name)" : ""
        let shell = name.contains(" ") ? ". For a line of the shell, write: sh -c '\(name)'" : ""
        throw Failure(description: "\(name): there is no such program in PATH" + hint + shell, status: 127)
    }

    /// The files that `execvp` tries. An empty entry of PATH is the working directory.
    private static func places(of name: String, searchPath: String?) -> [String] {
        guard !name.contains("/") else { return [name] }
        let path = searchPath ?? ProcessInfo.processInfo.environment["PATH"] ?? defaultSearchPath
        let folders = name.isEmpty ? [] : path.split(separator: ":", omittingEmptySubsequences: false)
        return folders.map { ($0.isEmpty ? "." : $0) + "/" + name }
    }

    /// Explains an error of `exec`. It reports "no such file" also for a script whose interpreter is missing.
    package static func failure(of path: String, _ number: Int32) -> Failure {
        var reason = String(cString: strerror(number)).lowercased()
        if number == ENOENT, isProgram(path) {
            let line = firstLine(of: path)
            let interpreter = String(decoding: line.dropFirst(2).drop { $0 == 32 }.prefix { $0 > 32 }, as: UTF8.self)
            if !line.starts(with: "#!".utf8) {
                reason = "its loader is missing, so it was built for another system"
            } else if line.last == 13 {
                reason = "its lines end with CR LF, so its interpreter is not found. Convert it with dos2unix"
            } else {
                reason = "its interpreter \(interpreter) does not exist"
            }
        }
        return Failure(description: "\(path): \(reason)", status: number == ENOENT ? 127 : 126)
    }

    /// The kernel reads 256 bytes of it.
    private static func firstLine(of path: String) -> ArraySlice<UInt8> {
        ((try? FileReader.bytes(at: path, limit: 256)) ?? []).prefix { $0 != 10 }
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
