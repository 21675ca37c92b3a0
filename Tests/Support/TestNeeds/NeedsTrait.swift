import Foundation
import QuarterdeckTestSupport
import Testing

/// Applies `Tests/needs` under `swift test`: a debug build skips the tests that `Tests/run` leaves out.
///
/// Swift Testing has no trait for a whole module, so each suite in that table has this one. `.ci/lint` checks that.
package struct NeedsTrait: SuiteTrait, TestTrait {
    private static let table = Result {
        try Needs(String(contentsOfFile: Checkout.root + "/" + Need.path, encoding: .utf8))
    }

    package var isRecursive: Bool { true }

    package func prepare(for test: Test) async throws {
        #if DEBUG
        let name = test.id.moduleName + "." + test.id.nameComponents.joined(separator: "/")
        guard !test.isSuite, let row = try Self.table.get().row(of: name) else { return }
        let reason = Comment(rawValue: "`Tests/run --all` runs it (\(row.kind): \(row.reason))")
        // A manual test has a condition of its own.
        try await ConditionTrait.enabled(if: row.kind.isQuick || row.kind == .manual, reason).prepare(for: test)
        #endif
    }
}

extension Trait where Self == NeedsTrait {
    package static var needs: Self { NeedsTrait() }
}
