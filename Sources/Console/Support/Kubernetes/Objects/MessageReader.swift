import Base
import QuarterdeckPlatform

/// Makes a tree of a protobuf message: with names where the table has them, by number where it has not.
struct MessageReader {
    let table: APITable
    /// Fields, at any depth, that are shown by their number.
    private(set) var unnamedCount = 0

    init(_ table: APITable) { self.table = table }

    /// Stands before the number of a field without a name. No name of the API has a blank in it.
    static let unnamedPrefix = "field "

    /// nil: the bytes are no such message.
    mutating func read(_ message: Int, _ bytes: ArraySlice<UInt8>, depth: Int = 0) -> Tree? {
        guard depth < Tree.depthLimit, let fields = Wire.fields(bytes) else { return nil }
        let definition = table.messages[message]
        func last(_ number: Int) -> Wire.Field.Content? { fields.last { $0.number == number }?.content }
        func number(_ number: Int) -> Int64? {
            switch last(number) {
            case .varint(let value): Int64(bitPattern: value)
            case nil: 0
            default: nil
            }
        }
        func payload(_ number: Int) -> ArraySlice<UInt8>? { if case .bytes(let bytes) = last(number) { bytes } else { nil } }
        switch definition.form {
        case .fields:
            var members: [Tree.Member] = []
            guard read(definition, fields, into: &members, depth: depth) else { return nil }
            return .object(members)
        case .list: return .list(values(definition.fields[0].type, fields.map(\.content), depth: depth) ?? [])
        case .time, .microTime:
            if bytes.isEmpty { return .null }
            guard let seconds = number(1), let nanoseconds = number(2), UTCTime.validSeconds.contains(seconds),
                (0..<1_000_000_000).contains(nanoseconds)
            else { return nil }
            let time = UTCTime(seconds: seconds, nanoseconds: nanoseconds)
            return .text(time.isoText(fractionDigits: definition.form == .microTime ? 6 : 0))
        case .quantity: return payload(1).flatMap { String(validating: $0, as: UTF8.self) }.map { .text($0) }
        case .intOrString:
            if number(1) == 1 { return .text(payload(3).map { String(decoding: $0, as: UTF8.self) } ?? "") }
            return number(2).map { .number(String(Int32(truncatingIfNeeded: $0))) }
        case .json:
            guard let raw = payload(1) else { return bytes.isEmpty ? .null : nil }
            return TreeJSON.read(Array(raw))
        }
    }

    private mutating func read(_ definition: APITable.Message, _ fields: [Wire.Field], into members: inout [Tree.Member], depth: Int) -> Bool {
        var strange: Set<Int> = []
        for field in definition.fields {
            let contents = fields.compactMap { $0.number == field.number ? $0.content : nil }
            guard let last = contents.last else { continue }
            switch field.mark {
            case .repeated, .wrapped:
                guard let values = self.values(field.type, contents, depth: depth) else {
                    strange.insert(field.number)
                    continue
                }
                members.append(Tree.Member(field.name, .list(values)))
            case .map:
                guard let entries = self.entries(field.type, contents, depth: depth) else {
                    strange.insert(field.number)
                    continue
                }
                members.append(Tree.Member(field.name, .object(entries)))
            case .inlined:
                guard case .message(let inner) = field.type, case .bytes(let bytes) = last, let innerFields = Wire.fields(bytes),
                    read(table.messages[inner], innerFields, into: &members, depth: depth + 1)
                else { return false }
            case .always, .quiet, .quietWhole, .retired, .optional:
                guard let value = self.value(field.type, last, depth: depth) else {
                    strange.insert(field.number)
                    continue
                }
                let isZero = MessageReader.isZero(value)
                if isZero && field.mark != .always && field.mark != .optional || value == .null && field.mark == .quietWhole { continue }
                members.append(Tree.Member(field.name, value))
            }
        }
        let known = Set(definition.fields.map(\.number)).subtracting(strange)
        members += unnamed(fields.filter { !known.contains($0.number) }, depth: depth)
        return true
    }

    private static func isZero(_ value: Tree) -> Bool { value == .text("") || value == .number("0") || value == .boolean(false) }

