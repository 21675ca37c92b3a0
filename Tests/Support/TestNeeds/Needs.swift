/// The table in `Tests/needs`, which says what each test needs beyond the build of `./run`.
package typealias Needs = TestTable<Need>

/// In the order in which tests run.
package enum Need: String, TestTableKind {
    case process, nothing, optimized, peer, timers, core, stopwatch, manual

    package static let path = "Tests/needs"

    /// `Tests/run` and `swift test` run such a test.
    package var isQuick: Bool { self == .process || self == .nothing }
}

extension Needs {
    package func need(of test: String) -> Need { row(of: test)?.kind ?? .nothing }
}
