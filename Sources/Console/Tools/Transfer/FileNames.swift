import Base
import QuarterdeckModel

/// Keys as paths of files, and back. Each part between two slashes is a folder, the last one a file, and looks as it is wherever a file system takes it.
///
/// `%NN` is the byte with these hexadecimal digits, as in a URL. It is written for what Linux, macOS or Windows would refuse, change or hide, for `.` and
/// `..`, and for names that programs leave behind, such as `.DS_Store`. A `%` without digits never stands for a byte:
///
/// | name | is |
/// |---|---|
/// | `%_` | a part without a name: `/a//b`, or the key `/a/` beside `/a/b` |
/// | `web%` | the value of the key `web` where there is also a folder `web` |
/// | `long%+` | a folder whose name goes on with the one inside: no name may be longer than 255 bytes |
package enum FileNames {
    static let empty = "%_"
    package static let besideFolder = "%"
    static let goesOn = "%+"
    /// Says what the tree is. Names of keys cannot be like it.
    static let note = "%dump.json"

    /// Leaves room for `%+` and for file systems that encrypt names.
    private static let pieceBytes = 140
    private static let percent = UInt8(ascii: "%")

    // MARK: Writing

    /// The names on the way to a key, of which the last is a file's.
    /// - Parameter folds: the file system takes names for the same that differ in letter case or in the form of an accent.
    package static func path(_ key: ArraySlice<UInt8>, folds: Bool) -> [String] {
        var names: [String] = []
        for part in key.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false) {
            var name = encoded(part, folds)[...]
            while name.count > pieceBytes {
                // Never inside of an escape or of a character.
                var cut = name.startIndex + pieceBytes
                while name[cut] & 0xc0 == 0x80 || name[cut - 1] == percent || name[cut - 2] == percent { cut -= 1 }
                names.append(tamed(name[..<cut] + goesOn.utf8))
                name = name[cut...]
            }
            names.append(name.isEmpty ? empty : tamed(name))
        }
        return names
    }

    private static func encoded(_ part: ArraySlice<UInt8>, _ folds: Bool) -> [UInt8] {
        let isVisible = KeyNotation.isVisible(Array(part))
        var name: [UInt8] = []
        for (offset, byte) in part.enumerated() {
            let isAtEnd = offset == 0 || offset == part.count - 1
            let isPlain =
                switch byte {
                case 0x20: !isAtEnd
                case UInt8(ascii: "."): offset < part.count - 1
                case UInt8(ascii: "A")...UInt8(ascii: "Z"): !folds
                case 0x21..<0x7f: !#"%\:*?"<>|"#.utf8.contains(byte)
                case 0x80...0xff: isVisible && !folds
                default: false
                }
            if isPlain { name.append(byte) } else { name += escape(byte) }
        }
        return name
    }

    /// A name that nobody takes for one that has nothing to do with keys.
    private static func tamed(_ name: ArraySlice<UInt8>) -> String {
        var name = Array(name)
        if name.last == UInt8(ascii: "~") { name.replaceSubrange((name.count - 1)..., with: escape(name[name.count - 1])) }
        if isForeign(name) { name.replaceSubrange(..<1, with: escape(name[0])) }
        return String(decoding: name, as: UTF8.self)
    }

    private static func escape(_ byte: UInt8) -> [UInt8] { [percent] + Format.hexByte(byte).uppercased().utf8 }

    /// Names that are no keys: devices of Windows, and what file managers, editors and version control leave in any folder.
    static func isForeign(_ name: some Collection<UInt8>) -> Bool {
        let name = String(decoding: name, as: UTF8.self).lowercased()
        if name.hasPrefix("._") || name.hasSuffix("~") || name.hasPrefix(".") && [".swp", ".swo", ".swx"].contains(where: name.hasSuffix) { return true }
        if name.hasPrefix(".#") || name.hasPrefix("#") && name.hasSuffix("#") { return true }
        if [".ds_store", "thumbs.db", "desktop.ini", ".git", ".svn", ".hg", ".directory", "lost+found"].contains(name) { return true }
        return isDevice(name)
    }

    private static func isDevice(_ name: String) -> Bool {
        let stem = name.prefix { $0 != "." }
        return ["con", "prn", "aux", "nul"].contains(stem) || stem.utf8.count == 4 && (stem.hasPrefix("com") || stem.hasPrefix("lpt")) && stem.last!.isNumber
    }

    // MARK: Reading

    struct Part {
        var bytes: [UInt8] = []
        var goesOn = false
    }

    /// What a name stands for. nil: it is none of those that are written.
    static func part(_ name: [UInt8], isFile: Bool) -> Part? {
        var name = name[...]
        var part = Part()
        if name.elementsEqual(empty.utf8) || isFile && name.elementsEqual((empty + besideFolder).utf8) { return part }
        if name.suffix(2).elementsEqual(goesOn.utf8) {
            if isFile { return nil }
            part.goesOn = true
            name.removeLast(2)
        } else if name.last == percent {
            guard isFile else { return nil }
            name.removeLast()
        }
        while let byte = name.popFirst() {
            guard byte == percent else {
                part.bytes.append(byte)
                continue
            }
            guard let high = name.popFirst().flatMap(Hexadecimal.digit), let low = name.popFirst().flatMap(Hexadecimal.digit) else { return nil }
            part.bytes.append(high << 4 | low)
        }
        return part.bytes.isEmpty ? nil : part
    }
}
