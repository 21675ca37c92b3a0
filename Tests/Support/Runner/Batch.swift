import Foundation
import QuarterdeckTestNeeds

/// Tests of one module that have the same need. They run in one process, one after another.
struct Batch {
    /// A process takes half a second to find its tests, which is longer than most suites take.
    /// So suites that need nothing share a process, up to this many tests.
    static let sharedLimit = 150

    var suites: [String]
    var need: Need
    var tests: [String]

    var name: String { suites[0] + (suites.count > 1 ? " and \(suites.count - 1) more" : "") }

    /// Sorted by need, and then with the largest first, so that the end of a run does not wait for a long batch.
    static func divide(_ tests: [String], by needs: Needs) -> [Batch] {
        let byNeed = Dictionary(grouping: tests, by: needs.need)
        return Need.allCases.flatMap { need in
            if need == .process { return (byNeed[need] ?? []).map { Batch(suites: [$0], need: need, tests: [$0]) } }
            var batches: [Batch] = []
            for (suite, tests) in Dictionary(grouping: byNeed[need] ?? [], by: suite).sorted(by: { $0.key < $1.key }) {
                if need == .nothing, let last = batches.last, module(of: last.suites[0]) == module(of: suite),
                    last.tests.count + tests.count <= sharedLimit
                {
                    batches[batches.count - 1].suites.append(suite)
                    batches[batches.count - 1].tests += tests
                } else {
                    batches.append(Batch(suites: [suite], need: need, tests: tests))
                }
            }
            return batches.sorted { $0.tests.count > $1.tests.count }
        }
    }

    /// A regular expression for exactly these tests of one module. Each name of a module or a suite is in it once,
    /// because every test of the bundle is compared with it.
    static func filter(for tests: [String]) -> String {
        let escaped = NSRegularExpression.escapedPattern
        let suites = Dictionary(grouping: tests, by: suite).map { suite, tests in
            let names = tests.map { escaped(String($0.dropFirst(suite.count))) }
            return "\(escaped(suite))(?:\(names.joined(separator: "|")))"
        }
        return "^(?=\(module(of: tests[0])))(?:\(suites.joined(separator: "|")))(?:/|$)"
    }

    private static func module(of test: String) -> String { String(test.prefix { $0 != "." }) }

    /// A test outside of a suite belongs to its module.
    static func suite(of test: String) -> String {
        test.lastIndex(of: "/").map { String(test[..<$0]) } ?? module(of: test)
    }

    /// The slots that the batch occupies. A processor core has two, since most tests wait more than they compute.
    func slots(of total: Int) -> Int {
        switch need {
        case .process, .nothing, .optimized, .peer, .timers, .manual: 1
        case .core: min(2, total)
        case .stopwatch: total
        }
    }
}
