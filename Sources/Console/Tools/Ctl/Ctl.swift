import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckSystem

/// etcd's own tools, as commands of this program: `quarterdeck ctl` is etcdctl, and so is this program under that name.
package struct Ctl: Sendable {
    /// The top of its tree of commands.
    let root: Command
    /// Called as our own command, and not by a script that knows only etcd's.
    let isOwnName: Bool
    /// Ends the top page of the help, unless the tool is called by etcd's name.
    let example: String

    package static let controlExample = "quarterdeck ctl get /app/ --prefix"
    package static let utilityExample = "quarterdeck utl snapshot status backup.db -w table"

    /// - Parameter name: what it is called by: "etcdctl", or "quarterdeck ctl".
    package static func control(calledAs name: String = "etcdctl") -> Ctl {
        // In etcdctl's order, in which it proposes them.
        let commands: [Command] = [
            KeyCommands.get, KeyCommands.put, KeyCommands.delete, TxnCommand.command, MaintenanceCommands.compaction, MaintenanceCommands.alarm, MaintenanceCommands.defragment,
            EndpointCommands.command, MaintenanceCommands.moveLeader, WatchCommand.command, LeaseCommands.command, MemberCommands.command, SnapshotCommands.command,
            MirrorCommand.command, ConcurrencyCommands.lock, ConcurrencyCommands.elect, AccessCommands.auth, AccessCommands.user, AccessCommands.role, CheckCommands.command,
            MaintenanceCommands.downgrade, OptionsCommand.command,
        ]
        var root = Command(
            use: "etcdctl", short: "A simple command line client for etcd3.", sharedFlags: GlobalFlags.all, subcommands: commands + ProgramCommands.all(of: "etcdctl"))
        root.calledAs = name
        return Ctl(root: root, isOwnName: name != "etcdctl", example: controlExample)
    }

    package static func utility(calledAs name: String = "etcdutl") -> Ctl {
        let format = Flag("write-out", short: "w", .string, "simple", "set the output format (fields, json, protobuf, simple, table)")
        let output = GlobalFlags.all.first { $0.name == "output" }!
        var root = Command(
            use: "etcdutl", short: "An administrative command line tool for etcd3.", sharedFlags: [format, output],
            subcommands: [StoredFiles.defragment, StoredFiles.hashKV, StoredFiles.migrate, StoredFiles.snapshot, V2StoreCheck.command] + ProgramCommands.all(of: "etcdutl"))
        root.calledAs = name
        return Ctl(root: root, isOwnName: name != "etcdutl", example: utilityExample)
    }

    /// The tool that this program is called as: by a link, or renamed. nil: it is called as itself.
    package static func tool(namedBy program: String) -> Ctl? {
        let name = program.split(separator: "/").last.map(String.init) ?? ""
        return name.hasSuffix("etcdctl") ? control() : name.hasSuffix("etcdutl") ? utility() : nil
    }

    /// Whether a command has this name, at the top.
    package func hasCommand(_ name: String) -> Bool { root.subcommands.contains { $0.name == name } }

    /// What was typed behind `count` words, byte for byte: Swift's own list has other characters where it finds no UTF-8.
    package static func arguments(behind count: Int) -> [[UInt8]] {
        (count..<Int(CommandLine.argc)).compactMap { index in
            CommandLine.unsafeArgv[index].map { word in [UInt8](UnsafeRawBufferPointer(start: word, count: strlen(word))) }
        }
    }

    /// Carries out a command line, and ends the process with the tool's own status.
    /// - Parameters:
    ///   - preset: of the playground under which the caller runs.
    ///   - installed: the user's own copy of this tool, which runs in our place.
    package func run(_ words: [[UInt8]], under preset: PresetVariables? = nil, installed: InstalledTool? = nil) -> Never {
        let environment: [String: String] = ProcessInfo.processInfo.environment
        let output = Output(environment: environment, isOwnName: isOwnName)
        @Sendable func end(_ failure: Failure?) -> Never {
            output.flush()
            if let failure {
                if let hint = failure.hint { output.hint(hint) }
                if let message = failure.message { output.complain(message, behind: output.hasColouredErrors ? "\u{1b}[31mError:\u{1b}[0m " : "Error: ") }
            }
            StandardStream.exit(failure?.status ?? 0)
        }
        let isCompletion: Bool = words.first?.starts(with: "__complete".utf8) == true
        var call: PlaygroundCall?
        if let preset, hasCommand("get"), !isCompletion {
            call = PlaygroundCall(words, to: self, preset: preset, environment: environment)
            if call?.leavesPlayground == true {
                let own: String = preset.endpoints.joined(separator: ",")
                output.log("warn", "--endpoints does not name the playground", "playground", own)
            }
        }
        let dropped: Set<String> = call?.droppedVariables ?? []
        if let installed { end(installed.execute(without: dropped, startsCommand: call?.startsCommand == true)) }
        if words.first == Array("__complete".utf8) {
            let typed = words.dropFirst().map { String(decoding: $0, as: UTF8.self) }
            Task.detached {
                for offer in await Completions(self, environment: environment).offers(typed) { output.line(offer) }
                end(nil)
            }
            dispatchMain()
        }
        do throws(Failure) {
            guard let invocation = try invocation(words, environment, dropped, output) else { end(nil) }
            // On another thread: the main one is free for what the system wants of it.
            Task.detached {
                do {
                    try await invocation.path.command.run!(invocation)
                    end(nil)
                } catch { end(error as? Failure ?? Failure(.error, Reason(error).text)) }
            }
            dispatchMain()
        } catch { end(error) }
    }

    /// nil: an explanation was all that was wanted.
    private func invocation(
        _ words: [[UInt8]], _ environment: [String: String], _ dropped: Set<String>, _ output: Output
    ) throws(Failure) -> Invocation? {
        if let api = environment["ETCDCTL_API"], !api.isEmpty, api != "3" {
            output.complain("unsupported API version: \(api)")
            throw Failure(.error, nil, hint: "the v2 API is gone from etcd, too: unset ETCDCTL_API")
        }
        func explain(_ path: CommandPath, hasHelp: Bool = true) {
            output.write(Usage(path: path, hasHelp: hasHelp).text.utf8)
            if isOwnName, path.commands.count == 1 { output.write("EXAMPLE:\n\t\(example)\n".utf8) }
        }
        let path: CommandPath, rest: [[UInt8]]
        do throws(CommandPath.Unknown) { (path, rest) = try CommandPath.find(words, in: root) } catch {
            // The tools say it twice, and so scripts find it on the last line.
            output.complain("Error: \(error.message)\nRun '\(error.path.text) --help' for usage.")
            throw Failure(.error, error.message)
        }
        var flags = FlagSet(path.ownFlags + path.inheritedFlags)
        do throws(FlagSet.Fault) { try flags.parse(isOwnName ? flags.withClusterAsContext(rest) : rest) } catch {
            output.complain("Error: \(error.message)")
            explain(path)
            output.complain("")
            throw Failure(.error, error.message)
        }
        guard path.command.run != nil, !flags.bool("help") else {
            explain(path)
            return nil
        }
        if path.command.name == "help", path.commands.count == 2 {
            let topic = try? CommandPath.find(flags.arguments, in: root)
            if topic == nil { output.complain("Unknown help topic [\(flags.arguments.map { "`" + String(decoding: $0, as: UTF8.self) + "`" }.joined(separator: " "))]") }
            explain(topic?.path ?? CommandPath(commands: [root]), hasHelp: topic != nil)
            return nil
        }
        return Invocation(
            path: path, flags: flags, environment: environment, droppedVariables: dropped, output: output,
            stopped: StopSignal(isWanted: path.command.handlesSignals))
    }
}
