import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckValues

/// A compiled pattern for searching many keys or values.
final class KeyMatcher {
    private let pattern: KeyPattern
    private let text: TextSearch
    private let forms: SearchedForms
    private var expression = regex_t()

    /// - Throws: the error in the regular expression.
    init(_ pattern: KeyPattern) throws(CommandFailure) {
        self.pattern = pattern
        text = TextSearch(pattern.bytes)
        forms = SearchedForms(for: pattern.kind == .expression ? nil : pattern.bytes)
        guard pattern.kind == .expression else { return }
        let text = String(decoding: pattern.bytes, as: UTF8.self)
        let isExact = CaseFolding.isExact(pattern.bytes)
        let code = regcomp(&expression, text, REG_EXTENDED | REG_NOSUB | REG_NEWLINE | (isExact ? 0 : REG_ICASE))
        guard code == 0 else {
            var reason = [CChar](repeating: 0, count: 200)
            regerror(code, &expression, &reason, reason.count)
            let message = String(decoding: reason.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            throw CommandFailure(description: "no regular expression: \(message.lowercased())")
        }
    }

    deinit { if pattern.kind == .expression { regfree(&expression) } }

    /// - Parameter bytes: a value if the pattern is for values, else a key.
    func matches(_ bytes: [UInt8]) -> Bool {
        pattern.isInValues ? forms.any(of: bytes, passes: occurs) : occurs(in: bytes)
    }

    private func occurs(in bytes: [UInt8]) -> Bool {
        guard pattern.kind == .expression else { return text.occurs(in: bytes) }
        // REG_STARTEND: the bytes do not need a zero at the end.
        var span = regmatch_t(rm_so: 0, rm_eo: regoff_t(bytes.count))
        return bytes.withUnsafeBytes { raw in
            let start = raw.baseAddress?.assumingMemoryBound(to: CChar.self)
            guard let start else { return "".withCString { regexec(&expression, $0, 1, &span, REG_STARTEND) } == 0 }
            return regexec(&expression, start, 1, &span, REG_STARTEND) == 0
        }
    }
}
