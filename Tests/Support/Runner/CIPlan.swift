import QuarterdeckTestNeeds

/// The table in `Tests/ci-plan`, which chooses the tests of `Tests/run --ci`.
struct CIPlan {
    enum Choice: String, TestTableKind {
        case once, release

        static let path = "Tests/ci-plan"
    }

    private let table: TestTable<Choice>
    private let needs: Needs

    /// Refuses a table that takes the last test of a suite out of CI.
    init(_ text: String, tests: [String], needs: Needs) throws(RunnerError) {
        table = try TestTable(text, tests: tests)
        self.needs = needs
        let possible = tests.filter { ![.stopwatch, .manual].contains(needs.need(of: $0)) }
        let lost = Dictionary(grouping: possible, by: Batch.suite).filter { _, tests in
            !tests.contains { needs.need(of: $0).isQuick || includes($0) }
        }
        guard lost.isEmpty else {
            throw RunnerError("\(Choice.path): keep a test of \(lost.keys.sorted().joined(separator: ", ")) in CI")
        }
    }

    func includes(_ test: String) -> Bool {
        switch table.row(of: test)?.kind {
        case nil: true
        case .once: !needs.need(of: test).isQuick
        case .release: false
        }
    }
}
