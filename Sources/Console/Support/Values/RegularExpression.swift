import QuarterdeckPlatform

/// A regular expression as `grep -E` takes it. Letters match in either case, unless it has a capital.
package final class RegularExpression: @unchecked Sendable {
    // Sendable because `regexec` may be called from several threads, and nothing else uses `compiled`.
    package struct Mistake: Error, CustomStringConvertible {
        package let description: String
    }

    private let compiled: UnsafeMutablePointer<regex_t>

    package init(_ pattern: [UInt8]) throws(Mistake) {
        let compiled = UnsafeMutablePointer<regex_t>.allocate(capacity: 1)
        let flags = REG_EXTENDED | REG_NOSUB | REG_NEWLINE | (CaseFolding.isExact(pattern) ? 0 : REG_ICASE)
        let code = regcomp(compiled, String(decoding: pattern, as: UTF8.self), flags)
        guard code == 0 else {
            var reason = [CChar](repeating: 0, count: 200)
            regerror(code, compiled, &reason, reason.count)
            compiled.deallocate()
            let message = String(decoding: reason.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            throw Mistake(description: "no regular expression: \(message.lowercased())")
        }
        self.compiled = compiled
    }

    deinit {
        regfree(compiled)
        compiled.deallocate()
    }

    package func occurs(in bytes: [UInt8]) -> Bool {
        // REG_STARTEND: the bytes do not need a zero at the end.
        var span = regmatch_t(rm_so: 0, rm_eo: regoff_t(bytes.count))
        return bytes.withUnsafeBytes { raw in
            let start = raw.baseAddress?.assumingMemoryBound(to: CChar.self)
            guard let start else { return "".withCString { regexec(compiled, $0, 1, &span, REG_STARTEND) } == 0 }
            return regexec(compiled, start, 1, &span, REG_STARTEND) == 0
        }
    }
}
