import QuarterdeckModel

/// JSON objects that have mostly the same fields, such as one document for each route.
package struct AlikeDocuments: Hashable, Sendable {
    /// 5,000 documents of 20 fields fit.
    package static let cellLimit = 100_000
    /// With fewer rows, no value can stand out.
    private static let leastRows = 3

    /// The fields, in the order in which they first appear. Fields that few documents have are included.
    package let paths: [[String]]

    /// - Parameter rows: the keys of the table. More than half of them must be documents.
    package init?(_ rows: [KeyPreview]) {
        var counts: [[String]: Int] = [:]
        var paths: [[String]] = []
        for field in rows.lazy.flatMap(\.fields) {
            if counts[field.path] == nil { paths.append(field.path) }
            counts[field.path, default: 0] += 1
        }
        // More than half of all fields must be in more than half of the rows.
        let shared = counts.values.filter { $0 * 2 > rows.count }.reduce(0, +)
        guard rows.count >= Self.leastRows, shared * 2 > counts.values.reduce(0, +),
            rows.count * paths.count <= Self.cellLimit
        else { return nil }
        self.paths = paths
    }
}
