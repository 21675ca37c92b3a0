import Base
import QuarterdeckModel
import QuarterdeckValues

/// A JSON value without its blanks. Names and scalars keep their spelling.
enum JSONTree: Hashable {
    case scalar([UInt8])
    case array([JSONTree])
    case object([Merger.Field<JSONTree>])

    /// Returns nil unless the bytes are an object or an array.
    init?(_ bytes: [UInt8]) {
        guard LooseJSON.begins(bytes), let root = try? JSONValue(bytes) else { return nil }
        self.init(value: root)
    }

    private init(value: JSONValue) {
        switch value.kind {
        case .object:
            let fields = value.children.map { member -> Merger.Field<JSONTree> in
                let spelling = Array(member.nameSource)
                let name = member.name.map { Array($0.utf8) } ?? spelling
                return Merger.Field(name: name, spelling: spelling, value: JSONTree(value: member))
            }
            self = .object(fields)
        case .array: self = .array(value.children.map(JSONTree.init(value:)))
        default: self = .scalar(Array(value.source))
        }
    }

    var identity: ItemIdentity? {
        guard case .object(let fields) = self else { return nil }
        return ItemIdentity(
            fields.compactMap { field in
                guard case .scalar(let token) = field.value else { return nil }
                let value = (try? JSONValue(token))?.string ?? String(decoding: token, as: UTF8.self)
                return (String(decoding: field.name, as: UTF8.self), value)
            })
    }

    var bytes: [UInt8] {
        func list(_ open: UInt8, _ parts: [[UInt8]], _ close: UInt8) -> [UInt8] {
            [open] + Array(parts.joined(separator: [.comma])) + [close]
        }
        return switch self {
        case .scalar(let text): text
        case .array(let items): list(.openBracket, items.map(\.bytes), .closeBracket)
        case .object(let fields): list(.openBrace, fields.map { $0.spelling + [.colon] + $0.value.bytes }, .closeBrace)
        }
    }
}

extension Merger {
    /// Merges objects by field, and arrays by their items' names. `base` is nil if both sides added the value.
    func json(_ base: JSONTree?, _ mine: JSONTree, _ theirs: JSONTree) -> JSONTree {
        merge(base ?? .scalar([]), mine, theirs) {
            switch (base, mine, theirs) {
            case (.object(let base)?, .object(let mine), .object(let theirs)):
                fields(base, mine, theirs, combine: json).map(JSONTree.object)
            case (nil, .object(let mine), .object(let theirs)):
                fields([], mine, theirs, combine: json).map(JSONTree.object)
            case (.array(let base)?, .array(let mine), .array(let theirs)):
                items(base, mine, theirs, identity: \.identity, combine: json).map(JSONTree.array)
            default: nil
            }
        }
    }
}

extension UInt8 {
    fileprivate static let comma = UInt8(ascii: ",")
    fileprivate static let colon = UInt8(ascii: ":")
    fileprivate static let openBrace = UInt8(ascii: "{")
    fileprivate static let closeBrace = UInt8(ascii: "}")
    fileprivate static let openBracket = UInt8(ascii: "[")
    fileprivate static let closeBracket = UInt8(ascii: "]")
}
