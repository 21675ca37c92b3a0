import QuarterdeckPlatform
import QuarterdeckSystem

/// One run of the user's ssh: a shell on the node, and the control socket of ssh, which opens further tunnels.
///
/// The shell reads its commands from a pipe that only this process holds. So it ends with this process, however that
/// ends. Confined to its owner, which may pass it on under a lock.
final class SSHSession {
    private let process: TunnelProcess
    private let title: String
    private let mark = "quarterdeck-" + UUID().uuidString
    private var partialLine: [UInt8] = []
    /// The last lines that ssh printed on standard error, and those since `takeNews`.
    private var complaints: [String] = []
    private var news: [String] = []

    /// A node that a firewall hides would otherwise keep a command for minutes.
    static let limitSeconds = 20
    private static let reportBytes = 16 << 20

    /// Starts ssh. The first `ask` notices whether it arrived.
    /// - Parameters:
    ///   - control: the path of the socket for orders.
    ///   - asks: whether ssh may ask the person for a password or passphrase.
    init(_ node: TunnelAddress.SSHNode, control: String, asks: Bool) throws(CommandFailure) {
        title = node.host
        // The person's own configuration decides everything else. Options here come before it.
        var options = [
            "ControlPersist=no", "ClearAllForwardings=yes", "RemoteCommand=none", "ServerAliveInterval=5", "ServerAliveCountMax=3", "StreamLocalBindMask=0177",
            "StreamLocalBindUnlink=yes", "LogLevel=INFO",
        ]
        if !asks { options += ["BatchMode=yes", "ConnectTimeout=10"] }
        let target = Self.target(node)
        options += SSHSession.overrides(for: target)
        let command = ["ssh", "-M", "-S", control, "-T", "-a", "-x"] + options.flatMap { ["-o", $0] }
        process = try TunnelProcess(command + target + ["exec /bin/sh"], asks: asks)
        process.write(NodeScript.opening(mark: mark))
    }

    static func target(_ node: TunnelAddress.SSHNode) -> [String] {
        var target: [String] = []
        if let user = node.user { target += ["-l", user] }
        if let port = node.port { target += ["-p", "\(port)"] }
        return target + ["--", node.host]
    }

    /// Resets the options that would take the shell or its input away, or start something else.
    /// An older ssh refuses names that it does not know, so only those that `ssh -G` prints are passed.
    private static func overrides(for target: [String]) -> [String] {
        let wanted = [
            "sessiontype": "default", "stdinnull": "no", "forkafterauthentication": "no", "permitlocalcommand": "no",
            "tunnel": "false", "channeltimeout": "none",
        ]
        let output = (try? TunnelProcess.run(["ssh", "-G"] + target, seconds: limitSeconds))?.output ?? []
        return String(decoding: output, as: UTF8.self).split(separator: "\n").compactMap { line in
            let name = String(line.prefix { $0 != " " })
            return wanted[name].flatMap { line == "\(name) \($0)" ? nil : "\(name)=\($0)" }
        }
    }

    /// Runs a script on the node and waits for its end.
    /// - Parameter seconds: nil: the person may take any time to answer ssh. Then what ssh says in the meantime is shown.
    func ask(_ script: String, seconds: Int? = SSHSession.limitSeconds) throws(CommandFailure) -> NodeReport {
        process.write(script + "begin done; end ok\n")
        let deadline = seconds.map { ContinuousClock.now + .seconds($0) }
        let last = Data("\n\(mark) end ok\n".utf8), done = Data("\n\(mark) done\n".utf8)
        var output: [UInt8] = []
        while true {
            _ = process.wait(milliseconds: 200)
            readErrors()
            if deadline == nil { for line in takeNews() { StandardStream.error.say(line) } }
            process.output.read(into: &output)
            if output.suffix(last.count).elementsEqual(last), Data(output.suffix(last.count + done.count)).starts(with: done) { break }
            guard process.output.isOpen else { throw CommandFailure(description: "\(SSHSession.words(title)): \(ending(output))") }
            guard output.count < SSHSession.reportBytes else { throw CommandFailure(description: "\(title) prints without end") }
            if let deadline, ContinuousClock.now > deadline { throw CommandFailure(description: "\(SSHSession.words(title)): no answer within \(seconds ?? 0) s") }
        }
        return NodeReport(String(decoding: output, as: UTF8.self), mark: mark)
    }

    static func words(_ title: String) -> String { "ssh to \(title)" }

    /// The reason for the end of ssh, in its own words.
    private func ending(_ output: [UInt8]) -> String {
        // The last line may follow the end of the other output.
        for _ in 0..<10 where process.errors.isOpen {
            _ = process.wait(milliseconds: 50)
            readErrors()
        }
        let said = reason ?? String(decoding: output, as: UTF8.self).split(whereSeparator: \.isNewline).last.map(String.init) ?? "it ended without a word"
        return said + (SSHSession.hint(said).map { ". " + $0 } ?? "")
    }

    /// Whether a password, a passphrase or the acceptance of a host key may cure this failure.
    static func needsPerson(_ failure: String) -> Bool { hint(failure) != nil }

    private static func hint(_ said: String) -> String? {
        if said.contains("Host key verification failed") { return "Run ssh to that host once and compare its key" }
        if said.contains("Permission denied") { return "It needs a key without a passphrase, an agent, or `quarterdeck attach` in a terminal, where ssh can ask" }
        return nil
    }

    /// ssh's last line on standard error.
    var reason: String? { complaints.last }

    // MARK: While it lasts. Nothing here waits.

    /// False once ssh has ended.
    func look() -> Bool {
        var rest: [UInt8] = []
        process.output.read(into: &rest)
        readErrors()
        return process.output.isOpen
    }

    func takeNews() -> [String] { exchange(&news, with: []) }

    /// Waits for news or the end. For a thread that has nothing else to do: reading is left to `look`.
    var descriptors: [Int32] { [process.output.descriptor, process.errors.descriptor] }

    func end() { process.end() }

    private func readErrors() {
        process.errors.read(into: &partialLine)
        while let end = partialLine.firstIndex(of: 10) {
            let line = String(decoding: partialLine[..<end], as: UTF8.self).trimmed
            partialLine.removeSubrange(...end)
            guard !line.isEmpty else { continue }
            complaints = Array((complaints + [line]).suffix(20))
            news = Array((news + [line]).suffix(100))
        }
        if partialLine.count > 64 << 10 { partialLine = [] }
    }
}
