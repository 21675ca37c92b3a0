import CQuarterdeckNcurses
import CQuarterdeckProcesses
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckUI
import QuarterdeckWidgets

/// A value in $VISUAL or $EDITOR, by way of a file that only we can read. The file is removed after the edit.
package enum ExternalEditor {
    package enum Result: Equatable {
        /// As it was saved, with what the editor itself added.
        case edited([UInt8])
        /// With the message for the user.
        case unchanged(String)
        case failed(String)
        case interrupted(ProcessSignal, Remains)
    }

    /// The files of an editor that a signal has ended.
    package struct Remains: Equatable {
        package var saved: [UInt8]
        /// Files beside it, by their names. vim and nano put unsaved typing there.
        package var others: [String: [UInt8]] = [:]
    }

    /// An editor that ends sooner has probably handed the file to a window of its own.
    private static let handOverLimit = Duration.milliseconds(1_500)
    private static let takeLineArgument: Set<Substring> = [
        "vi", "vim", "nvim", "view", "nano", "pico", "emacs", "emacsclient", "mg", "micro", "kak", "joe", "mcedit", "hx",
    ]

    /// ` +12` for editors that are known to take it. Others would open a file of that name.
    package static func lineArgument(_ line: Int, for command: String) -> String {
        let name = command.split(separator: " ").first?.split(separator: "/").last ?? ""
        return line > 1 && takeLineArgument.contains(name) ? " +\(line)" : ""
    }

    /// The command line to run, as the shell understands it. vi is the one editor that POSIX promises.
    package static func command(_ environment: [String: String]) -> String {
        for name in ["VISUAL", "EDITOR"] {
            if let value = environment[name], !value.allSatisfy(\.isWhitespace) { return value }
        }
        return "vi"
    }

    package static func edit(_ content: [UInt8], fileExtension: String, line: Int, terminal: Terminal, signals: SignalInbox) -> Result {
        let environment = ProcessInfo.processInfo.environment
        let directory: String
        do { directory = try makeDirectory(environment) } catch { return .failed(error.description) }
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let suffix = fileExtension.filter { $0.isASCII && ($0.isLetter || $0.isNumber) }
        let path = directory + "/value" + (suffix.isEmpty ? "" : "." + suffix)
        do { try PrivateFile.create(path, content) } catch { return .failed(error.description) }
        let editor = command(environment)
        // Through the shell: "code --wait" and the like are command lines.
        let start = ContinuousClock.now
        switch terminal.runProgram(["/bin/sh", "-c", "exec \(editor)\(lineArgument(line, for: editor)) \"$1\"", "sh", path], signals: signals) {
        case .couldNotStart(let number): return .failed("cannot start a shell: \(String(cString: strerror(number)))")
        case .interrupted(let signal): return .interrupted(signal, remains(in: directory, of: path, before: content))
        case .killed(let signal): return .failed("\(editor) was ended by signal \(signal); nothing written")
        case .exited(127): return .failed("\(editor): not found; set $EDITOR")
        case .exited(let status) where status != 0: return .failed("\(editor) ended with status \(status); nothing written")
        case .exited: break
        }
        guard let data = FileManager.default.contents(atPath: path) else { return .failed("\(editor) removed the file; nothing written") }
        let saved = [UInt8](data)
        guard saved == content else { return .edited(saved) }
        let wasQuick = ContinuousClock.now - start < handOverLimit
        return .unchanged("nothing changed" + (wasQuick ? " · an editor with its own window needs --wait in $EDITOR" : ""))
    }

    /// Uses the first place that works. A logout removes XDG_RUNTIME_DIR, also for a console that stays open in tmux.
    package static func makeDirectory(_ environment: [String: String]) throws(FileFailure) -> String {
        let roots: [String] = [environment["XDG_RUNTIME_DIR"], environment["TMPDIR"], "/tmp"].compactMap(\.self)
        for root in roots where !root.isEmpty {
            var template = Array((root + "/quarterdeck-edit.XXXXXX").utf8CString)
            guard mkdtemp(&template) != nil else { continue }
            return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        }
        throw FileFailure(path: "/tmp", number: errno)
    }

    private static func remains(in directory: String, of path: String, before: [UInt8]) -> Remains {
        var remains = Remains(saved: before)
        for name in (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [] {
            guard let data = FileManager.default.contents(atPath: "\(directory)/\(name)") else { continue }
            if "\(directory)/\(name)" == path { remains.saved = Array(data) } else { remains.others[name] = Array(data) }
        }
        return remains
    }
}

/// Screens saved as text and with colours.
package enum ScreenSaver {
    package static func save(
        _ grid: CellGrid, theme: Theme, on terminal: TerminalColors, at now: Moment
    ) throws -> String {
        let directory = Paths.state() + "/screens"
        try Paths.makePrivateDirectory(directory)
        let base = directory + "/screen-\(now.milliseconds)"
        try PrivateFile.create(base + ".txt", Array((grid.lines.joined(separator: "\n") + "\n").utf8))
        try PrivateFile.create(base + ".ansi", Array(ansi(grid, theme: theme, on: terminal).utf8))
        return base + ".txt"
    }

    /// The screen as a terminal would be told, in 24-bit colour.
    package static func ansi(_ grid: CellGrid, theme: Theme, on terminal: TerminalColors) -> String {
        var text = ""
        var row = 0
        for run in grid.runs(changedFrom: nil) {
            while row < run.row {
                text += "\u{1b}[0m\n"
                row += 1
            }
            let style = theme.concrete(run.style, depth: .trueColor, on: terminal)
            var codes = ["0"]
            if style.attributes.contains(.bold) { codes.append("1") }
            if style.attributes.contains(.dim) { codes.append("2") }
            if style.attributes.contains(.underline) { codes.append("4") }
            if style.attributes.contains(.reverse) { codes.append("7") }
            if case .rgb(let color) = style.foreground { codes.append("38;2;\(color.red);\(color.green);\(color.blue)") }
            if case .rgb(let color) = style.background { codes.append("48;2;\(color.red);\(color.green);\(color.blue)") }
            text += "\u{1b}[\(codes.joined(separator: ";"))m\(grid.text(of: run))"
        }
        return text + "\u{1b}[0m\n"
    }
}
