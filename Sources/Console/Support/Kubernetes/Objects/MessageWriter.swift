import Base
import QuarterdeckPlatform

/// Makes the protobuf message that an API server would store of what a person wrote.
///
/// Fields stand in the order of their numbers, maps in that of their keys. `former` is what was stored before: fields that the release of that time
/// did not write yet stay away, and those that the table does not know are taken over.
struct MessageWriter {
    let table: APITable

    func write(_ message: Int, _ node: WrittenNode?, former: ArraySlice<UInt8>?) throws(WritingFault) -> [UInt8] {
        let definition = table.messages[message]
        switch definition.form {
        case .fields: return try fields(definition, node, former: former)
        case .list:
            guard let node, !node.isNull else { return [] }
            return try repeated(definition.fields[0], node, former: [])
        case .time, .microTime: return try time(node, withMicroseconds: definition.form == .microTime)
        case .quantity:
            var text = "0"
            if let node { text = try quantity(node) }
            return Wire.field(1, Array(text.utf8))
        case .intOrString: return try intOrString(node)
        case .json: return try json(node, former: former)
        }
    }

    // MARK: Fields

    private func fields(_ definition: APITable.Message, _ node: WrittenNode?, former: ArraySlice<UInt8>?) throws(WritingFault) -> [UInt8] {
        var entries: [String: WrittenNode] = [:]
        if let node, !node.isNull {
            guard case .object(let written) = node.content else { throw WritingFault(node.line, "\(definition.name) has fields: lines of the form name: value belong here") }
            let names = self.names(definition)
            for entry in written {
                if !names.contains(entry.name), !entry.name.hasPrefix(MessageReader.unnamedPrefix) {
                    let near = Spelling.nearest(to: entry.name, in: names)
                    throw WritingFault(entry.line, "\(definition.name) has no field \(entry.name)" + (near.map { ": \($0)?" } ?? ""))
                }
                entries[entry.name] = entry.value
            }
        }
        return try fields(definition, entries, former: former)
    }

    /// Also those of the messages that are shown as a part of this one.
    private func names(_ definition: APITable.Message) -> Set<String> {
        var names: Set<String> = []
        for field in definition.fields {
            if field.mark == .inlined, case .message(let inner) = field.type { names.formUnion(self.names(table.messages[inner])) } else { names.insert(field.name) }
        }
        return names
    }

    private func fields(_ definition: APITable.Message, _ entries: [String: WrittenNode], former: ArraySlice<UInt8>?) throws(WritingFault) -> [UInt8] {
        let old = former.flatMap { Wire.fields($0) }
        var parts: [(number: Int, bytes: [UInt8])] = []
        var unnamed = try self.unnamed(definition, entries, old ?? [])
        for field in definition.fields {
            if let kept = unnamed.removeValue(forKey: field.number) {
                parts.append((field.number, kept))
                continue
            }
            let before = old?.filter { $0.number == field.number } ?? []
            let bytes: [UInt8]
            if field.mark == .inlined, case .message(let inner) = field.type {
                if old != nil, before.isEmpty, names(table.messages[inner]).isDisjoint(with: entries.keys) { continue }
                let payload = try fields(table.messages[inner], entries, former: before.last?.payload)
                bytes = Wire.field(field.number, payload)
            } else if let node = entries[field.name], !node.isNull {
                bytes = try self.field(field, node, before)
            } else {
                // Absent: what is always stored is zero, but where an older release did not know it yet.
                switch field.mark {
                case .always, .quiet, .quietWhole: if old != nil, before.isEmpty { continue }
                case .retired: if before.isEmpty { continue }
                case .optional, .repeated, .map, .inlined, .wrapped: continue
                }
                bytes = try zero(field, before)
            }
            parts.append((field.number, bytes))
        }
        for (number, bytes) in unnamed { parts.append((number, bytes)) }
        parts.sort { $0.number < $1.number }
        return parts.flatMap(\.bytes)
    }

    /// What is shown by its number is stored as it was, or refused.
    private func unnamed(_ definition: APITable.Message, _ entries: [String: WrittenNode], _ old: [Wire.Field]) throws(WritingFault) -> [Int: [UInt8]] {
        var kept: [Int: [UInt8]] = [:]
        for (name, node) in entries where name.hasPrefix(MessageReader.unnamedPrefix) {
            guard let number = Int(name.dropFirst(MessageReader.unnamedPrefix.count)) else { throw WritingFault(node.line, "\(definition.name) has no \(name)") }
            let raw = old.filter { $0.number == number }.flatMap(\.raw)
            var reader = MessageReader(table)
            guard !raw.isEmpty, reader.readUnnamed(raw[...])?[name] == (try node.tree()) else {
                throw WritingFault(node.line, "\(name) of \(definition.name) has no name here: it can stay as it is, or go, and nothing else")
            }
            kept[number] = raw
        }
        return kept
    }

