import Foundation

struct TestResult: Equatable {
    enum Verdict: Equatable {
        case passed
        case failed(String)
        case skipped(String)
    }

    var test: String
    var verdict: Verdict
    var seconds = 0.0

    var hasFailed: Bool { if case .failed = verdict { true } else { false } }
}

extension TestResult {
    /// A line of Swift Testing's event stream, version 0.
    private struct Record: Decodable {
        struct Event: Decodable {
            struct Instant: Decodable { var absolute: Double }
            struct Message: Decodable { var text: String }
            struct Issue: Decodable { var isKnown: Bool }

            var kind: String
            var testID: String
            var instant: Instant
            var messages: [Message]
            var issue: Issue?
        }

        var payload: Event
    }

    /// The results of the tests that a process reached. A test passes only if the process reported its end.
    /// - Parameter failure: how the process ended, unless with status 0.
    static func read(events: String, of tests: [String], failure: String?) -> [TestResult] {
        var results: [TestResult] = []
        var starts: [String: Double] = [:]
        var issues: [String: String] = [:]
        let names = Set(tests)
        for line in events.components(separatedBy: .init(charactersIn: "\n")) {
            // Other records describe tests, suites and the whole run. An event's ID ends with the place in the source.
            guard let event = try? JSONDecoder().decode(Record.self, from: Data(line.utf8)).payload,
                let slash = event.testID.lastIndex(of: "/"), case let test = String(event.testID[..<slash]),
                names.contains(test)
            else { continue }
            let text = event.messages.first?.text ?? ""
            switch event.kind {
            case "testStarted": starts[test] = event.instant.absolute
            case "issueRecorded" where event.issue?.isKnown != true: issues[test] = issues[test] ?? text
            case "testSkipped": results.append(TestResult(test: test, verdict: .skipped(text)))
            case "testEnded":
                let seconds = starts.removeValue(forKey: test).map { event.instant.absolute - $0 } ?? 0
                results.append(TestResult(test: test, verdict: .passed, seconds: seconds))
            default: break
            }
        }
        for index in results.indices {
            if let issue = issues[results[index].test] { results[index].verdict = .failed(issue) }
        }
        let ended = Verdict.failed("the process ended: \(failure ?? "exit 0")")
        results += starts.keys.sorted().map { TestResult(test: $0, verdict: ended) }
        if results.isEmpty { return tests.map { TestResult(test: $0, verdict: ended) } }
        // A crash between two tests, or an issue outside of any test.
        if failure != nil, !results.contains(where: \.hasFailed) { results[results.count - 1].verdict = ended }
        return results
    }
}
