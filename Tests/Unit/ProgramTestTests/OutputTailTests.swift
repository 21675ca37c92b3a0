import Testing

@testable import QuarterdeckProgramTest

@Suite struct OutputTailTests {
    private static let error = "cannot reach etcd (deadline exceeded)"

    private static func times(_ lines: String...) -> [String] { (0..<100).flatMap { _ in lines } }

    private static let crashes: [[String]] = [
        [error, "", "goroutine 1 [running]:"] + times("main.(*Filer).Load(0xd091, {0x55, 0x2})", "\t/src/f.go:26 +0x7"),
        ["Traceback (most recent call last):"] + times(#"  File "a.py", line 3, in main"#, "    main()") + [error],
        [error] + times("\tat com.example.Main.run(Main.java:12)"),
        [error, "stack backtrace:"] + times("   0: std::panicking::begin_panic"),
        [error, "", "*** Signal 4: Backtracing from 0x7f91... done ***", "Platform: x86_64 Linux", "Registers:"]
            + times("rax 0x0000000200000003  8589934595") + ["Backtrace took 0.53s"],
    ]

    @Test(arguments: crashes.indices) func theErrorOutlastsItsStackTrace(index: Int) {
        var tail = OutputTail()
        for line in ["starting"] + Self.crashes[index] { tail.add(line) }
        var result = StepResult(.start, .failed, "it ended with status 1")
        result.output = tail.lines
        #expect(result.lines(isASCII: true).dropFirst() == ["      | starting", "      | " + Self.error])
        tail.add("starting again")
        #expect(OutputTail.messages(in: tail.lines).last == "starting again")
    }
}
