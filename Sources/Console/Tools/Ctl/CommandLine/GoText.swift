import Base

/// Numbers as Go reads them, with Go's words for what is none: scripts match on them.
enum GoNumber {
    enum Reading<Value: FixedWidthInteger> {
        case value(Value)
        case failure(String)

        var problem: String? { if case .failure(let text) = self { text } else { nil } }

        func get(or failure: (_ problem: String) -> Failure) throws(Failure) -> Value {
            switch self {
            case .value(let value): return value
            case .failure(let problem): throw failure(problem)
            }
        }
    }

    static func signed(_ text: String, base: Int) -> Reading<Int64> {
        func failure(_ reason: String) -> Reading<Int64> { .failure("strconv.ParseInt: parsing \(GoText.quoted(text)): \(reason)") }
        let isNegative = text.hasPrefix("-")
        switch magnitude(isNegative || text.hasPrefix("+") ? text.dropFirst() : text[...], base) {
        case nil: return failure("invalid syntax")
        case .some(nil): return failure("value out of range")
        case .some(.some(let size)):
            if isNegative { return size <= 1 << 63 ? .value(Int64(truncatingIfNeeded: 0 &- size)) : failure("value out of range") }
            return Int64(exactly: size).map { .value($0) } ?? failure("value out of range")
        }
    }

    static func unsigned(_ text: String, base: Int) -> Reading<UInt64> {
        switch magnitude(text[...], base) {
        case nil: .failure("strconv.ParseUint: parsing \(GoText.quoted(text)): invalid syntax")
        case .some(nil): .failure("strconv.ParseUint: parsing \(GoText.quoted(text)): value out of range")
        case .some(.some(let size)): .value(size)
        }
    }

    /// nil: no number; .some(nil): too large a one.
    /// - Parameter base: 0: what the number begins with says.
    private static func magnitude(_ text: Substring, _ base: Int) -> UInt64?? {
        var digits = Array(text.utf8), radix = base
        if base == 0 {
            radix = 10
            if digits.first == UInt8(ascii: "0"), digits.count > 1 {
                let marks: [UInt8: Int] = [UInt8(ascii: "x"): 16, UInt8(ascii: "b"): 2, UInt8(ascii: "o"): 8]
                let mark = marks[digits[1] | 0x20]
                radix = mark ?? 8
                digits.removeFirst(mark == nil ? 1 : 2)
            }
            // Go lets an underscore stand between digits here.
            if digits.contains(UInt8(ascii: "_")) {
                guard digits.last != UInt8(ascii: "_"), !zip(digits, digits.dropFirst()).contains(where: { $0 == UInt8(ascii: "_") && $1 == UInt8(ascii: "_") }) else { return nil }
                digits.removeAll { $0 == UInt8(ascii: "_") }
            }
        }
        guard !digits.isEmpty, digits.allSatisfy({ Hexadecimal.digit($0) ?? .max < radix }) else { return nil }
        return .some(UInt64(String(decoding: digits, as: UTF8.self), radix: radix))
    }

    static func durationProblem(_ text: String) -> String? {
        if TimeSpan(goDuration: text) != nil { return nil }
        let quoted = GoText.quoted(text)
        var rest = text[...]
        if let sign = rest.first, "+-".contains(sign) { rest.removeFirst() }
        while !rest.isEmpty {
            let number = rest.prefix { $0 == "." || ("0"..."9").contains($0) }
            guard number.contains(where: { $0 != "." }) else { break }
            rest = rest.dropFirst(number.count)
            let unit = rest.prefix { $0 != "." && !("0"..."9").contains($0) }
            if unit.isEmpty { return "time: missing unit in duration \(quoted)" }
            if !["ns", "us", "µs", "μs", "ms", "s", "m", "h"].contains(String(unit)) { return "time: unknown unit \(GoText.quoted(String(unit))) in duration \(quoted)" }
            rest = rest.dropFirst(unit.count)
        }
        return "time: invalid duration \(quoted)"
    }
}

