import Base
import Client
import QuarterdeckModel

/// A word of the command line that stands for keys, and the keys that it would stand for with another end: `/app` is one key, `/app/` all keys in it.
package struct KeyWord: Sendable {
    package let text: String
    package let range: KeyRange
    /// Where its keys are if its slash is missing, or too much. nil: the word has no such twin.
    private let twin: KeyRange?

    package init(_ text: String) throws(RecordFault) {
        self.text = text
        range = try KeySelection.range(text)
        guard case .single(let key) = range else {
            // `/app/`: the key /app. A beginning with a star is meant as it is.
            let folder = KeyBounds(range).start.dropLast()
            twin = text.hasSuffix("/") && !folder.isEmpty ? .single(Key(Array(folder))) : nil
            return
        }
        twin = .prefix(Key(key.bytes + [UInt8(ascii: "/")]))
    }

    private func doubt(_ count: Int64) -> Doubt {
        if case .single? = twin { return Doubt(.slash, stops: .writes, "nothing is below \(text), but there is a key \(text.dropLast()): leave out the slash at the end") }
        return Doubt(.slash, stops: .writes, "there is no key \(text), but \(Format.plural(count, "key")) below \(text)/: write the slash at the end")
    }

    /// Finds the words whose keys are in a file only under their other end.
    package struct Search: Sendable {
        /// Words without a key up to now, with the number of their twins' keys.
        private var waiting: [(word: KeyWord, twins: Int64)]

        package init(_ words: [KeyWord]) { waiting = words.map { ($0, 0) } }

        package mutating func take(_ key: [UInt8]) {
            for index in waiting.indices.reversed() {
                if KeyBounds(waiting[index].word.range).contains(key) {
                    waiting.remove(at: index)
                } else if let twin = waiting[index].word.twin, KeyBounds(twin).contains(key) {
                    waiting[index].twins += 1
                }
            }
        }

        package var doubts: [Doubt] { waiting.filter { $0.twins > 0 }.map { $0.word.doubt($0.twins) } }
    }

    /// The same for the keys of a cluster.
    /// - Parameter revision: `.zero`: now.
    package static func doubts(_ words: [KeyWord], in client: EtcdClient, revision: Revision = .zero) async throws -> [Doubt] {
        var doubts: [Doubt] = []
        for word in words {
            guard let twin = word.twin, try await client.range(RangeQuery(KeyBounds(word.range).range, revision: revision, countOnly: true)).count == 0 else { continue }
            do {
                let count = try await client.range(RangeQuery(twin, revision: revision, countOnly: true)).count
                if count > 0 { doubts.append(word.doubt(count)) }
            } catch let error as EtcdError where error.isService(.permissionDenied) {
                // A user who may read one of the two may not even be allowed to ask for the other.
            }
        }
        return doubts
    }
}
