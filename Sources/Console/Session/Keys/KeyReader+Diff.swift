import Algorithms
import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTransfer

extension KeyReader {
    /// Saves a comparison as a unified diff, with the values that it has compared.
    /// - Returns: the message for the user.
    func save(_ request: DiffRequest, to path: String) async throws -> String {
        let other: any KeySource = try await places.source(of: request.other, own: source).0
        let output: DumpOutput = try DumpOutput(Paths.expanded(path), replaces: false, offersFlag: false)
        // It does nothing to a finished file.
        defer { output.abandon() }
        let diff: UnifiedDiff = UnifiedDiff(of: request.keys, showsSecrets: request.showsSecrets)
        try output.write { $0 += "# \(Format.text(Array(request.title.utf8), limit: .max))\n".utf8 }
        var commentedCount: Int64 = 0
        for keys in request.keys.chunks(ofCount: 16) {
            try Task.checkCancellation()
            let sections: [UnifiedDiff.Section] = try await keys.concurrentMap(width: 16) { [source] key in
                let theirs = try await other.range(RangeQuery(.single(key), revision: request.otherRevision)).kvs.first
                let own = try await source.range(RangeQuery(.single(key), revision: request.ownRevision)).kvs.first
                // As on the screen, the changes between two directories are those of a copy.
                let (old, new) = request.other.isDirectory ? (own, theirs) : (theirs, own)
                let below = RangeQuery(.prefix(Key(key.bytes + "/".utf8)), limit: 1, keysOnly: true)
                var isFolder: Bool = false
                do {
                    isFolder = try await !source.range(below).kvs.isEmpty
                } catch let error as EtcdError where error.isService(.permissionDenied) {
                    // The role may read the key, and nothing below it.
                }
                return diff.section(of: key, from: old?.value, to: new?.value, isFolder: isFolder)
            }
            commentedCount += Int64(sections.count(where: \.isComment))
            try output.write { $0 += sections.flatMap(\.text) }
        }
        try output.finish()
        let comments: String =
            commentedCount == 0 ? "" : " (\(Format.count(commentedCount)) binary or secret: comments)"
        return
            "diff of \(Format.plural(Int64(request.keys.count), "key"))\(comments) saved to \(Paths.abbreviated(path))"
    }
}
