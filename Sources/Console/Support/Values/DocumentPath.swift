import Base

/// The place of a field in a document: `spec.ports[0].name`, or `labels["app.io/name"]`.
package struct DocumentPath: Hashable, Sendable {
    package enum Step: Hashable, Sendable {
        case name(String)
        case index(Int)
    }

    /// Empty: the whole value.
    package var steps: [Step]

    package init(_ steps: [Step] = []) { self.steps = steps }

    /// Reads the path at the start of a text that begins with a dot, and leaves the rest. nil: the path is malformed.
    package init?(takingFrom text: inout Substring) {
        steps = []
        while let sign = text.first, sign == "." || sign == "[" {
            text.removeFirst()
            if sign == "." {
                let name = text.prefix { !".[=!<>~".contains($0) }
                text.removeFirst(name.count)
                guard !name.isEmpty || steps.isEmpty && text.first != "." else { return nil }
                if !name.isEmpty { steps.append(.name(String(name))) }
                continue
            }
            guard let end = text.firstRange(of: text.first == "\"" ? "\"]" : "]") else { return nil }
            let inside = text[..<end.lowerBound]
            text = text[end.upperBound...]
            if inside.first == "\"" {
                steps.append(.name(String(inside.dropFirst())))
            } else if !inside.isEmpty {
                guard let index = Int(inside), index >= 0 else { return nil }
                steps.append(.index(index))
            }
        }
    }

    package var text: String { text(isGeneral: false) }

    /// The same for all items of a list, and for all members that an ID names: `ports[].name`, `nodes.*.state`.
    package var generalText: String { text(isGeneral: true) }

    private func text(isGeneral: Bool) -> String {
        var text = ""
        for step in steps {
            switch step {
            case .index(let index): text += isGeneral ? "[]" : "[\(index)]"
            case .name(let name):
                let isID = isGeneral && (name.utf8.count > 80 || name.utf8.count { $0 &- 0x30 < 10 } >= 3)
                guard isID || Self.isPlain(name) else {
                    text += "[\(JSONString.quoted(name))]"
                    continue
                }
                if !text.isEmpty { text += "." }
                text += isID ? "*" : name
            }
        }
        return text
    }

    private static func isPlain(_ name: String) -> Bool {
        let isASCII = name.utf8.allSatisfy { ($0 | 0x20) &- 0x61 < 26 || $0 &- 0x30 < 10 || $0 == 0x5f }
        return !name.isEmpty && (isASCII || name.allSatisfy { $0.isLetter || $0.isNumber || "_-".contains($0) })
    }
}