    private mutating func values(_ type: APITable.FieldType, _ contents: [Wire.Field.Content], depth: Int) -> [Tree]? {
        var values: [Tree] = []
        values.reserveCapacity(contents.count)
        for content in contents {
            guard let value = self.value(type, content, depth: depth) else { return nil }
            values.append(value)
        }
        return values
    }

    private mutating func entries(_ type: APITable.FieldType, _ contents: [Wire.Field.Content], depth: Int) -> [Tree.Member]? {
        var members: [Tree.Member] = []
        members.reserveCapacity(contents.count)
        for content in contents {
            guard case .bytes(let bytes) = content, let entry = Wire.fields(bytes), case .bytes(let name)? = entry.first(where: { $0.number == 1 })?.content else { return nil }
            var value = Tree.null
            if let stored = entry.last(where: { $0.number == 2 }) {
                guard let read = self.value(type, stored.content, depth: depth) else { return nil }
                value = read
            }
            members.append(Tree.Member(String(decoding: name, as: UTF8.self), value))
        }
        return members
    }

    private mutating func value(_ type: APITable.FieldType, _ content: Wire.Field.Content, depth: Int) -> Tree? {
        switch (type, content) {
        case (.text, .bytes(let bytes)): .text(String(decoding: bytes, as: UTF8.self))
        case (.bytes, .bytes(let bytes)): .text(Base64.text(bytes))
        case (.boolean, .varint(let value)): .boolean(value != 0)
        case (.int32, .varint(let value)): .number(String(Int32(truncatingIfNeeded: value)))
        case (.int64, .varint(let value)): .number(String(Int64(bitPattern: value)))
        case (.double, .fixed64(let bits)): .number(MessageReader.text(Double(bitPattern: bits)))
        case (.message(let message), .bytes(let bytes)): read(message, bytes, depth: depth + 1)
        default: nil
        }
    }

    static func text(_ value: Double) -> String {
        let text = String(describing: value)
        return text.hasSuffix(".0") ? String(text.dropLast(2)) : text
    }

    // MARK: Without names

    /// A message of which nothing is known but its bytes.
    mutating func readUnnamed(_ bytes: ArraySlice<UInt8>) -> Tree? {
        Wire.fields(bytes).map { .object(unnamed($0, depth: 0)) }
    }

    /// By number, each once. Whether bytes are a text or a message is a guess.
    private mutating func unnamed(_ fields: [Wire.Field], depth: Int) -> [Tree.Member] {
        var members: [Tree.Member] = []
        var places: [Int: Int] = [:]
        for field in fields {
            let value = guess(field.content, depth: depth)
            guard let place = places[field.number] else {
                places[field.number] = members.count
                members.append(Tree.Member(MessageReader.unnamedPrefix + String(field.number), .list([value])))
                continue
            }
            if case .list(var values) = members[place].value {
                members[place].value = .null // so that the list grows in place
                values.append(value)
                members[place].value = .list(values)
            }
        }
        unnamedCount += members.count
        for index in members.indices { if case .list(let values) = members[index].value, values.count == 1 { members[index].value = values[0] } }
        return members
    }

    private mutating func guess(_ content: Wire.Field.Content, depth: Int) -> Tree {
        switch content {
        case .varint(let value): return .number(String(value))
        case .fixed64(let value): return .text("0x" + String(value, radix: 16))
        case .fixed32(let value): return .text("0x" + String(value, radix: 16))
        case .bytes(let bytes):
            let text = String(validating: bytes, as: UTF8.self)
            let isText = text?.unicodeScalars.allSatisfy { $0.value >= 0x20 && $0.value != 0x7f || $0 == "\n" || $0 == "\t" } ?? false
            // The first field of a message begins with a line feed.
            if isText, let text, bytes.first ?? 0x20 >= 0x20 { return .text(text) }
            if depth < 50, let fields = Wire.fields(bytes) { return .object(unnamed(fields, depth: depth + 1)) }
            return isText ? .text(text ?? "") : .text("base64 " + Base64.text(bytes))
        }
    }
}

extension UTCTime {
    /// The times of Kubernetes are from year 1 to 9999.
    static let validSeconds: ClosedRange<Int64> = -62_135_596_800...253_402_300_799
}