    private func field(_ field: APITable.Field, _ node: WrittenNode, _ before: [Wire.Field]) throws(WritingFault) -> [UInt8] {
        switch field.mark {
        case .repeated, .wrapped: return try repeated(field, node, former: before)
        case .map: return try map(field, node, before)
        default: return try value(field.number, field.type, node, former: before.last, name: field.name)
        }
    }

    private func zero(_ field: APITable.Field, _ before: [Wire.Field]) throws(WritingFault) -> [UInt8] {
        switch field.type {
        case .text, .bytes: return Wire.field(field.number, [])
        case .boolean, .int32, .int64: return Wire.field(field.number, varint: 0)
        case .double: return Wire.field(field.number, fixed64: 0)
        case .message(let message):
            return Wire.field(field.number, try write(message, nil, former: before.last?.payload))
        }
    }

    private func repeated(_ field: APITable.Field, _ node: WrittenNode, former: [Wire.Field]) throws(WritingFault) -> [UInt8] {
        guard case .list(let nodes) = node.content else { throw WritingFault(node.line, "\(field.name) is a list: lines that begin with - belong here") }
        let partners = self.partners(field.type, nodes, former)
        var bytes: [UInt8] = []
        for (node, partner) in zip(nodes, partners) { bytes += try value(field.number, field.type, node, former: partner, name: field.name) }
        return bytes
    }

    /// For each message of a list the one that it was: with the same content, else with the same name, else in the same place of a list of this length.
    private func partners(_ type: APITable.FieldType, _ nodes: [WrittenNode], _ former: [Wire.Field]) -> [Wire.Field?] {
        guard case .message(let message) = type, !former.isEmpty else { return nodes.map { _ in nil } }
        var trees: [Tree] = []
        for node in nodes { trees.append((try? node.tree()) ?? .null) }
        let old = former.map { field -> Tree in
            var reader = MessageReader(table)
            return field.payload.flatMap { reader.read(message, $0) } ?? .null
        }
        if nodes.count == former.count, zip(trees, old).allSatisfy({ $0 == $1 || $0["name"] == $1["name"] }) { return former }
        var places: [Tree: [Int]] = [:], named: [Tree: Int] = [:]
        for (index, tree) in old.enumerated().reversed() {
            places[tree, default: []].append(index)
            if let name = tree["name"] { named[name] = index }
        }
        var taken: Set<Int> = []
        var partners = trees.map { tree -> Int? in
            let place = places[tree]?.popLast()
            if let place { taken.insert(place) }
            return place
        }
        for index in partners.indices where partners[index] == nil {
            if let name = trees[index]["name"] {
                if let place = named[name], taken.insert(place).inserted { partners[index] = place }
            } else if nodes.count == former.count, taken.insert(index).inserted {
                partners[index] = index
            }
        }
        return partners.map { $0.map { former[$0] } }
    }

    private func map(_ field: APITable.Field, _ node: WrittenNode, _ before: [Wire.Field]) throws(WritingFault) -> [UInt8] {
        guard case .object(let entries) = node.content else { throw WritingFault(node.line, "\(field.name) has names and values: lines of the form name: value belong here") }
        var old: [String: Wire.Field] = [:]
        for entry in before {
            guard let fields = entry.payload.flatMap({ Wire.fields($0) }),
                let name = fields.first(where: { $0.number == 1 })?.payload
            else { continue }
            old[String(decoding: name, as: UTF8.self)] = fields.last { $0.number == 2 }
        }
        var bytes: [UInt8] = []
        for entry in entries.sorted(by: { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }) {
            var pair = Wire.field(1, entry.name.utf8)
            // Bytes can be absent in a map; a text is then empty.
            if entry.value.isNull {
                if field.type == .text {
                    pair += Wire.field(2, [])
                } else if field.type != .bytes {
                    throw WritingFault(entry.line, "\(entry.name) has no value")
                }
            } else {
                pair += try value(2, field.type, entry.value, former: old[entry.name], name: entry.name)
            }
            bytes += Wire.field(field.number, pair)
        }
        return bytes
    }

    // MARK: Values

    private func value(_ number: Int, _ type: APITable.FieldType, _ node: WrittenNode, former: Wire.Field?, name: String) throws(WritingFault) -> [UInt8] {
        func fault(_ reason: String) -> WritingFault { WritingFault(node.line, "\(name): \(reason)") }
        switch type {
        case .text: return Wire.field(number, try text(node, name).utf8)
        case .bytes:
            guard let content = Base64.pasted(try text(node, name)) else { throw fault("base64 belongs here") }
            return Wire.field(number, content)
        case .boolean:
            guard case .plain(let text) = node.content, case .boolean(let isTrue) = PlainScalar(text) else { throw fault("true or false belongs here") }
            return Wire.field(number, varint: isTrue ? 1 : 0)
        case .int32, .int64:
            guard case .plain(let text) = node.content, case .number(let digits?) = PlainScalar(text), let value = Int64(digits) else { throw fault("a whole number belongs here") }
            guard type == .int64 || Int32(exactly: value) != nil else { throw fault("\(digits) does not fit into 32 bits") }
            return Wire.field(number, varint: UInt64(bitPattern: value))
        case .double:
            guard case .plain(let text) = node.content, case .number(let digits?) = PlainScalar(text), let value = Double(digits) else { throw fault("a number belongs here") }
            return Wire.field(number, fixed64: value.bitPattern)
        case .message(let message): return Wire.field(number, try write(message, node, former: former?.payload))
        }
    }