extension GoText {
    /// What a double-quoted or back-quoted text at the front means, and how many bytes it takes. nil: there is none.
    static func unquoted(_ bytes: ArraySlice<UInt8>) -> (text: [UInt8], length: Int)? {
        guard let quote = bytes.first, quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "`") else { return nil }
        var result: [UInt8] = []
        var index = bytes.startIndex + 1
        while index < bytes.endIndex {
            let byte = bytes[index]
            index += 1
            if byte == quote { return (result, index - bytes.startIndex) }
            if byte == UInt8(ascii: "\n"), quote == UInt8(ascii: "\"") { return nil }
            guard byte == UInt8(ascii: "\\"), quote == UInt8(ascii: "\"") else {
                result.append(byte)
                continue
            }
            guard index < bytes.endIndex, let (piece, length) = escape(bytes[index...]) else { return nil }
            result += piece
            index += length
        }
        return nil
    }

    /// What follows a backslash.
    private static func escape(_ bytes: ArraySlice<UInt8>) -> (piece: [UInt8], length: Int)? {
        let simple: [UInt8: UInt8] = [
            UInt8(ascii: "a"): 7, UInt8(ascii: "b"): 8, UInt8(ascii: "f"): 12, UInt8(ascii: "n"): 10, UInt8(ascii: "r"): 13, UInt8(ascii: "t"): 9, UInt8(ascii: "v"): 11,
            UInt8(ascii: "\\"): UInt8(ascii: "\\"), UInt8(ascii: "\""): UInt8(ascii: "\""),
        ]
        guard let first = bytes.first else { return nil }
        if let byte = simple[first] { return ([byte], 1) }
        func number(_ digits: ArraySlice<UInt8>, _ count: Int, _ radix: Int) -> UInt32? {
            guard digits.count == count, digits.allSatisfy({ $0 < 0x80 }) else { return nil }
            return UInt32(String(decoding: digits, as: UTF8.self), radix: radix)
        }
        if (UInt8(ascii: "0")...UInt8(ascii: "7")).contains(first) { return number(bytes.prefix(3), 3, 8).flatMap(UInt8.init(exactly:)).map { ([$0], 3) } }
        guard let width = [UInt8(ascii: "x"): 2, UInt8(ascii: "u"): 4, UInt8(ascii: "U"): 8][first], let value = number(bytes.dropFirst().prefix(width), width, 16) else {
            return nil
        }
        if width == 2 { return ([UInt8(value)], 3) }
        return Unicode.Scalar(value).map { (Array(String(Character($0)).utf8), 1 + width) }
    }

    /// A span of time as Go prints it: 1.234567ms, 2m3.5s.
    static func duration(_ span: TimeSpan) -> String {
        let nanoseconds = span.nanoseconds.magnitude
        let sign = span.nanoseconds < 0 ? "-" : ""
        func decimal(_ count: UInt64, _ unit: UInt64, _ name: String) -> String {
            var digits = String(unit + count % unit).dropFirst()
            while digits.last == "0" { digits.removeLast() }
            return "\(count / unit)\(digits.isEmpty ? "" : ".")\(digits)\(name)"
        }
        if nanoseconds == 0 { return "0s" }
        if nanoseconds < 1_000 { return "\(sign)\(nanoseconds)ns" }
        if nanoseconds < 1_000_000 { return sign + decimal(nanoseconds, 1_000, "µs") }
        if nanoseconds < 1_000_000_000 { return sign + decimal(nanoseconds, 1_000_000, "ms") }
        let minutes = nanoseconds / 60_000_000_000
        let seconds = decimal(nanoseconds % 60_000_000_000, 1_000_000_000, "s")
        if minutes == 0 { return sign + seconds }
        return minutes < 60 ? "\(sign)\(minutes)m\(seconds)" : "\(sign)\(minutes / 60)h\(minutes % 60)m\(seconds)"
    }
}
