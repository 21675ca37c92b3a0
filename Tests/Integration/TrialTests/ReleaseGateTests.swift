import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

/// `.ci/release` with four parts. The files `fails` and `interrupts` change what a part does.
@Suite(.needs) struct ReleaseGateTests {
    private static let clone = #"""
        mkdir -p .ci packaging Tests/Benchmarks
        cp "$0/.ci/release" .ci
        printf '#!/bin/sh\necho ${VERSION:-1.0.0-dev}' >packaging/version
        cat >.ci/release-parts <<'END'
        #!/bin/sh
        case $1 in
        --list) printf '%s\n' 'a/one 9' "a/two ${LIMIT:-9}" 'b 9' 'c 9' ;;
        a/one) [ ! -e fails ] ;;
        a/two) [ -z "$LIMIT" ] || exec tail -f /dev/null ;;
        b) [ ! -e interrupts ] || { kill $PPID; exec tail -f /dev/null; } ;;
        c) echo it needs root; exit 77 ;;
        esac
        END
        chmod +x .ci/* packaging/*
        echo '*' >.gitignore
        git init -q
        git add -f packaging
        git -c user.name=a -c user.email=a@example.org commit -qm first
        gate() { { .ci/release "$@" 2>&1 && echo ok || echo no; } | sed -E 's/ +[0-9]+ s  [^ ]+//; s/ +/ /g'; }

        """#

    private func lines(of script: String) throws -> [String] {
        try Scratch().shell(Self.clone + script, Checkout.root).output.split(separator: "\n").map(String.init)
    }

    @Test func partsRunAfterAFailureAndOnlyFailedOnesAreRepeated() throws {
        let expected = [
            "FAILED a/one status 1: see .build/gate/a/one.log",
            "FAILED a/two stopped after 0.001 min: see .build/gate/a/two.log", "passed b",
            "not run c it needs root", "1 passed, 2 failed, 1 not run, 0 open", "no",
            "passed a/one", "passed a/two", "3 passed, 0 failed, 1 not run, 0 open", "ok",
        ]
        #expect(try lines(of: "touch fails; LIMIT=0.001 gate; rm fails; gate --failed") == expected)
    }

    @Test(arguments: ["", ".ci/release --keep; rm -r .build;"])
    func anInterruptedRunContinues(between: String) throws {
        let found = try lines(of: "touch interrupts; gate >/dev/null; rm interrupts; \(between) gate --continue")
        #expect(found == ["passed b", "not run c it needs root", "3 passed, 0 failed, 1 not run, 0 open", "ok"])
    }

    @Test(arguments: [
        ("gate", "ok"), ("gate a", "b has no result"), ("touch fails; gate", "a/one has failed"),
        ("echo >>packaging/version; gate", "not committed"), ("VERSION=0.9.0 gate", "a/one has no result"),
        ("gate; touch Tests/Benchmarks/new", "add a small run of it"),
        // Another clone has kept a later result, and this one has pulled it.
        ("gate; gate --keep; sed -i 1s/passed/FAILED/ Tests/Fixtures/*/*", "a/one has failed"),
        ("gate a b; gate --keep; echo passed c 1 s 1234 | tee -a Tests/Fixtures/*/*", "ok"),
        ("gate; gate --keep; touch fails; gate a; sed -i '1s/ s / s 1/' Tests/Fixtures/*/*", "a/one has failed"),
    ])
    func aReleaseNumberNeedsACompleteResult(run: String, verdict: String) throws {
        let found = try lines(of: "{ \(run); gate --keep; } >/dev/null; VERSION=1.0.0 gate --check")
        #expect(found.first?.hasSuffix(verdict) == true && found.last == (verdict == "ok" ? "ok" : "no"))
    }
}
