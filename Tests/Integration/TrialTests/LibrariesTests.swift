import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

/// The check that `./run` and `Tests/run` make before their first build.
@Suite(.serialized) struct LibrariesTests {
    /// The PATH has no apt, and the compiler finds all headers but two.
    @Test func withoutAptEachMissingLibraryIsNamed() throws {
        let scratch = try Scratch()
        defer { extendLifetime(scratch) }
        let script = #"""
            for name in bash dirname grep mktemp readlink rm uname; do ln -s "$(command -v $name)" .; done
            printf '#!/bin/sh\ncase "$*" in *lmdb.h*|*yaml.h*) exit 1; esac' >clang
            touch swift && chmod +x clang swift
            PATH=$PWD SWIFT_TOOLS=$PWD exec "$0/.ci/libraries"
            """#
        let terminal = try PseudoTerminal(["sh", "-ec", script, Checkout.root], directory: scratch.path)
        #expect(try terminal.waitForExit(seconds: 120) == 1)
        let named = terminal.screen.text.matches(of: #/\n  (\S+) /#).map(\.1)
        #expect(named == ["LMDB", "LibYAML"], "\(terminal.screen.text)")
    }
}