    private func text(_ node: WrittenNode, _ name: String) throws(WritingFault) -> String {
        switch node.content {
        case .quoted(let text): return text
        case .plain(let text):
            switch PlainScalar(text) {
            case .text: return text
            case .null: throw WritingFault(node.line, "\(name): a text belongs here, an empty one is \"\"")
            case .boolean, .number: throw WritingFault(node.line, "\(name): a text belongs here: put \(text) in quotes")
            }
        case .list, .object: throw WritingFault(node.line, "\(name): a text belongs here")
        }
    }

    private func time(_ node: WrittenNode?, withMicroseconds: Bool) throws(WritingFault) -> [UInt8] {
        guard let node, !node.isNull else { return [] }
        let text = try self.text(node, "the time")
        guard let time = UTCTime(rfc3339: text), UTCTime.validSeconds.contains(time.seconds) else {
            throw WritingFault(node.line, "\(text) is no time such as 2026-07-24T04:09:49Z")
        }
        guard time.nanoseconds % (withMicroseconds ? 1_000 : 1_000_000_000) == 0 else {
            throw WritingFault(node.line, "\(text): only \(withMicroseconds ? "microseconds" : "whole seconds") are stored")
        }
        // The first second of year 1 is Go's word for no time.
        if time == UTCTime(seconds: UTCTime.validSeconds.lowerBound) { return [] }
        return Wire.field(1, varint: UInt64(bitPattern: time.seconds))
            + Wire.field(2, varint: UInt64(bitPattern: time.nanoseconds))
    }

    private func quantity(_ node: WrittenNode) throws(WritingFault) -> String {
        let text: String
        switch node.content {
        case .plain(let word) where PlainScalar(word) == .null: return "0"
        case .plain(let word), .quoted(let word): text = word
        case .list, .object: throw WritingFault(node.line, "a quantity belongs here, such as 100m or 2Gi")
        }
        let digits = text.utf8.drop { $0 == UInt8(ascii: "+") || $0 == UInt8(ascii: "-") }
        let suffix = digits.drop { (0x30...0x39).contains($0) || $0 == UInt8(ascii: ".") }
        let number = digits.prefix(digits.count - suffix.count), unit = String(Substring(suffix))
        let isExponent = (unit.hasPrefix("e") || unit.hasPrefix("E")) && Int(unit.dropFirst()) != nil
        guard text.utf8.count - digits.count <= 1, number.contains(where: { $0 != UInt8(ascii: ".") }), number.count(where: { $0 == UInt8(ascii: ".") }) <= 1,
            isExponent || ["", "n", "u", "m", "k", "M", "G", "T", "P", "E", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"].contains(unit)
        else { throw WritingFault(node.line, "\(text) is no quantity such as 100m, 0.5 or 2Gi") }
        return text
    }

    private func intOrString(_ node: WrittenNode?) throws(WritingFault) -> [UInt8] {
        var number: Int32 = 0, text = "", isText = false
        switch node?.content {
        case nil: break
        case .quoted(let word): (text, isText) = (word, true)
        case .plain(let word):
            switch PlainScalar(word) {
            case .null: break
            case .number(let digits?):
                guard let value = Int32(digits) else { throw WritingFault(node!.line, "\(word) is neither a whole number of 32 bits nor a text in quotes") }
                number = value
            case .text: (text, isText) = (word, true)
            case .boolean, .number(nil): throw WritingFault(node!.line, "a number or a text belongs here: put \(word) in quotes")
            }
        case .list, .object: throw WritingFault(node!.line, "a number or a text belongs here")
        }
        return Wire.field(1, varint: isText ? 1 : 0) + Wire.field(2, varint: UInt64(bitPattern: Int64(number)))
            + Wire.field(3, text.utf8)
    }

    /// JSON within protobuf. What means the same stays as it was, blanks and all.
    private func json(_ node: WrittenNode?, former: ArraySlice<UInt8>?) throws(WritingFault) -> [UInt8] {
        guard let node, !node.isNull else { return [] }
        let tree = try node.tree()
        let raw = former.flatMap(Wire.fields)?.last { $0.number == 1 }?.payload
        if let former, let raw, TreeJSON.read(Array(raw)) == tree { return Array(former) }
        return Wire.field(1, TreeJSON.write(tree))
    }
}
