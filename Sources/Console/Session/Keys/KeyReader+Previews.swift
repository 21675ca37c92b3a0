import Base
import Client
import QuarterdeckModel
import QuarterdeckValues

/// Summaries of values. etcd cannot send a part of a value, so values are read a few at a time and dropped at once.
extension KeyReader {
    private static let parallelReads = 4
    /// A directory with more bytes of values does not become a table.
    private static let tableLimitBytes = 16 << 20
    private static let tablePageLimit: Int64 = 32

    func load(_ command: PreviewCommand, isOld: Bool = false) async {
        let news: PreviewNews
        switch command {
        case .values(let id, let keys, let revision):
            let previews = await previews(of: keys, revision: revision, isOld: isOld)
            news = .values(id, previews)
        case .directory(let id, let request):
            guard let page = await page(request) else { return }
            // The list of children is still right if the table cannot be read.
            let keys = try? await tableKeys(page)
            news = .directory(id, DirectoryContent(page: page, keys: keys ?? []))
        }
        if !Task.isCancelled { mailbox.post(.preview(news)) }
    }

    /// The value panel shows the reason if a key cannot be read.
    private func previews(of keys: [Key], revision: Revision, isOld: Bool) async -> [KeyPreview] {
        await withTaskGroup(of: KeyPreview?.self) { group in
            var found: [KeyPreview] = []
            for (index, key) in keys.enumerated() where !Task.isCancelled {
                if index >= Self.parallelReads, case let preview?? = await group.next() { found.append(preview) }
                group.addTask {
                    let query = RangeQuery(.single(key), revision: revision, isSerializable: isOld)
                    let result = try? await self.source.range(query)
                    return result?.kvs.first.map { KeyPreview($0) }
                }
            }
            for await case let preview? in group { found.append(preview) }
            return found
        }
    }

    /// All keys below the page's directory, if its directories are alike. Values are read only then.
    private func tableKeys(_ page: DirectoryPage) async throws -> [KeyPreview] {
        let request = page.request
        var listed: Int64 = 0
        for case .directory(_, let count) in page.entries { listed += count ?? 0 }
        guard let separator = request.separator, (2...Int64(AlikeDirectories.keyLimit)).contains(listed) else {
            return []
        }
        var query = RangeQuery(.prefix(request.prefix), revision: page.revision, keysOnly: true)
        query.isSerializable = request.mayBeOld
        var keys: [Key] = []
        var names = SourcePages(source, query, pageSize: Self.pageLimit)
        while let page = try await names.next() {
            keys += page.map(\.path)
            if keys.count > AlikeDirectories.keyLimit { return [] }
        }
        guard AlikeDirectories(keys, below: request.prefix, separator: separator) != nil else { return [] }

        query.keysOnly = false
        var previews: [KeyPreview] = []
        var sizeBytes = 0
        var values = SourcePages(source, query, pageSize: 4)
        while let page = try await values.next() {
            try Task.checkCancellation()
            let pageBytes = page.reduce(0) { $0 + $1.value.count }
            sizeBytes += pageBytes
            if sizeBytes > Self.tableLimitBytes { return [] }
            previews += page.map { KeyPreview($0) }
            values.size = pageBytes < 1 << 20 ? min(Self.tablePageLimit, values.size * 2) : 4
        }
        return previews
    }
}
