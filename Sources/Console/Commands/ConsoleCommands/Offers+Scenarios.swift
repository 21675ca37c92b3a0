import ArgumentParser
import QuarterdeckCommandKit
import QuarterdeckPlayground

extension Offers {
    /// Names, and files once something is typed that begins none.
    static let scenarios = CompletionKind.custom { _, _, typed in
        let names = ScenarioLibrary().names()
        return names.contains { $0.hasPrefix(typed) } ? names : files(typed, ending: ".yaml")
    }

    static let lessons = CompletionKind.custom { _, _, typed in
        let names = ScenarioLibrary(of: "lesson").names()
        return names.contains { $0.hasPrefix(typed) } ? names : files(typed, ending: ".yaml")
    }
}
