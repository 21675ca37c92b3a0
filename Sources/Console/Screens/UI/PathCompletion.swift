import Base
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

/// Tab completes a key in filters, forms and the palette, as a shell completes a file.
extension Model {
    private var separator: UInt8? { screens[KeysScreen.self].separator }

    /// The start of a key before the cursor.
    private var typedPath: String? {
        if let overlay { return overlay.typedPath(separator: separator) }
        return shownScreen.typedPath(separator: separator, in: self)
    }

    /// Takes the keyboard until the index has the names. Returns false if Tab has its other meaning here.
    mutating func beginCompletion() -> Bool {
        guard replay == nil, let path = typedPath, path != console.ambiguousPath,
            let bytes = try? KeyNotation.read(path, isPart: true), !bytes.isEmpty
        else { return false }
        console.typeAhead = TypeAhead(.completion(Key(bytes), path: path))
        KeysScreen.act(in: &self) { $0.refreshNames(in: KeyBounds(prefix: Key(bytes))) }
        return true
    }

    /// nil: they are being read.
    mutating func completions(of prefix: Key) -> KeyTree? {
        KeysScreen.act(in: &self) { screen in
            let sight = screen.completions(of: prefix)
            screen.load([sight])
            return sight.isComplete || screen.names.isPaused ? sight.tree : nil
        }
    }

    /// Adds the text that all names share. Returns false if the path is no longer typed.
    mutating func complete(_ path: String, with found: KeyTree) -> Bool {
        guard typedPath == path else { return false }
        let typed = found.root.bytes
        let failure = found.hasGaps ? KeysScreen.seen(in: self).names.failure : nil
        let names = found.hasGaps ? [] : found.map(\.path.bytes)
        // The names that are not listed may share less.
        let shared = found.isCut ? [] : Self.sharedStart(of: names).dropFirst(typed.count)
        console.toast = nil
        if !shared.isEmpty {
            // A proposed text would be replaced.
            dispatch(KeyPress(.end))
            paste(overlay == nil ? Filter.word(shared) : KeyNotation.write(shared))
        }
        if let failure {
            say("not completed: \(failure)", .dim)
        } else if names.count > 1 {
            let start = separator.flatMap(typed.lastIndex).map { $0 + 1 } ?? 0
            let list = names.map { KeyNotation.drawn($0.dropFirst(start)) }.filter { !$0.isEmpty }
            say(list.joined(separator: "  ") + (found.isCut ? "  …" : ""), .text)
            console.ambiguousPath = shared.isEmpty ? path : nil
        }
        if shared.isEmpty, names.count <= 1 {
            if names.isEmpty, failure == nil { say("no key begins with \(Format.fittedTail(path, 50))", .dim) }
            dispatch(KeyPress(.tab))
        }
        return true
    }

    /// It ends with a whole character.
    private static func sharedStart(of names: [[UInt8]]) -> ArraySlice<UInt8> {
        guard let first = names.first else { return [] }
        var count = names.map { zip(first, $0).prefix { $0 == $1 }.count }.min() ?? 0
        while count > 0, count < first.count, first[count] & 0xc0 == 0x80 { count -= 1 }
        return first[..<count]
    }
}
