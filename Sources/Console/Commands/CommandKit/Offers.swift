import ArgumentParser
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckSystem

/// What Tab offers where the answer can change. The shell asks the program each time, so new files are known at once.
package enum Offers {
    /// Clusters that `attach` finds by one word: those with a name, and those of etcdctl's variable.
    package static let clusters = CompletionKind.custom { _, _, _ in
        let names = (try? ClusterBook().names()) ?? []
        return names + (ProcessInfo.processInfo.environment["ETCDCTL_ENDPOINTS"] ?? "").split(separator: ",").map(String.init)
    }

    /// The files that begin so, and folders on the way to more.
    package static func files(_ typed: String, ending: String) -> [String] {
        let folder = String(typed[..<(typed.lastIndex(of: "/").map(typed.index(after:)) ?? typed.startIndex)])
        let place = folder.isEmpty ? "." : Paths.expanded(folder)
        let names = (try? FileManager.default.contentsOfDirectory(atPath: place)) ?? []
        return names.sorted().compactMap { name in
            guard !name.hasPrefix(".") else { return nil }
            var isFolder = false
            guard FileManager.default.fileExists(atPath: place + "/" + name, isDirectory: &isFolder) else { return nil }
            return isFolder ? folder + name + "/" : name.hasSuffix(ending) ? folder + name : nil
        }
    }
}
