import Foundation

@testable import QuarterdeckTestProgram

extension Scratch {
    /// Runs a script in this folder.
    /// - Parameter argument: the script's `$0`.
    /// - Returns: its status, and both of its outputs.
    func shell(_ script: String, _ argument: String) throws -> (status: Int32, output: String) {
        let terminal = try PseudoTerminal(["bash", "-ec", "exec &>output\n" + script, argument], directory: path)
        let status = try terminal.waitForExit(seconds: 120)
        return (status, try String(contentsOfFile: file("output"), encoding: .utf8))
    }
}
