import ArgumentParser
import Base
import QuarterdeckPlatform
import QuarterdeckSystem
import Server

/// Its flags are the rows of `ServeFlags`, not properties: the same table reads variables and files.
package struct ServeCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run one node in the foreground, with etcd's flags.",
        discussion: """
            quarterdeck serve --help lists the flags.

            \(ServeHelp.example)
            """
    )

    @Argument(parsing: .captureForPassthrough, help: ArgumentHelp("Flags; see above.", valueName: "flags")) var words:
        [String] = []

    private var defaults: [String: String] = [:]

    package init() {}

    /// A command without flags.
    /// - Parameter defaults: values by the names of flags, for those that no variable sets. A file replaces them all.
    package init(defaults: [String: String]) {
        words = []
        self.defaults = defaults
    }

    private enum CodingKeys: CodingKey { case words }

    package func run() throws {
        switch try ServeSettings.read(words, environment: ProcessInfo.processInfo.environment, defaults: defaults) {
        case .help: StandardStream.output.write(ServeHelp.text + "\n")
        case .version:
            let isCalledEtcd = CommandLine.arguments.first?.fileName == "etcd"
            StandardStream.output.write(ServeHelp.version(isCalledEtcd: isCalledEtcd) + "\n")
        case .run(let settings):
            let status = try ServeRunner.run(ServeOptions(settings))
            if status != 0 { throw ExitCode(status) }
        }
    }

    /// The command of these arguments of the program, or nil. It prints its own help, so ArgumentParser must not.
    package static func command(of arguments: [String]) -> ServeCommand? {
        var command = ServeCommand()
        if arguments.first == "serve" {
            command.words = Array(arguments.dropFirst())
        } else {
            guard arguments == ["help", "serve"] else { return nil }
            command.words = ["--help"]
        }
        return command
    }

    /// The first variable that asks for a member. Others, such as ETCD_ENDPOINTS or ETCD_PORT, are meant for clients.
    package static func choosingVariable(in environment: [String: String]) -> String? {
        environment.keys.sorted().first { name in
            guard let value = environment[name], !value.isEmpty else { return false }
            guard let flag = ServeFlags.row(ofVariable: name) else { return false }
            // A playground would ignore a variable that a member refuses. Bitnami's compose file sets only a guard.
            return flag.source == .anywhere || flag.isGuard || flag.refusal(of: value) != nil
        }
    }

    /// Whether the variables have a password for root, which only a playground can use.
    package static func hasRootPassword(in environment: [String: String]) -> Bool {
        ServeFlags.passwordVariables.contains { environment[$0]?.isEmpty == false }
    }

    /// nil: help or version is wanted.
    func options(environment: [String: String]) throws(CommandFailure) -> ServeOptions? {
        guard case .run(let settings) = try ServeSettings.read(words, environment: environment, defaults: defaults)
        else { return nil }
        return try ServeOptions(settings)
    }
}
