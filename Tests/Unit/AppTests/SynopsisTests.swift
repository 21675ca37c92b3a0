import ArgumentParser
import Base
import Foundation
import Testing

@testable import QuarterdeckApp
@testable import QuarterdeckServe
@testable import QuarterdeckSystem

/// What shells and the manual are told about the program.
@Suite struct SynopsisTests {
    /// Every flag that a person may use.
    private static let serveFlags = ServeFlags.groups.flatMap(\.flags).filter { flag in
        if case .absent = flag.standing { false } else { !flag.isHidden }
    }

    @Test(arguments: CompletionShell.allCases)
    func scriptsKnowTheFlagsOfServe(_ shell: CompletionShell) {
        let script = Synopsis.completionScript(for: shell)
        #expect(Self.serveFlags.count > 100)
        for flag in Self.serveFlags {
            #expect(script.contains(shell == .fish ? "-l '\(flag.name)'" : "--\(flag.name)"), "\(flag.name)")
        }
        // `test` has a flag of this name, too.
        #expect(!script.contains("enable-v2") && !Self.serveFlags.contains { $0.name == "supervised" })
    }

    @Test func onlyShellsSeeIt() throws {
        #expect(Synopsis.isAsked(by: ["---completion", "serve", "--", "--name"]) && Synopsis.isAsked(by: ["--generate-completion-script=zsh"]))
        #expect(!Synopsis.isAsked(by: []) && !Synopsis.isAsked(by: ["serve", "--generate-completion-script"]) && !Synopsis.isAsked(by: ["--version"]))
    }

    @Test func theManualHasEveryCommandAndFlag() throws {
        let page = try Manual.page().replacingOccurrences(of: "\\-", with: "-")
        for command in ["playground", "attach", "replay", "scenario", "serve", "check", "snapshot save", "snapshot status", "snapshot restore"] {
            #expect(page.contains(".SS \"quarterdeck \(command)\""), "\(command)")
        }
        for flag in Self.serveFlags { #expect(page.contains("\\fB--\(flag.name)"), "\(flag.name)") }
        for option in ["--engine", "--theme", "--cacert", "--write-out", "-w", "--metrics-endpoints"] {
            #expect(page.contains("\\fB\(option)") || page.contains(", \(option) "), "\(option)")
        }
        #expect(page.contains(Version.text) && !page.contains("quarterdeck bound"))
        let serve = try #require(page.components(separatedBy: ".SS ").first { $0.hasPrefix("\"quarterdeck serve\"") })
        #expect(!serve.contains("--supervised"))
        // A line that begins with a full stop is an order to troff: all of them are ours.
        let orders: Set = ["TH", "SH", "SS", "PP", "TP", "br", "nf", "fi", "in", "BR"]
        for line in page.split(separator: "\n") where line.hasPrefix(".") || line.hasPrefix("'") {
            #expect(orders.contains(String(line.dropFirst().prefix { $0 != " " })), "\(line)")
        }
    }

    @Test func itsExamplesAreCommandsOfTheProgram() throws {
        for (line, _) in Manual.examples {
            let words = Array(line.split(separator: " ").map(String.init).dropFirst())
            if let serve = ServeCommand.command(of: words) {
                #expect(try serve.options(environment: [:]) != nil, "\(line)")
            } else {
                #expect(throws: Never.self, "\(line)") { try Quarterdeck.parseAsRoot(words) }
            }
        }
    }
}
