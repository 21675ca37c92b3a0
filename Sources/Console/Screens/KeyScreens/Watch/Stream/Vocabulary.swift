import QuarterdeckModel

/// The words that the fields of a family take. In a field with few words, such as a status, an uncommon one is news.
struct Vocabulary: Sendable {
    private struct Field {
        var total = Tally()
        /// nil: it has many words, as a name or a token has.
        var words: [String: Tally]? = [:]
    }

    private static let wordLimit = 8
    private static let fieldLimit = 64

    private var fields: [String: Field] = [:]

    mutating func add(_ word: ReceivedEvent.Word, at now: Moment) {
        if fields[word.field] == nil, fields.count < Self.fieldLimit { fields[word.field] = Field() }
        guard let index = fields.index(forKey: word.field) else { return }
        fields.values[index].total.add(at: now)
        fields.values[index].words?[word.letters, default: Tally()].add(at: now)
        if fields.values[index].words?.count ?? 0 > Self.wordLimit { fields.values[index].words = nil }
    }

    /// - Parameter least: the count that a word needs, from the count of all words of its field.
    func isCommon(_ word: ReceivedEvent.Word, at now: Moment, least: (Int) -> Int) -> Bool {
        guard let field = fields[word.field], let words = field.words else { return true }
        return words[word.letters]?.count(at: now) ?? 0 >= least(field.total.count(at: now))
    }

    mutating func forget(at now: Moment) {
        fields = fields.filter { $0.value.total.count(at: now) > 0 }.mapValues { field in
            Field(total: field.total, words: field.words?.filter { $0.value.count(at: now) > 0 })
        }
    }
}
