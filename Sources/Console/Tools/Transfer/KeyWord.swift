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

    /// All keys with this prefix.
    package init(prefix: Key) { (text, range, twin) = (KeyNotation.write(prefix.bytes), .prefix(prefix), nil) }

    /// The advice if the word selects nothing. nil: it has no star, so it was not meant as a pattern.
    private var patternAdvice: String? {
        guard text.contains("*") else { return nil }
        let word = text.replacing(" ", with: #"\x20"#).replacing("'", with: #"\x27"#)
        let pattern = word.hasSuffix("/") ? word + "*" : word
        return "\(text) selects no key: it names a key or a prefix. For a pattern, use --filter '\(pattern)'"
    }

    private func doubt(_ count: Int64) -> Doubt {
        if case .single? = twin { return Doubt(.slash, stops: .writes, "nothing is below \(text), but there is a key \(text.dropLast()): leave out the slash at the end") }
        return Doubt(.slash, stops: .writes, "there is no key \(text), but \(Format.plural(count, "key")) below \(text)/: write the slash at the end")
    }

    /// Finds the words that select no key.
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
        package var notes: [String] { waiting.compactMap(\.word.patternAdvice) }

        /// Searches the keys of a cluster.
        /// - Parameter revision: `.zero`: now.
        package init(_ words: [KeyWord], in client: EtcdClient, revision: Revision = .zero) async throws {
            func count(_ range: KeyRange) async throws -> Int64 {
                try await client.range(RangeQuery(KeyBounds(range).range, revision: revision, countOnly: true)).count
            }
            waiting = []
            for word in words where word.twin != nil || word.patternAdvice != nil {
                guard try await count(word.range) == 0 else { continue }
                var twins: Int64 = 0
                do {
                    if let twin = word.twin { twins = try await count(twin) }
                } catch let error as EtcdError where error.isService(.permissionDenied) {
                    // A user who may read one of the two may not even be allowed to ask for the other.
                } catch EtcdError.configuration(_) {
                    // The same holds for the prefix in a cluster's file.
                }
                waiting.append((word, twins))
            }
        }
    }
}
